package client_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/skip"
)

// keepCalling lets callers put in a loop, each call with the given timeout, until stop is called.
func keepCalling(t *testing.T, tab *client.Table, callers int, timeout time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for i := range callers {
		running.Go(func() {
			for ctx.Err() == nil {
				call, done := context.WithTimeout(ctx, timeout)
				_ = tab.Set(call, b(fmt.Sprint(i)), nil, nil) // the tests count what reaches the servers
				done()
				time.Sleep(5 * time.Millisecond)
			}
		})
	}
	return func() { cancel(); running.Wait() }
}

// exhaustBudget spends the table's retry budget on puts, which stay rejected.
func exhaustBudget(t *testing.T, s *sim) *fakekv.Rule {
	rule := s.refuse("PUT", 0, code.Busy)
	for range retry.Burst {
		require.ErrorIs(t, s.tab.Set(within(t, 250*time.Millisecond), b("h"), nil, nil), client.ErrBusy)
	}
	return rule
}

func TestRouteQueriesBackOffDuringAnOutage(t *testing.T) {
	skip.IfShort(t)
	for name, fail := range map[string]func(*sim){
		"paused":    func(s *sim) { s.Node(0).Pause() },
		"stopped":   func(s *sim) { s.Node(0).Stop() },
		"no leader": func(s *sim) { s.leadAll(-1) },
		"refusing":  func(s *sim) { s.refuse("PUT", 0, code.InvalidState) },
	} {
		for _, callers := range []int{1, 64} {
			simulate(t, func(t *testing.T, s *sim) {
				s.leadAll(0)
				require.NoError(t, s.tab.Set(t.Context(), b("h"), nil, nil))
				fail(s)
				defer keepCalling(t, s.tab, callers, 5*time.Second)()
				time.Sleep(3 * time.Second)
				early := s.Count(frame.RPCQueryConfig)
				require.Less(t, early, 45, "%s, %d callers", name, callers)
				time.Sleep(10 * time.Second)
				require.InDelta(t, 19, s.Count(frame.RPCQueryConfig)-early, 3, "%s, %d callers", name, callers)
			})
		}
	}
}

// failover returns how long a put takes after its new leader has been elected.
func failover(t *testing.T, s *sim, hashKey string, election time.Duration, elect func()) time.Duration {
	put := s.tab.SetAsync(t.Context(), b(hashKey), nil, nil)
	time.Sleep(election)
	elect()
	elected := time.Now()
	require.NoError(t, errOf(put.Wait(t.Context())))
	return time.Since(elected)
}

func TestBackoffOfRouteQueriesDoesNotSlowAFailover(t *testing.T) {
	for election := 300 * time.Millisecond; election <= time.Second; election += 70 * time.Millisecond {
		simulate(t, func(t *testing.T, s *sim) {
			s.leadAll(0)
			require.NoError(t, s.tab.Set(t.Context(), b("h"), nil, nil))
			s.Node(0).Stop()
			defer keepCalling(t, s.tab, 16, 100*time.Millisecond)()
			time.Sleep(election)
			s.leadAll(1)
			before := s.Applied("PUT")
			time.Sleep(80 * time.Millisecond)
			require.Greater(t, s.Applied("PUT"), before, "after an election of %v", election)
		})
	}
}

func TestOutageOfOneServerDoesNotSlowTheMoveFromAnother(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		partition := s.partitionOf("h")
		s.leadAll(0)
		s.SetLeader("temp", partition, 1)
		require.NoError(t, s.tab.Set(t.Context(), b("h"), nil, nil))
		s.Node(0).Stop()
		defer keepCalling(t, s.tab, 4, time.Second)()
		for i := range 6 {
			time.Sleep(3 * time.Second)
			s.SetLeader("temp", partition, 2-i%2)
			start := time.Now()
			require.NoError(t, s.tab.Set(t.Context(), b("h"), nil, nil))
			require.Less(t, time.Since(start), 20*time.Millisecond)
		}
	})
}

func (s *sim) partitionOf(hashKey string) int {
	return int(key.PartitionIndex(key.Hash(b(hashKey), nil), 8))
}

func TestRecoveryEndsTheBackoffOfRouteQueries(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.leadAll(0)
		rule := s.refuse("PUT", 0, code.InvalidState)
		failover(t, s, "h", 4*time.Second, rule.Remove)
		time.Sleep(700 * time.Millisecond) // for the query that was waiting
		require.Less(t, failover(t, s, "h", 0, func() {}), time.Millisecond)
		s.Node(0).Stop()
		require.Less(t, failover(t, s, "h", 15*time.Millisecond, func() { s.leadAll(1) }), 50*time.Millisecond)
	})
}

func TestManyClientsRecoverFromAPause(t *testing.T) {
	skip.IfShort(t)
	simulate(t, func(t *testing.T, s *sim) {
		s.leadAll(0)
		var puts []*client.Deferred[struct{}]
		tables := make([]*client.Table, 20)
		for i := range tables {
			tables[i] = s.open(t)
			require.NoError(t, tables[i].Set(t.Context(), b("h"), nil, nil))
		}
		s.Node(0).Pause()
		for _, tab := range tables {
			puts = append(puts, tab.SetAsync(within(t, time.Minute), b("h"), nil, nil))
		}
		time.Sleep(10 * time.Second)
		s.Node(0).Resume()
		require.NoError(t, errOf(client.GatherValues(puts...).Wait(within(t, 1500*time.Millisecond))))
	})
}

