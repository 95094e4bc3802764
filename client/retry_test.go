package client_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// retries keeps the events of a client.RetryHook.
type retries chan client.RetryEvent

func (r retries) OnRetry(e client.RetryEvent) { r <- e }

// Each kind of failure has its own pause, which doubles up to its bound, less up to a quarter.
func TestBackoff(t *testing.T) {
	const ms = time.Millisecond
	seen := make(retries, 16)
	policy := client.RetryPolicy{Busy: client.Backoff{Min: 100 * ms, Max: 300 * ms}, Route: client.Backoff{Min: 20 * ms, Max: time.Second}}
	simulate(t, func(t *testing.T, s *sim) {
		s.refuse("PUT", 2, code.InvalidState)
		s.refuse("PUT", 4, code.Busy)
		start, paused := time.Now(), time.Duration(0)
		require.NoError(t, s.tab.Set(t.Context(), b("h"), nil, nil))
		require.Len(t, seen, 6)
		for i, want := range []time.Duration{100 * ms, 200 * ms, 300 * ms, 300 * ms, 20 * ms, 40 * ms} {
			e := <-seen
			require.Equal(t, i+1, e.Attempt)
			require.True(t, want*3/4 <= e.Delay && e.Delay <= want, "pause %d is %v", i, e.Delay)
			paused += e.Delay
		}
		require.GreaterOrEqual(t, time.Since(start), paused, "routing that names the same server ends no pause")
	}, client.WithRetry(policy), client.WithHooks(seen))
}

func TestNewLeaderEndsThePause(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.leadAll(0)
		must(s.tab.Partitions(t.Context()))
		s.leadAll(1)
		start := time.Now()
		require.NoError(t, s.tab.Set(t.Context(), b("h"), nil, nil))
		require.Less(t, time.Since(start), 100*time.Millisecond)
	}, client.WithRetry(client.RetryPolicy{Route: client.Backoff{Min: time.Second, Max: time.Second}}))
}

func TestMaxAttempts(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, n := range []int{1, 3} {
			rule := s.refuse("PUT", 0, code.Busy)
			err := s.open(t, client.WithRetry(client.RetryPolicy{MaxAttempts: n})).Set(t.Context(), b("h"), nil, nil)
			require.ErrorIs(t, err, client.ErrBusy)
			require.True(t, client.IsRetryable(err))
			require.Equal(t, n, rule.Hits())
		}
	})
}

func TestUnknownOutcomeOutlastsLaterRefusals(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, later := range []code.Code{code.Busy, code.InvalidState, code.ACLDeny, code.DiskInsufficient} {
			s.refuse("PUT", 0, later)
			s.refuse("PUT", 1, code.Timeout)
			err := s.tab.Set(t.Context(), b("h"), nil, nil)
			require.True(t, client.IsUnknownOutcome(err), "%v", err)
		}
	})
}

func TestTimeoutOfEachClass(t *testing.T) {
	limits := client.Timeouts{Read: time.Second, Write: 2 * time.Second, Scan: 3 * time.Second, Meta: 4 * time.Second}
	simulate(t, func(t *testing.T, s *sim) {
		ctx := t.Context()
		must(s.tab.Partitions(ctx))
		s.Script(fakekv.Match{}, 0, fakekv.Action{Silence: true})
		for want, call := range map[time.Duration]func() error{
			limits.Read:  func() error { return errOf(s.tab.Get(ctx, b("h"), nil)) },
			limits.Write: func() error { return s.tab.Del(ctx, b("h"), nil) },
			limits.Scan:  func() error { return errOf(s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{}).Next(ctx)) },
			limits.Meta:  func() error { return errOf(s.tab.Client().Table("other").Partitions(ctx)) },
			// A deadline also lengthens the limit.
			20 * time.Second: func() error { return errOf(s.tab.Get(within(t, 20*time.Second), b("h"), nil)) },
		} {
			start := time.Now()
			require.ErrorIs(t, call(), client.ErrTimeout, want)
			require.WithinDuration(t, start.Add(want), time.Now(), 10*time.Millisecond)
		}
	}, client.WithTimeouts(limits))
}

func TestLongestTimeoutDoesNotWrap(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		time.Sleep(time.Second)
		s.refuse("PUT", 1, code.Busy)
		require.NoError(t, s.tab.Set(t.Context(), b("h"), nil, nil))
	}, client.WithTimeouts(client.Timeouts{Write: math.MaxInt64}))
}

func TestDataIsServedWithoutMetaServers(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		must(s.tab.Partitions(t.Context()))
		for i := range 3 {
			s.Meta(i).Stop()
		}
		for range 2 { // while the refresh that a refusal starts is running, and after it has failed
			s.refuse("PUT", 1, code.InvalidState)
			require.NoError(t, s.tab.Set(t.Context(), b("h"), nil, nil))
			time.Sleep(10 * time.Second)
		}
	})
}

