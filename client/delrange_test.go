package client_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/frame"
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

// afterCalls lets so many calls that match pass, and applies an action to the next one.
func (s *sim) afterCalls(m fakekv.Match, n int, a fakekv.Action) *fakekv.Rule {
	rule := s.Script(m, 1, a)
	if n > 0 {
		s.Script(m, n, fakekv.Action{})
	}
	return rule
}

// lackRangeDeletes makes the servers answer a Txn as those of Apache Pegasus do.
func (s *sim) lackRangeDeletes() {
	s.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Error: "ERR_HANDLER_NOT_FOUND"})
}

func TestDelRangeWithEachAnswerLost(t *testing.T) {
	for calls, r := range map[int]client.Range{
		2: {Stop: b("s0205")},                                                                   // the count, and one write
		6: {Stop: b("s0205"), Filter: client.Filter{Type: client.MatchPrefix, Pattern: b("s")}}, // three pages, each read and deleted
	} {
		simulate(t, func(t *testing.T, s *sim) {
			for call := range calls {
				fill(s.Cluster, "h", 210)
				lost := s.afterCalls(anyDataCall, call, fakekv.Action{Apply: true, Error: "ERR_TIMEOUT"})
				require.EqualValues(t, 205, must(s.tab.DelRange(t.Context(), b("h"), r)), "call %d", call)
				require.Equal(t, []int{1, 5}, []int{lost.Hits(), s.Len("temp")})
			}
		})
	}
}

func TestClearRangeIsOneCallWhereTheServerCan(t *testing.T) {
	for _, refusal := range []string{"", "ERR_HANDLER_NOT_FOUND", "ERR_INVALID_PARAMETERS"} {
		simulate(t, func(t *testing.T, s *sim) {
			keys := fill(s.Cluster, "h", 400)
			others := s.Script(anyDataCall, 0, fakekv.Action{})
			txns := s.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Error: refusal})
			require.NoError(t, s.tab.ClearRange(t.Context(), b("h"), client.Range{Start: b(keys[9]), StartExclusive: true, Stop: b(keys[299]), StopInclusive: true}))
			require.Equal(t, 1, txns.Hits())
			require.Equal(t, refusal == "", others.Hits() == 0)
			must(s.tab.ClearRangeAsync(t.Context(), b("h"), client.Range{Start: b(keys[390])}).Wait(t.Context()))
			require.NoError(t, s.tab.ClearRange(t.Context(), b("h"), client.Range{Start: b("z"), Stop: b("a")}))
			same(t, slices.Concat(keys[:10], keys[300:390]), collect(t, s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{})))
			require.ErrorIs(t, s.tab.ClearRange(t.Context(), nil, client.Range{}), client.ErrInvalidArgument)
			require.ErrorIs(t, s.tab.ClearRange(t.Context(), b("h"), client.Range{Filter: client.Filter{Pattern: b("s")}}), client.ErrInvalidArgument)
		})
	}
}

func TestCancelledDelRangeStopsAndFreesItsScan(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		fill(s.Cluster, "h", 700)
		s.lackRangeDeletes()
		s.afterCalls(fakekv.Match{RPC: "MULTI_REMOVE"}, 1, fakekv.Action{Silence: true})
		d := s.tab.DelRangeAsync(t.Context(), b("h"), client.Range{})
		time.Sleep(100 * time.Millisecond)
		d.Cancel()
		n, err := d.Wait(t.Context())
		require.ErrorIs(t, err, client.ErrCanceled)
		require.True(t, client.IsUnknownOutcome(err))
		time.Sleep(time.Second)
		require.Equal(t, []int{100, 600, 0}, []int{int(n), s.Len("temp"), s.OpenScans()})
	})
}

func TestDelRangeGoesOnAfterAWriteThatIsTooLarge(t *testing.T) {
	for _, r := range []client.Range{{}, {Filter: client.Filter{Type: client.MatchPrefix, Pattern: b("s")}}} {
		simulate(t, func(t *testing.T, s *sim) {
			fill(s.Cluster, "h", 51)
			refused := s.Script(fakekv.Match{RPC: frame.RPCMultiRemove}, 3, fakekv.Action{Error: "ERR_INVALID_DATA"})
			require.EqualValues(t, 51, must(s.tab.DelRange(t.Context(), b("h"), r)))
			require.Positive(t, refused.Hits())
			require.Zero(t, s.Len("temp"))
		})
	}
}
