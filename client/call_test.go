package client_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

// repetition is the column "repeated after an unknown outcome" of docs/reference/go-client.md.
type repetition int

const (
	isRead repetition = iota
	isIdempotent
	isOnce
)

// operation is one call on a hash key, by the name that errors and hooks give it.
type operation struct {
	name string
	repetition
	needsHashKey bool
	run          func(hashKey []byte) error
}

func operations(ctx context.Context, tab *client.Table) []operation {
	s, del := b("s"), client.DeleteMutation(nil)
	return []operation{
		{"get", isRead, false, func(h []byte) error { return errOf(tab.Get(ctx, h, s)) }},
		{"exist", isRead, false, func(h []byte) error { return errOf(tab.Exist(ctx, h, s)) }},
		{"ttl", isRead, false, func(h []byte) error { return errOf(tab.TTL(ctx, h, s)) }},
		{"get-record", isRead, false, func(h []byte) error { return errOf(tab.GetRecord(ctx, h, s)) }},
		{"batch-get", isRead, false, func(h []byte) error { return errOf(tab.BatchGet(ctx, []client.Key{{HashKey: h}})) }},
		{"sort-key-count", isRead, true, func(h []byte) error { return errOf(tab.SortKeyCount(ctx, h)) }},
		{"multi-get", isRead, true, func(h []byte) error { return errOf(tab.MultiGet(ctx, h, [][]byte{s}, client.MultiGetOptions{})) }},
		{"multi-get-range", isRead, true, func(h []byte) error { return errOf(tab.MultiGetRange(ctx, h, client.RangeOptions{})) }},
		{"get-sort-keys", isRead, true, func(h []byte) error { return errOf(tab.GetSortKeys(ctx, h, client.MultiGetOptions{})) }},
		{"set", isIdempotent, false, func(h []byte) error { return tab.Set(ctx, h, s, s) }},
		{"del", isIdempotent, false, func(h []byte) error { return tab.Del(ctx, h, s) }},
		{"multi-set", isIdempotent, true, func(h []byte) error { return tab.MultiSet(ctx, h, []client.Record{{}}) }},
		{"multi-del", isIdempotent, true, func(h []byte) error { return tab.MultiDel(ctx, h, [][]byte{s}) }},
		{"incr", isOnce, true, func(h []byte) error { return errOf(tab.Incr(ctx, h, s, 1)) }},
		{"check-and-set", isOnce, true, func(h []byte) error { return errOf(tab.CheckAndSet(ctx, h, client.Check{}, client.Put{})) }},
		{"check-and-mutate", isOnce, true, func(h []byte) error { return errOf(tab.CheckAndMutate(ctx, h, client.Check{}, []client.Mutation{del})) }},
		{"compare-exchange", isOnce, true, func(h []byte) error { return errOf(tab.CompareExchange(ctx, h, s, s, s, 0)) }},
		{"txn", isOnce, true, func(h []byte) error { return tab.Expire(ctx, h, s, time.Hour) }},
	}
}

var anyDataCall = fakekv.Match{Table: "temp"}

// details is the *client.Error in err.
func details(t *testing.T, err error) *client.Error {
	t.Helper()
	var e *client.Error
	require.ErrorAs(t, err, &e)
	return e
}

func TestWhichOperationsAreRepeated(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, cautious := range []bool{false, true} {
			tab := s.open(t, client.WithRetry(client.RetryPolicy{MaxAttempts: 2, NoRepeatAfterUnknown: cautious}))
			for _, op := range operations(t.Context(), tab) {
				s.Script(anyDataCall, 0, fakekv.Action{Error: "ERR_BUSY"})
				e := details(t, op.run(b("h")))
				require.Equal(t, []any{op.name, 2, false}, []any{e.Op, e.Attempts, e.Unknown}, "a refusal had no effect")

				lost := s.Script(anyDataCall, 0, fakekv.Action{Error: "ERR_TIMEOUT"})
				e = details(t, op.run(b("h")))
				require.Equal(t, op.repetition != isRead, e.Unknown, op.name)
				require.Equal(t, op.repetition == isRead || op.repetition == isIdempotent && !cautious, lost.Hits() == 2, op.name)
			}
		}
	})
}

