package shard

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// keyStepOf returns a step that replaces the records of a hash key by one whose sort key has the same name.
func keyStepOf(id uint64, do kv.KeyAction, hashKey string) *kv.KeyStep {
	name := []byte(hashKey)
	part := kv.Part{HashKey: name, Do: []kv.Mutation{{Kind: kv.KindRemoveRange}, {Kind: kv.KindPut, SortKey: name, Value: name}}}
	return &kv.KeyStep{Do: do, ID: id, Deadline: math.MaxUint32, Parts: []kv.Part{part}, Places: []uint16{0}}
}

func TestLocksOnHashKeysSurviveARestartAndAreFinishedByARestore(t *testing.T) {
	s := newSolo(t)
	s.KeepChanges(true)
	transacts := func() bool {
		c, err := s.Copy(t.Context(), s.AppliedIndex())
		require.NoError(t, err)
		defer c.Release()
		return c.Transacts
	}
	s.write(&kv.Put{Key: key.AppendStored(nil, []byte("b"), []byte("x")), Value: []byte("old")})
	require.False(t, transacts())
	s.write(keyStepOf(1, kv.KeyLock, "b"), keyStepOf(1, kv.KeyCommit, "a"), keyStepOf(2, kv.KeyLock, "c"))
	require.True(t, transacts())

	require.NoError(t, s.machine.Sync())
	s.restart()
	require.Len(t, s.WriteLocks(nil), 2)
	committed, err := s.CommittedTransactions()
	require.NoError(t, err)
	require.Equal(t, []uint64{1}, committed)
	locks, err := s.Locks()
	require.NoError(t, err)
	require.Equal(t, map[uint64][][]byte{1: {txn.MarkKey([]byte("b"))}, 2: {txn.MarkKey([]byte("c"))}}, locks)

	restored := s.restoring()
	require.NoError(t, restored.machine.adoptRestored(&ReplaySteps{Committed: func() ([]uint64, bool, error) { return committed, true, nil }}))
	restored.restart()
	require.ElementsMatch(t, []byte("ab"), []byte(keysIn(t, restored.visible())))
	require.False(t, restored.HasLocks())
}

func TestTheFeedTellsWhichChangesBelongTogether(t *testing.T) {
	s := newSolo(t)
	s.KeepChanges(true)
	s.write(keyStepOf(1, kv.KeyLock, "b"), keyStepOf(1, kv.KeyCommit, "a"), &kv.Put{Key: recordKey("p")}, keyStepOf(1, kv.KeyRollForward, "b"))
	_, from := s.ChangesBegin()
	from.Version++
	for want, read := range map[uint64]func(feed.Position, int) (Changes, error){0: s.ChangesAfter, 1: s.TaggedChangesAfter} {
		out, err := read(from, 1<<20)
		require.NoError(t, err)
		var ids []uint64
		_, err = feed.Filter(out.Page, func(c *feed.Change) bool {
			ids = append(ids, c.Txn.ID)
			return true
		})
		require.NoError(t, err)
		require.Equal(t, []uint64{want, 0, want}, ids)
	}
}
