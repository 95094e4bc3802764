package shard

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

func digestKey(name byte) []byte { return append(make([]byte, key.SlotLen+kv.DigestLen-1), name) }

// stepOf is a step of a transaction on a record or monitor. A write stores a number.
func stepOf(id uint64, do kv.TxnAction, name byte) *kv.TxnStep {
	const writeOfANumber = "\x00\x00\x00\x0d\x02\x01\x00\x01n12345678"
	s := &kv.TxnStep{Do: do, Key: digestKey(name), ID: id, Marked: true}
	if do.Writes() {
		s.Seconds, s.Write = soloStartMS/1000-key.EpochUnix+10, kv.Operate{Key: s.Key, Ops: []byte(writeOfANumber)}
	}
	return s
}

// midway has transaction 1 committed, with a rolled forward and b locked, and 2 open with c locked.
func midway(t *testing.T) *solo {
	s := newSolo(t)
	s.KeepChanges(true)
	s.write(stepOf(1, kv.TxnOpen, '1'), stepOf(1, kv.TxnWrite, 'a'), stepOf(1, kv.TxnWrite, 'b'), stepOf(1, kv.TxnCommit, '1'),
		stepOf(1, kv.TxnRollForward, 'a'), stepOf(2, kv.TxnOpen, '2'), stepOf(2, kv.TxnWrite, 'c'))
	return s
}

func keysIn(t *testing.T, page []byte) (names string) {
	_, err := feed.Filter(page, func(c *feed.Change) bool {
		names += string(c.Key[len(c.Key)-1:])
		return true
	})
	require.NoError(t, err)
	return names
}

func TestRestoreFinishesTheTransactionsOfItsBackup(t *testing.T) {
	s := midway(t)
	committed, err := s.CommittedTransactions()
	require.NoError(t, err)
	require.Equal(t, []uint64{1}, committed)
	locks, err := s.Locks()
	require.NoError(t, err)
	require.Equal(t, map[uint64][][]byte{1: {digestKey('b')}, 2: {digestKey('c')}}, locks)

	for known, want := range map[bool]string{true: "ab", false: "a"} {
		restored := s.restoring()
		require.NoError(t, restored.machine.adoptRestored(&ReplaySteps{Committed: func() ([]uint64, bool, error) { return committed, known, nil }}))
		restored.restart()
		require.Equal(t, want, keysIn(t, restored.visible()))
		left, err := restored.Locks()
		require.NoError(t, err)
		require.Equal(t, known, len(left) == 0, "without the decisions, the locks are left to the table")
	}
}

func TestOnlyThoseWhoAskGetMarks(t *testing.T) {
	s := midway(t)
	_, from := s.ChangesBegin()
	from.Version++ // the zero position means the present
	plain, err := s.ChangesAfter(from, 1)
	require.NoError(t, err)
	require.Equal(t, "a", keysIn(t, plain.Page), "a page is not empty while changes are left")
	_, batch, _, err := feed.CutBatch(plain.Page)
	require.NoError(t, err)
	require.False(t, feed.HasMarks(batch))

	marked, err := s.MarkedChangesAfter(from, 1<<20)
	require.NoError(t, err)
	var steps []feed.Step
	for page := marked.Page; len(page) > 0; {
		_, batch, page, err = feed.CutBatch(page)
		require.NoError(t, err)
		require.NoError(t, feed.Marks(batch, func(_ []byte, m feed.Txn) error {
			steps = append(steps, m.Step)
			return nil
		}))
	}
	require.Equal(t, []feed.Step{feed.Locked, feed.Locked, feed.Committed, feed.RolledForward, feed.Locked}, steps)
}
