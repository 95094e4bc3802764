package aerospike

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
)

// Each record arrives once, or its partition is handed back to the client, which has cursors of its own.
func TestIndexQuerySendsNothingTwiceAfterALostPage(t *testing.T) {
	s, c := alone(t)
	all := c.fill(18)
	s.createIndex()
	for name, fail := range passingFaults {
		for page := range 6 {
			found, unavailable, result := s.queryWith(failingPage{before: page, fail: fail}, between(0, 99))
			require.Zero(t, result)
			require.Len(t, slices.Compact(slices.Sorted(slices.Values(found))), len(found), "%s at page %d", name, page)
			for _, i := range all {
				require.True(t, slices.Contains(found, i) || page > 0 && slices.Contains(unavailable, aerospike.PartitionOf([]byte(digestOf("s", i)))),
					"%s at page %d: record %d", name, page, i)
			}
		}
	}
}
