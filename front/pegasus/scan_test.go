package pegasus

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// 00 00 is also the key of a record, which lies in the first partition.
func TestScanBehindTheLeastKey(t *testing.T) {
	s, p := alone(t)
	for _, hashKey := range []string{"", "a", "abc"} {
		p.put(hashKey, "", "v")
	}
	q := everything()
	p.AppID, q.StartInclusive = s.double(), false
	require.Equal(t, []string{"a/"}, p.scan(q))
	p.PartitionIndex = 1
	require.Equal(t, []string{"abc/"}, p.scan(q))
}