// A version from a follower would make the next conditional write fail, so GetRecord is not hedged.
func TestTimeLimitAndHedgingOfEachOperation(t *testing.T) {
	limits := client.Timeouts{Read: 100 * time.Millisecond, Write: 200 * time.Millisecond}
	simulate(t, func(t *testing.T, s *sim) {
		for _, op := range operations(t.Context(), s.tab) {
			sent, start, limit := s.Script(anyDataCall, 0, fakekv.Action{Silence: true}), time.Now(), limits.Write
			if op.repetition == isRead {
				limit = limits.Read
			}
			require.ErrorIs(t, op.run(b("h")), client.ErrTimeout, op.name)
			require.WithinDuration(t, start.Add(limit), time.Now(), 20*time.Millisecond, op.name)
			require.Equal(t, op.repetition == isRead && op.name != "get-record", sent.Hits() == 2, op.name)
		}
	}, client.WithTimeouts(limits), client.WithHedgedReads(20*time.Millisecond))
}

func TestHashKeyLimitsOfEachOperation(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(anyDataCall, 0, fakekv.Action{Error: "ERR_ACL_DENY"}) // tells that a call has left
		for _, op := range operations(t.Context(), s.tab) {
			for length, valid := range map[int]bool{0: !op.needsHashKey, 1: true, 65534: true, 65535: false} {
				want := client.ErrInvalidArgument
				if valid {
					want = client.ErrDenied
				}
				require.ErrorIs(t, op.run(make([]byte, length)), want, "%s with %d bytes", op.name, length)
			}
		}
	})
}

// A write is stopped at each stage of its life in each way. It ends at once, gives its room back,
// is in doubt only if a server may have it, and does not go on by itself afterwards.
func TestWriteIsStoppedAtEveryStage(t *testing.T) {
	held := func(rpc string, a fakekv.Action) func(*sim) func() {
		return func(s *sim) func() { return s.Script(fakekv.Match{RPC: rpc}, 0, a).Remove }
	}
	stages := map[string]func(*sim) (heal func()){
		"routing": held(frame.RPCQueryConfig, fakekv.Action{Silence: true}),
		"pausing": held("PUT", fakekv.Action{Error: "ERR_BUSY"}),
		"sent":    held("PUT", fakekv.Action{Silence: true}),
		"election": func(s *sim) func() {
			s.leadAll(-1)
			return func() { s.leadAll(0) }
		},
		"unreachable": func(s *sim) func() {
			s.leadAll(0)
			s.Node(0).Stop()
			return func() { s.leadAll(1) }
		},
	}
	for stage, enter := range stages {
		simulate(t, func(t *testing.T, s *sim) {
			for _, way := range []string{"Cancel", "context", "Close"} {
				tab, heal := s.open(t), enter(s)
				ctx, cancel := context.WithCancel(t.Context())
				d, want := tab.SetAsync(ctx, b("h"), nil, nil), client.ErrCanceled
				time.Sleep(100 * time.Millisecond)
				synctest.Wait()
				require.ErrorIs(t, errOf(d.Result()), client.ErrPending, stage)
				switch way {
				case "Cancel":
					d.Cancel()
				case "context":
					cancel()
				case "Close":
					require.NoError(t, tab.Client().Close())
					want = client.ErrClosed
				}
				synctest.Wait()
				_, err := d.Result()
				require.ErrorIs(t, err, want, "%s, %s", stage, way)
				require.Equal(t, stage == "sent", client.IsUnknownOutcome(err), "%s, %s: %v", stage, way, err)
				calls, size := tab.Client().InFlight()
				require.Zero(t, calls+size)
				heal()
				time.Sleep(time.Second)
				require.Zero(t, s.Applied("PUT"), "%s, %s", stage, way)
				cancel()
			}
		})
	}
}