func TestHandleOutlivesItsTable(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx := t.Context()
		require.NoError(t, s.tab.Set(ctx, b("h"), nil, b("old")))
		scanner := must(s.tab.PartitionScanner(ctx, 0, client.ScanOptions{}))
		s.DropTable("temp")
		require.ErrorIs(t, errOf(s.tab.Get(ctx, b("h"), nil)), client.ErrTableNotFound)
		require.ErrorIs(t, errOf(scanner.Next(ctx)), client.ErrTableNotFound)
		s.CreateTable("temp", 2)
		require.ErrorIs(t, errOf(s.tab.Get(ctx, b("h"), nil)), client.ErrNotFound)
		require.Equal(t, 2, must(s.tab.Partitions(ctx)))
	})
}

// A read leaves a silent server without taking the connection, and the increment on it, along.
func TestReadLeavesASilentServerAlone(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx := t.Context()
		s.leadAll(0)
		require.NoError(t, s.tab.Set(ctx, b("h"), nil, b("v")))
		s.Node(0).Pause()
		s.leadAll(1)
		incr, start := s.tab.IncrAsync(ctx, b("h"), b("n"), 1), time.Now()
		require.Equal(t, b("v"), must(s.tab.Get(ctx, b("h"), nil)))
		require.Less(t, time.Since(start), 500*time.Millisecond)
		require.ErrorIs(t, errOf(incr.Result()), client.ErrPending)
		s.Node(0).Resume()
		require.EqualValues(t, 1, must(incr.Wait(ctx)))
	})
}

// Whatever fails, a counter lies between the increments acknowledged and those that may have run.
func TestIncrementsUnderRandomFaults(t *testing.T) {
	faults := []fakekv.Action{
		{Disconnect: true}, {Disconnect: true, Apply: true}, {Silence: true, Apply: true}, {Raw: b("no frame at all"), Apply: true},
		{Error: "ERR_BUSY"}, {Error: "ERR_TIMEOUT", Apply: true}, {Delay: 700 * time.Millisecond},
	}
	simulate(t, func(t *testing.T, s *sim) {
		rnd, ctx := rand.New(rand.NewPCG(1, 2)), t.Context()
		var calls []*client.Deferred[int64]
		for i := range 300 {
			calls = append(calls, s.tab.IncrAsync(within(t, time.Second), b(fmt.Sprint(i)), nil, 1))
			switch rnd.IntN(6) {
			case 0:
				s.MoveLeader("temp", rnd.IntN(8))
			case 1:
				calls[max(0, i-rnd.IntN(3))].Cancel()
			case 2, 3:
				s.Script(fakekv.Match{RPC: "INCR"}, 1, faults[rnd.IntN(len(faults))])
			default:
				time.Sleep(20 * time.Millisecond)
			}
		}
		time.Sleep(2 * time.Second)
		for i, d := range calls {
			possible := []string{""}
			if _, err := d.Result(); err == nil {
				possible = []string{"1"}
			} else if client.IsUnknownOutcome(err) {
				possible = []string{"", "1"}
			}
			got, _ := s.tab.Get(ctx, b(fmt.Sprint(i)), nil)
			require.Contains(t, possible, string(got), "%v", errOf(d.Result()))
		}
		n, size := s.tab.Client().InFlight()
		require.Zero(t, n+size)
	})
}

func TestCloseEndsAdministrativeCalls(t *testing.T) {
	for _, repeatable := range []bool{false, true} {
		simulate(t, func(t *testing.T, s *sim) {
			s.refuse("LIST_NODES", 0, code.ServiceNotActive)
			c, start := s.tab.Client(), time.Now()
			time.AfterFunc(time.Second, func() { _ = c.Close() })
			err := toolapi.Of(c).MetaCall(t.Context(), frame.RPCListNodes,
				admin.NewConfigurationListNodesRequest(), nil, repeatable, nil)
			require.ErrorIs(t, err, client.ErrClosed)
			require.Less(t, time.Since(start), 2*time.Second)
		})
	}
}

// During an election all calls ask for routing again and again. The meta servers get one question in 50 ms or so.
func TestElectionDoesNotFloodTheMetaServers(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.leadAll(-1)
		for i := range 500 {
			s.tab.ExistAsync(t.Context(), b(fmt.Sprint(i)), nil)
			time.Sleep(2 * time.Millisecond)
		}
		require.InDelta(t, 25, s.Count(frame.RPCQueryConfig), 6)
	})
}

func TestLostHedgeLeavesTheCallAlone(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.leadAll(0)
		followers := s.Script(fakekv.Match{RPC: "TTL"}, 0, fakekv.Action{Disconnect: true})
		leader := s.Script(fakekv.Match{RPC: "TTL", Node: s.Node(0)}, 0, fakekv.Action{Delay: time.Second})
		require.False(t, must(s.tab.Exist(t.Context(), b("h"), nil)))
		require.Equal(t, []int{1, 1}, []int{leader.Hits(), followers.Hits()})
	}, client.WithHedgedReads(20*time.Millisecond))
}

