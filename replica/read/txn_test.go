package read

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/record"
)

func digestKey(slotHigh, name byte) []byte {
	return append([]byte{slotHigh, 0, name}, make([]byte, kv.DigestLen-1)...)
}

func engineWith(t *testing.T, b *engine.Batch) engine.Engine {
	e, err := mem.Opener{}.Open(t.TempDir()+"/p", engine.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	require.NoError(t, e.Apply(b))
	return e
}

// overtaken applies a batch behind each get.
type overtaken struct {
	engine.Engine
	batch *engine.Batch
}

func (o overtaken) Get(k, dst []byte) ([]byte, bool, error) {
	value, found, err := o.Engine.Get(k, dst)
	if err == nil {
		err = o.Apply(o.batch)
	}
	return value, found, err
}

// A read that met the old record and then no lock would pass verification.
func TestTxnGetDuringRollForward(t *testing.T) {
	k := digestKey(0, 'a')
	var locked, roll engine.Batch
	locked.PutHeader(k, record.Header{Index: 1}, []byte("old"))
	locked.PutHeader(apply.LockRow.Key(k), record.Header{Index: 2}, (&txn.Lock{ID: 7, Row: []byte("new")}).AppendTo(nil))
	roll.PutHeader(k, record.Header{Index: 3}, []byte("new"))
	roll.Delete(apply.LockRow.Key(k))

	q := kv.TxnGet{Key: k}
	_, err := new(Reader).Query(View{Engine: overtaken{engineWith(t, &locked), &roll}, Slots: key.AllSlots}, &q)
	require.NoError(t, err)
	require.True(t, q.Blocked)
	require.Equal(t, txn.Present(3), q.Version)
}

func TestFindOverdue(t *testing.T) {
	var b engine.Batch
	put := func(k []byte, deadline uint32, state txn.State) {
		b.PutHeader(apply.LockRow.Key(k), record.Header{}, (&txn.Lock{ID: 7, Deadline: deadline, Row: []byte("row")}).AppendTo(nil))
		b.PutHeader(apply.MonitorRow.Key(k), record.Header{}, txn.Monitor{Deadline: deadline, State: state}.AppendTo(nil))
	}
	late, finished, inTime, foreign := digestKey(0, 'a'), digestKey(0, 'b'), digestKey(0, 'c'), digestKey(0x80, 'd')
	put(late, 9, txn.StateCommitted)
	put(finished, 9, txn.StateAborted)
	put(inTime, 10, txn.StateOpen)
	put(foreign, 9, txn.StateOpen)

	got, err := FindOverdue(View{Engine: engineWith(t, &b), NowSec: 10, Slots: key.Slots{To: 0x8000}})
	require.NoError(t, err)
	require.Equal(t, map[uint64][][]byte{7: {late[key.SlotLen:], finished[key.SlotLen:]}}, got.Locks)
	require.Len(t, got.Monitors, 1)
	require.Contains(t, got.Monitors, [kv.DigestLen]byte{'a'})
}