func TestLateAnswerIsNotTakenForAnotherCall(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		fill(s.Cluster, "h", 2)
		s.Script(fakekv.Match{RPC: "GET"}, 0, fakekv.Action{Delay: 100 * time.Millisecond})
		require.ErrorIs(t, errOf(s.tab.Get(within(t, 50*time.Millisecond), b("h"), b("s0000"))), client.ErrTimeout)
		require.Equal(t, b("vs0001"), must(s.tab.Get(t.Context(), b("h"), b("s0001"))))
	})
}

func TestWaitingForRoomEndsWithoutAnEffect(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{RPC: "PUT"}, 1, fakekv.Action{Silence: true})
		s.tab.SetAsync(within(t, time.Minute), b("h"), nil, make([]byte, 600))
		require.NoError(t, s.tab.Del(t.Context(), b("h"), nil), "a small call still fits")

		start := time.Now()
		err := s.tab.Set(t.Context(), b("h"), nil, make([]byte, 600))
		require.ErrorIs(t, err, client.ErrOverloaded)
		require.True(t, client.IsRetryable(err))
		require.Equal(t, 5*time.Second, time.Since(start))

		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		require.ErrorIs(t, s.tab.Set(ctx, b("h"), nil, make([]byte, 600)), client.ErrCanceled)
		calls, _ := s.tab.Client().InFlight()
		require.Equal(t, []int{1, 1}, []int{int(calls), s.Count("PUT")})
	}, client.WithMaxInFlight(100, 1000, client.Block))
}

func TestProducerFasterThanItsCallbacksIsSlowedDown(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(anyDataCall, 0, fakekv.Action{Delay: time.Millisecond})
		stuck := make(chan struct{})
		defer close(stuck)
		produce := func() time.Duration {
			start := time.Now()
			s.tab.ExistAsync(t.Context(), b("h"), nil).AddCallback(func(bool) (bool, error) { <-stuck; return false, nil })
			defer time.Sleep(10 * time.Millisecond)
			return time.Since(start)
		}
		for range 4 { // one runs, and the third that waits is one too many
			require.Zero(t, produce())
		}
		require.Positive(t, produce())
		require.Equal(t, 5, s.Applied("TTL"), "but never stopped")
	}, client.WithMaxInFlight(2, 1<<20, client.Block), client.WithCallbackWorkers(1))
}

func TestDeniedRoutingIsNotAskedForAgain(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, op := range operations(t.Context(), s.tab) {
			denied := s.refuse(frame.RPCQueryConfig, 0, code.ACLDeny)
			e := details(t, op.run(b("h")))
			require.Equal(t, []any{client.ErrDenied, false, 1}, []any{e.Kind, e.Unknown, denied.Hits()}, op.name)
		}
	})
}

func TestRetriesDoNotLengthenATTL(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		start := time.Now()
		time.AfterFunc(3*time.Second, s.refuse("PUT", 0, code.Busy).Remove)
		require.NoError(t, s.tab.SetTTL(t.Context(), b("h"), nil, nil, time.Minute))
		row := must(s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{Expiry: true}).Next(t.Context()))
		require.WithinDuration(t, start.Add(time.Minute), row.Expires, 0)
	})
}

// The function of ThenAsync is a callback of its Deferred like any other. Those added after it may
// reuse the value's memory, so they must not run before it or beside it.
func TestThenAsyncKeepsItsPlaceAmongTheCallbacks(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, answered := t.Context(), make(chan struct{})
		require.NoError(t, s.tab.Set(ctx, b("h"), nil, b("value")))
		s.Script(fakekv.Match{RPC: "GET"}, 1, fakekv.Action{Hold: answered})

		read := s.tab.GetAsync(ctx, b("h"), nil)
		seen := client.ThenAsync(read, func(v []byte) *client.Deferred[string] { return client.Succeed(string(v)) })
		read.AddCallback(func(v []byte) ([]byte, error) {
			clear(v)
			return v, nil
		})
		close(answered)

		require.Equal(t, "value", must(seen.Wait(ctx)))
	}, client.WithCallbackWorkers(1))
}