func TestCloseWakesCallersWhoWaitForRoom(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{RPC: "PUT"}, 0, fakekv.Action{Silence: true})
		errs, unknown := make(chan error, 5), 0
		for range cap(errs) {
			go func() { errs <- s.tab.Set(t.Context(), b("h"), nil, nil) }()
		}
		synctest.Wait()
		require.NoError(t, s.tab.Client().Close())
		synctest.Wait()
		require.Len(t, errs, cap(errs))
		for range cap(errs) {
			err := <-errs
			require.ErrorIs(t, err, client.ErrClosed)
			if client.IsUnknownOutcome(err) {
				unknown++
			}
		}
		require.GreaterOrEqual(t, unknown, s.Count("PUT"))
	}, client.WithMaxInFlight(1, 1<<20, client.Block))
}

func TestUnknownOutcomeOutlastsALaterStatus(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.reply("PUT", &rrdb.UpdateResponse{Error: int32(code.StatusBusy)})
		s.Script(fakekv.Match{RPC: "PUT"}, 1, fakekv.Action{Apply: true, Disconnect: true})
		for _, unknown := range []bool{true, false} {
			err := s.tab.Set(t.Context(), b("h"), nil, nil)
			require.ErrorIs(t, err, client.ErrBusy)
			require.Equal(t, unknown, client.IsUnknownOutcome(err))
		}
	})
}

func TestBackoffStaysAtItsBound(t *testing.T) {
	seen := make(retries, 270)
	simulate(t, func(t *testing.T, s *sim) {
		s.refuse("PUT", cap(seen), code.Busy)
		require.NoError(t, s.tab.Set(within(t, time.Minute), b("h"), nil, nil))
		for i := range cap(seen) {
			if e := <-seen; i >= 3 {
				require.GreaterOrEqual(t, e.Delay, 6*time.Millisecond, "pause %d", i)
			}
		}
	}, client.WithHooks(seen), client.WithRetry(client.RetryPolicy{Busy: client.Backoff{Min: time.Millisecond, Max: 8 * time.Millisecond}}))
}

func TestHedgeThatFailsNeverFailsTheRead(t *testing.T) {
	for name, spoil := range map[string]func(*sim, *fakekv.Node){
		"refused": func(s *sim, n *fakekv.Node) { s.Script(fakekv.Match{Node: n}, 0, fakekv.Action{Error: "ERR_ACL_DENY"}) },
		"silent":  func(s *sim, n *fakekv.Node) { s.Script(fakekv.Match{Node: n}, 0, fakekv.Action{Silence: true}) },
		"down":    func(_ *sim, n *fakekv.Node) { n.Stop() },
	} {
		simulate(t, func(t *testing.T, s *sim) {
			s.leadAll(0)
			s.Put("temp", b("h"), b("s"), b("v"))
			spoil(s, s.Node(1))
			spoil(s, s.Node(2))
			leader := s.Script(fakekv.Match{RPC: "GET", Node: s.Node(0)}, 0, fakekv.Action{Delay: 50 * time.Millisecond})
			start := time.Now()
			for range 12 { // enough to open the breakers of the followers
				require.Equal(t, b("v"), must(s.tab.Get(t.Context(), b("h"), b("s"))), name)
			}
			require.Equal(t, 12*50*time.Millisecond, time.Since(start), name)
			require.Equal(t, 12, leader.Hits(), name)
		}, client.WithHedgedReads(10*time.Millisecond))
	}
}

// A table with one replica has nobody to hedge to. The read must simply keep waiting for the leader.
func TestHedgingWithoutFollowers(t *testing.T) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		c := fakekv.Start(t, fakekv.Options{Nodes: 1, Listen: n.Listen})
		c.CreateTable("temp", 2)
		c.Put("temp", b("h"), nil, b("v"))
		slow := c.Script(fakekv.Match{RPC: "GET"}, 0, fakekv.Action{Delay: 100 * time.Millisecond})
		tab := open(t, c, client.WithDialer(n.Dial), client.WithHedgedReads(10*time.Millisecond)).Table("temp")

		require.Equal(t, b("v"), must(tab.Get(t.Context(), b("h"), nil)))
		require.Equal(t, 1, slow.Hits())
	})
}

// retryLog receives the retries of a client.
type retryLog chan client.RetryEvent

func (l retryLog) OnRetry(e client.RetryEvent) { l <- e }

// Each reason for a retry has its own exponent. Otherwise a call that was throttled for a while would
// react slowly when the leader changes.
func TestBusyRepliesDoNotLengthenThePauseAfterALeaderChange(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		retries := make(retryLog, 8)
		tab := s.open(t, client.WithHooks(retries))
		s.refuse("PUT", 1, code.InvalidState)
		s.refuse("PUT", 4, code.Busy) // the youngest rule goes first

		require.NoError(t, tab.Set(t.Context(), b("h"), nil, nil))

		for _, ms := range []time.Duration{10, 20, 40, 80, 10} {
			delay, full := (<-retries).Delay, ms*time.Millisecond
			require.LessOrEqual(t, delay, full)
			require.GreaterOrEqual(t, delay, full*3/4)
		}
	})
}
