package client_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/fakekv"
)

// The scan below a DelRange is opened anew when its context is lost, long after the method returned.
func TestDelRangeCopiesItsArguments(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		keys := fill(s.Cluster, "h", 300)
		s.Script(fakekv.Match{RPC: "SCAN"}, 0, fakekv.Action{Delay: time.Millisecond, Error: "ERR_INVALID_STATE"})
		hashKey, stop, pattern := b("h"), b("s0250"), b("7")
		d := s.tab.DelRangeAsync(t.Context(), hashKey, client.Range{Stop: stop, Filter: client.Filter{Type: client.MatchPostfix, Pattern: pattern}})
		hashKey[0], stop[0], pattern[0] = 'i', 't', '8'
		require.EqualValues(t, 25, must(d.Wait(t.Context())))
		want := slices.DeleteFunc(keys, func(k string) bool { return k < "s0250" && strings.HasSuffix(k, "7") })
		same(t, want, collect(t, s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{})))
	})
}