func TestRetriesInVainAreAShareOfTheSuccesses(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		const rounds = 300
		rule := exhaustBudget(t, s)
		require.Equal(t, 2*retry.Burst, rule.Hits(), "each call, and the retries of a full budget")
		for range rounds {
			require.False(t, must(s.tab.Exist(t.Context(), b("h"), nil)))
			err := s.tab.Set(within(t, 250*time.Millisecond), b("h"), nil, nil)
			require.ErrorIs(t, err, client.ErrBusy)
			require.NotErrorIs(t, err, client.ErrTimeout)
			require.True(t, client.IsRetryable(err))
		}
		require.Equal(t, rounds+rounds/retry.SuccessesPerRetry, rule.Hits()-2*retry.Burst)
	})
}

func TestEmptyBudget(t *testing.T) {
	const short = 100 * time.Millisecond
	for name, test := range map[string]func(*testing.T, *sim){
		"patient calls succeed": func(t *testing.T, s *sim) {
			rule := s.refuse("PUT", 0, code.Busy)
			time.AfterFunc(3*time.Second, rule.Remove)
			var puts []*client.Deferred[struct{}]
			for range 200 {
				puts = append(puts, s.tab.SetAsync(t.Context(), b("h"), nil, nil))
			}
			require.NoError(t, errOf(client.GatherValues(puts...).Wait(t.Context())))
			require.LessOrEqual(t, rule.Hits(), 200*9, "the longest pause lies between the attempts")
		},
		"a move of the leader is free": func(t *testing.T, s *sim) {
			s.MoveLeader("temp", s.partitionOf("h"))
			require.NoError(t, s.tab.Set(within(t, short), b("h"), nil, nil))
		},
		"a split is free": func(t *testing.T, s *sim) {
			s.refuse("PUT", 1, code.Splitting)
			require.NoError(t, s.tab.Set(within(t, short), b("h"), nil, nil))
		},
		"another table has its own": func(t *testing.T, s *sim) {
			s.CreateTable("other", 2)
			s.refuse("PUT", 1, code.Busy)
			require.NoError(t, s.tab.Client().Table("other").Set(within(t, short), b("h"), nil, nil))
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *sim) {
				exhaustBudget(t, s).Remove()
				test(t, s)
			})
		})
	}
}

func TestThrottledCallerKeepsItsBudget(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for range 2 * retry.Burst {
			s.refuse("PUT", 2, code.Busy)
			require.NoError(t, s.tab.Set(within(t, 100*time.Millisecond), b("h"), nil, nil))
		}
	})
}

func TestRejectedCallEndsAsBusy(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for timeout := 5 * time.Millisecond; timeout < 400*time.Millisecond; timeout += 3 * time.Millisecond {
			tab := s.tab.Client().Table(fmt.Sprint(timeout)) // with a full budget
			s.CreateTable(tab.Name(), 1)
			rule := s.Script(fakekv.Match{RPC: "INCR"}, 0, fakekv.Action{Error: "ERR_BUSY", Delay: 4 * time.Millisecond})
			_, err := tab.Incr(within(t, timeout+5*time.Millisecond), b("h"), nil, 1)
			assert.ErrorIs(t, err, client.ErrBusy, timeout)
			assert.False(t, client.IsUnknownOutcome(err), timeout)
			rule.Remove()
		}
	})
}

func TestDeadlineDuringARetry(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, rpc := range []string{"GET", "PUT"} {
			s.Script(fakekv.Match{RPC: rpc}, 0, fakekv.Action{Silence: true})
			s.refuse(rpc, 1, code.Busy)
		}
		_, err := s.tab.Get(within(t, 100*time.Millisecond), b("h"), nil)
		require.ErrorIs(t, err, client.ErrBusy)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NotErrorIs(t, err, client.ErrTimeout)

		err = s.tab.Set(within(t, 100*time.Millisecond), b("h"), nil, nil)
		require.ErrorIs(t, err, client.ErrTimeout, "the retry may have been applied")
		require.True(t, client.IsUnknownOutcome(err))
	})
}

// lateContext has a deadline whose timer has not fired yet, as happens in a busy program.
type lateContext struct {
	context.Context
	deadline time.Time
}

func (c lateContext) Deadline() (time.Time, bool) { return c.deadline, true }

func TestCallIsNotSentAfterItsDeadline(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		require.False(t, must(s.tab.Exist(t.Context(), b("h"), nil)))
		err := s.tab.Set(lateContext{t.Context(), time.Now()}, b("h"), nil, nil)
		require.ErrorIs(t, err, client.ErrTimeout)
		require.False(t, client.IsUnknownOutcome(err))
		time.Sleep(time.Second)
		require.Zero(t, s.Count("PUT"))
		calls, _ := s.tab.Client().InFlight()
		require.Zero(t, calls)
	})
}
