package client_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
)

// Both encoders of a multi-get, the one by hand and the generated one, must carry the limits.
func TestLimitsOfMultiGet(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		fill(s.Cluster, "h", 3) // 11 bytes each
		for o, want := range map[client.MultiGetOptions]int{
			{MaxCount: 2}: 2, {MaxCount: 3}: 3, {MaxBytes: 11}: 1, {MaxBytes: 12}: 2, {NoValue: true}: 3,
			{MaxCount: 1<<32 + 1, MaxBytes: 1<<32 + 1}: 3, {MaxCount: -1<<32 + 1}: 3,
		} {
			byKeys := must(s.tab.MultiGet(t.Context(), b("h"), [][]byte{b("s0000"), b("s0001"), b("s0002")}, o))
			require.Len(t, byKeys.Records, want, "%+v", o)
			require.Equal(t, want == 3, byKeys.Complete)
			require.Equal(t, o.NoValue, len(byKeys.Records[0].Value) == 0)
			require.Equal(t, byKeys, must(s.tab.MultiGetRange(t.Context(), b("h"), client.RangeOptions{MultiGetOptions: o})))
		}
	})
}

// The slices of a result share one piece of memory. Appending to one must not reach its neighbour.
func TestResultsCanBeAppendedTo(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		entries, keys := entriesOf(20, 1)
		must(s.tab.BatchSet(t.Context(), entries))
		var parts [][]byte
		for _, r := range must(s.tab.MultiGetRange(t.Context(), b("h0"), client.RangeOptions{})).Records {
			parts = append(parts, r.SortKey, r.Value)
		}
		for _, r := range must(s.tab.BatchGet(t.Context(), keys)) {
			parts = append(parts, r.Value)
		}
		for _, r := range must(s.tab.Scan(b("h0"), client.Range{}, client.ScanOptions{}).NextPage(t.Context())) {
			parts = append(parts, r.HashKey, r.SortKey, r.Value)
		}
		before := string(bytes.Join(parts, b(" ")))
		for _, p := range parts {
			clear(p[len(p):cap(p)])
		}
		require.Equal(t, before, string(bytes.Join(parts, b(" "))))
	})
}

func TestCountThatRanOutOfTimeIsNoNumber(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.reply("SORTKEY_COUNT", &rrdb.CountResponse{Count: -1})
		n, err := s.tab.SortKeyCount(t.Context(), b("h"))
		require.ErrorIs(t, err, client.ErrIncomplete)
		require.Zero(t, n)
	})
}
