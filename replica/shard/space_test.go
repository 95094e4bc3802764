package shard

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/command"
)

func TestPassesGoByTheFullestReplica(t *testing.T) {
	for waitsFrom, change := range map[raft.Space]kv.Write{
		raft.SpaceFull:  lazily("h", object.Expire, object.Timed, 20*365*24*3_600_000),
		raft.SpaceSpent: lazily("h", object.Delete, 0, 0),
	} {
		s := newSolo(t)
		s.KeepChanges(true)
		s.write(fieldsOf("h"))
		s.write(change)
		s.raft.space = waitsFrom
		require.False(t, s.step())
		s.raft.space--
		require.True(t, s.step())
	}
}

func TestAFullDiskGetsNoOldValuesOfDeletes(t *testing.T) {
	const both = command.OldValues | command.Expiries
	s := newSolo(t)
	s.details.Store(uint32(both))
	s.raft.space = raft.SpaceLow
	require.Equal(t, both, s.detailsFor(command.KindRewrite))

	s.raft.space = raft.SpaceFull
	require.Equal(t, command.Expiries, s.detailsFor(command.KindRewrite))
	require.Equal(t, command.Expiries, s.detailsFor(command.KindExpire))
	require.Equal(t, both, s.detailsFor(command.KindWrites), "only a follower's disk is full")

	s.diskFull.Store(true)
	require.Equal(t, command.Expiries, s.detailsFor(command.KindWrites))
}

func TestAPassThatAWriteAwaitsGoesByTheMajorityAndTakesNoReserve(t *testing.T) {
	s := newSolo(t)
	s.KeepChanges(true)
	s.write(fieldsOf("h"))
	s.write(lazily("h", object.Expire, object.Timed, 20*365*24*3_600_000))
	s.raft.space = raft.SpaceFull
	s.proposer.wait(write{op: fieldsOf("other")})
	require.False(t, s.step())

	var refusal error
	s.proposer.wait(write{op: fieldsOf("h"), done: func(_ kv.Outcome, err error) { refusal = err }})
	s.raft.majoritySpace = raft.SpaceFull
	require.False(t, s.step())
	s.raft.majoritySpace = raft.SpaceLow
	require.True(t, s.step())
	s.proposer.refuseIfPassesLackSpace()
	require.NoError(t, refusal)

	s.raft.space = raft.SpaceSpent
	require.False(t, s.step())
	s.proposer.refuseIfPassesLackSpace()
	require.ErrorIs(t, refusal, kv.ErrNoSpace)
	require.Len(t, s.proposer.waiting.take(func(*waiter) bool { return true }), 1, "the other hash key is not concerned")
}

// A compaction that came before the delete would free nothing, and would not be repeated.
func TestChangesCountAsForgottenOnlyOnceTheirDeleteIsStored(t *testing.T) {
	s := newSolo(t)
	s.KeepChanges(true)
	s.write(fieldsOf("h"))
	ended := s.machine.applier.State()
	from := ended.ChangesFrom
	require.NotZero(t, from)
	ended.ChangesFrom = 0
	s.machine.retractChanges(ended)
	s.RenewFigures()
	require.Equal(t, from, s.figures.feedFrom)

	s.KeepChanges(false)
	s.write(fieldsOf("h"))
	s.RenewFigures()
	require.Zero(t, s.figures.feedFrom)
}
