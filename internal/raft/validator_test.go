package raft

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/require"
)

// gateOfReplica2 has one replica in a term, with a log of ten entries.
func gateOfReplica2(term uint64) *validator {
	g := newValidator()
	g.end = func(uint64, uint64) (uint64, bool) { return 10, true }
	g.enter(9, 2, term, onlyGood)
	return g
}

func TestMessagesReachOnlyRunningReplicas(t *testing.T) {
	g := gateOfReplica2(4)
	require.NoError(t, g.admit(validateAppend()))
	require.ErrorIs(t, g.admit(message(raftpb.Heartbeat, 1, 3, 4)), errNotHere)
	g.leave(9, 2)
	require.ErrorIs(t, g.admit(validateAppend()), errNotHere)
}

func TestTermMayLeadOnlySoFar(t *testing.T) {
	g, far := gateOfReplica2(4), message(raftpb.Heartbeat, 1, 2, 5+maxTermStep)
	require.ErrorIs(t, g.admit(far), errInvalid)
	g.outgoing(message(raftpb.RequestPreVoteResp, 2, 1, 5))
	require.ErrorIs(t, g.admit(far), errInvalid, "the term of a pre-vote may never be")
	g.outgoing(ack(5))
	require.NoError(t, g.admit(far))
	require.NoError(t, gateOfReplica2(0).admit(far), "a replica that joins knows no term")
}

// A leader sends entries before its own log has them.
func TestOnlyEntriesThatExistMayBeAcknowledged(t *testing.T) {
	g := gateOfReplica2(4)
	highest := func() uint64 {
		m := message(raftpb.ReplicateResp, 1, 2, 4)
		for m.LogIndex < 100 && g.admit(m) == nil {
			m.LogIndex++
		}
		return m.LogIndex - 1
	}
	require.EqualValues(t, 10, highest())
	sent := validateAppend()
	sent.From, sent.To = 2, 1
	g.outgoing(sent)
	require.EqualValues(t, 13, highest())
	g.outgoing(message(raftpb.Replicate, 2, 1, 6))
	require.EqualValues(t, 10, highest(), "another leader may have cut the log in between")
}

func TestLeaderWithUnreadableEntriesLosesItsFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, bad := gateOfReplica2(4), validateAppend()
		bad.Entries[0].Cmd[1]++
		// insist repeats the entry, and tells how long the replica went on following.
		insist := func() time.Duration {
			begin := time.Now()
			for g.admit(bad) != nil && g.outgoing(ack(4)) && time.Since(begin) < time.Minute {
				time.Sleep(100 * time.Millisecond)
			}
			return time.Since(begin)
		}
		require.Equal(t, 2*time.Second, insist())
		require.True(t, g.outgoing(message(raftpb.RequestVoteResp, 2, 3, 5)), "it helps to elect another")
		require.NoError(t, g.admit(validateAppend()))
		require.Equal(t, 2*time.Second, insist(), "readable entries start the count anew")
		time.Sleep(rejectPause + 1)
		require.True(t, g.outgoing(ack(4)))
	})
}
