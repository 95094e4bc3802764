package client_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

const sessionTimeout = 10 * time.Second

func newSession(t *testing.T, o *client.Ordered, identity string) *client.Session {
	s := must(o.Session(identity, sessionTimeout))
	t.Cleanup(s.Abandon)
	return s
}

func ended(s *client.Session) bool {
	synctest.Wait()
	select {
	case <-s.Done():
		return true
	default:
		return false
	}
}

func TestSessionSpansPartitions(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o, ctx := serveOrdered(t, s), t.Context()
		session := newSession(t, o, "ada")
		must(o.Put(ctx, "stays", nil))
		for i := range 60 {
			must(o.Put(ctx, fmt.Sprint(i), nil, client.OwnedBy(session)))
		}
		require.True(t, must(o.Get(ctx, "7")).Ephemeral)
		var partitions []int32
		for info, err := range o.Sessions(ctx) {
			require.Equal(t, []any{"ada", sessionTimeout, nil}, []any{info.Identity, info.Timeout, err})
			partitions = append(partitions, info.Partition)
		}
		require.ElementsMatch(t, []int32{0, 1, 2, 3, 4, 5, 6, 7}, partitions)
		require.NoError(t, session.Close(ctx))
		require.Equal(t, []string{"stays"}, keysOf(o.Scan(ctx, "", "")))
		require.ErrorIs(t, errOf(o.Put(ctx, "late", nil, client.OwnedBy(session))), client.ErrSessionEnded)
		require.NoError(t, session.Close(ctx))
	})
}

func TestSessionSurvivesAShortOutage(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		session := newSession(t, serveOrdered(t, s), "ada")
		must(session.Lock(t.Context(), "k", nil))
		for _, failure := range []code.Code{code.InvalidState, code.ACLDeny} {
			down := s.refuse(frame.RPCArionRange, 0, failure)
			time.Sleep(sessionTimeout / 2)
			down.Remove()
			time.Sleep(sessionTimeout)
			require.False(t, ended(session), failure)
		}
	})
}

// Servers give a lock away one timeout after the last heartbeat. Its holder must know by then.
func TestLockIsLostNoLaterThanAtTheServer(t *testing.T) {
	for _, failure := range []fakekv.Action{{Silence: true}, {Error: "ERR_INVALID_STATE"}, {Error: "ERR_ACL_DENY"}} {
		simulate(t, func(t *testing.T, s *sim) {
			lock := must(newSession(t, serveOrdered(t, s), "ada").Lock(t.Context(), "k", nil))
			heartbeat, alive := fakekv.Match{RPC: frame.RPCArionRange}, &arion.RangeResponse{Rows: []*arion.RangeRow{{}}}
			last := make(chan time.Time, 1)
			// One heartbeat is slow, so that the next and last one is out of step with the ticks.
			s.Script(heartbeat, 0, failure)
			s.Script(heartbeat, 1, fakekv.Action{Answer: func(*fakekv.Node, []byte) frame.Message {
				last <- time.Now()
				return alive
			}})
			s.Script(heartbeat, 1, fakekv.Action{Delay: 2500 * time.Millisecond, Reply: alive})
			<-lock.Lost()
			require.LessOrEqual(t, time.Since(<-last), sessionTimeout)
		})
	}
}

func TestEndedSessionTakesNoLock(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		session := newSession(t, serveOrdered(t, s), "ada")
		require.NoError(t, must(session.Lock(t.Context(), "k", nil)).Unlock(t.Context()))
		session.Abandon()
		require.ErrorIs(t, errOf(session.Lock(t.Context(), "k", nil)), client.ErrSessionEnded)
	})
}

func TestElectionAfterAnOperatorEndsTheLeader(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o, ctx := serveOrdered(t, s), t.Context()
		election, ada, bob := o.Election("/leader"), newSession(t, o, "ada"), newSession(t, o, "bob")
		first := must(election.Campaign(ctx, ada, b("ada")))
		writes := s.Count(frame.RPCArionUpdate)
		require.ErrorIs(t, errOf(election.Campaign(within(t, time.Second), bob, b("bob"))), context.DeadlineExceeded)
		require.Equal(t, writes, s.Count(frame.RPCArionUpdate), "waiting costs no log entries")

		for info, err := range o.Sessions(ctx) {
			require.NoError(t, o.EndSession(ctx, must(info, err)))
		}
		second := must(election.Campaign(ctx, bob, b("bob")))
		require.Greater(t, second.Version, first.Version)
		require.ErrorIs(t, first.Unlock(ctx), client.ErrVersion)
		time.Sleep(sessionTimeout / 5)
		require.True(t, ended(ada), "at its next heartbeat")
		require.NoError(t, ada.Close(ctx))
		require.Equal(t, b("bob"), must(election.Leader(ctx)).Value)
	})
}

func TestSessionArguments(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o := s.tab.Ordered()
		for _, err := range []error{
			errOf(o.Session("", 2*time.Second-1)), errOf(o.Session("", 5*time.Minute+1)),
			o.EndSession(t.Context(), client.SessionInfo{Partition: -1}), o.EndSession(t.Context(), client.SessionInfo{Partition: 8}),
		} {
			require.ErrorIs(t, err, client.ErrInvalidArgument)
		}
	})
}

