package client_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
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