func TestLockExcludesAndItsVersionFences(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o := serveOrdered(t, s)
		var holders, highest, turns atomic.Int64
		var contenders sync.WaitGroup
		for i := range 4 {
			session := newSession(t, o, fmt.Sprint(i))
			contenders.Go(func() {
				for range 3 {
					lock := must(session.Lock(t.Context(), "k", nil))
					assert.EqualValues(t, 1, holders.Add(1))
					assert.Greater(t, lock.Version, highest.Swap(lock.Version))
					time.Sleep(150 * time.Millisecond)
					holders.Add(-1)
					turns.Add(1)
					assert.NoError(t, lock.Unlock(t.Context()))
				}
			})
		}
		contenders.Wait()
		require.EqualValues(t, 12, turns.Load())
	})
}

func TestHeartbeatsRenewUntilTheSessionIsAbandoned(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		steps := s.OrderedSteps("jobs")
		o := s.tab.Client().Table("jobs").Ordered()
		session := newSession(t, o, "ada")
		must(o.Put(t.Context(), "a", nil, client.OwnedBy(session)))
		answer(t, s, fakekv.Match{RPC: frame.RPCArionRange}, func(q *arion.RangeRequest) frame.Message {
			assert.True(t, q.Renew)
			assert.Equal(t, key.AppendNumbered(nil, 0, key.RowSession, 1), q.Lower)
			return &arion.RangeResponse{Rows: []*arion.RangeRow{{}}}
		})
		time.Sleep(sessionTimeout + time.Second)
		session.Abandon()
		time.Sleep(sessionTimeout)
		require.Equal(t, 5, s.Count(frame.RPCArionRange))
		require.Len(t, steps.Sent(), 2, "it is left to expire, not closed")
	})
}

func TestWaiterForALockLearnsThatItsSessionEnded(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o := serveOrdered(t, s)
		must(newSession(t, o, "ada").Lock(t.Context(), "k", nil))
		waiter := newSession(t, o, "bob")
		time.AfterFunc(time.Second, waiter.Abandon)
		require.ErrorIs(t, errOf(waiter.Lock(within(t, time.Minute), "k", nil)), client.ErrSessionEnded)
	})
}

func TestSessionWithAPartitionThatFails(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o, ctx := serveOrdered(t, s), t.Context()
		session := newSession(t, o, "ada")
		s.refuse(frame.RPCArionUpdate, 1, code.DiskInsufficient)
		require.ErrorIs(t, errOf(o.Put(ctx, "a", nil, client.OwnedBy(session))), client.ErrDiskFull)
		require.Empty(t, keysOf(o.Scan(ctx, "", "")), "a record without its session would stay for ever")

		for _, k := range []string{"a", "bar", "my-key"} { // of three partitions
			must(o.Put(ctx, k, nil, client.OwnedBy(session)))
		}
		s.refuse(frame.RPCArionUpdate, 1, code.DiskInsufficient)
		require.ErrorIs(t, session.Close(ctx), client.ErrDiskFull)
		require.Len(t, keysOf(o.Scan(ctx, "", "")), 1, "the others are closed all the same")
	})
}

func TestWaiterWhoGaveUpDoesNotGetTheLockLater(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o := serveOrdered(t, s)
		held := must(newSession(t, o, "ada").Lock(t.Context(), "/lock", nil))
		writes := s.Count(frame.RPCArionUpdate)
		_, err := newSession(t, o, "bob").Lock(within(t, 550*time.Millisecond), "/lock", nil)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, writes, s.Count(frame.RPCArionUpdate), "waiting costs no log entry")
		require.NoError(t, held.Unlock(t.Context()))
		time.Sleep(time.Second)
		require.ErrorIs(t, errOf(o.Get(t.Context(), "/lock")), client.ErrNotFound)
	})
}

func TestMalformedSessionEndsTheListing(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, row := range []*arion.RangeRow{{Key: make([]byte, 7), Value: make([]byte, 4)}, {Key: make([]byte, 8), Value: make([]byte, 3)}} {
			s.reply(frame.RPCArionRange, &arion.RangeResponse{Rows: []*arion.RangeRow{row}})
			var errs []error
			for _, err := range s.tab.Ordered().Sessions(t.Context()) {
				errs = append(errs, err)
			}
			require.Len(t, errs, 1)
			require.ErrorIs(t, errs[0], client.ErrProtocol)
		}
	})
}

// Servers expire a session in each partition separately. Its owner has one signal for all its locks,
// so the loss of any partition must end the whole.
func TestSessionEndsWithAnyOfItsPartitions(t *testing.T) {
	for lost := range 3 {
		simulate(t, func(t *testing.T, s *sim) {
			o, ctx := serveOrdered(t, s), t.Context()
			session := newSession(t, o, "ada")
			for _, k := range []string{"a", "bar", "my-key"} { // of three partitions
				must(session.Lock(ctx, k, nil))
			}
			var parts []client.SessionInfo
			for info, err := range o.Sessions(ctx) {
				parts = append(parts, must(info, err))
			}

			require.NoError(t, o.EndSession(ctx, parts[lost]))
			time.Sleep(sessionTimeout / 5)
			require.True(t, ended(session))

			require.NoError(t, session.Close(ctx))
			require.Empty(t, keysOf(o.Scan(ctx, "", "")), "Close frees the other locks without their timeout")
		})
	}
}

// Opening the session in a further partition may take as long as an election. The locks that it
// already holds must be renewed meanwhile.
func TestSlowPartitionDoesNotHoldUpHeartbeats(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o := serveOrdered(t, s)
		session := newSession(t, o, "ada")
		must(session.Lock(t.Context(), "a", nil))

		s.refuse(frame.RPCArionUpdate, 0, code.Busy)
		_, err := o.Put(within(t, 2*sessionTimeout), "bar", nil, client.OwnedBy(session))
		require.True(t, client.IsRetryable(err), "%v", err)
		require.False(t, ended(session))
	})
}
