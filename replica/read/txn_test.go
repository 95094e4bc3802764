package read

import (
	"fmt"
	"strings"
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

func TestWhatATransactionReads(t *testing.T) {
	const me, other, nowSec = 1, 2, 100
	k := digestKey(0, 1)
	lock := func(id uint64, row string, expire uint32) []byte {
		return (&txn.Lock{ID: id, Row: []byte(row), Expire: expire}).AppendTo(nil)
	}
	for name, c := range map[string]struct {
		lock    []byte
		expire  uint32 // of the record
		status  kv.Status
		value   string
		version uint64
	}{
		"no lock":          {nil, 0, kv.OK, "old", txn.Present(7)},
		"no record":        {nil, nowSec, kv.NotFound, "", txn.Absent(5)},
		"another's write":  {lock(other, "new", 0), 0, kv.OK, "old", txn.Present(7)},
		"another's insert": {lock(other, "new", 0), nowSec, kv.NotFound, "", txn.Absent(5)},
		"its own write":    {lock(me, "new", 0), 0, kv.OK, "new", 0},
		"its own delete":   {lock(me, "", 0), 0, kv.NotFound, "", 0},
		"its own, expired": {lock(me, "new", nowSec), 0, kv.NotFound, "", 0},
		"a damaged lock":   {[]byte{}, 0, kv.Corrupt, "", 0},
	} {
		var b engine.Batch
		b.PutHeader(k, record.Header{Index: 7, Expire: c.expire}, []byte("old"))
		b.PutHeader(apply.DeletedKey(digestKey(0, 2)), record.Header{Index: 5}, nil)
		if c.lock != nil {
			b.PutHeader(apply.LockRow.Key(k), record.Header{Index: 8}, c.lock)
		}
		q := &kv.TxnGet{Key: k, ID: me, Blocked: true, Version: 99} // of an earlier try
		rows, err := new(Reader).Query(View{Engine: engineWith(t, &b), NowSec: nowSec, Slots: key.AllSlots}, q)
		require.Equal(t, c.status == kv.Corrupt, err != nil, name)
		require.Equal(t, []any{c.status, c.value, c.version}, []any{rows.Status, string(q.Record.Value), q.Version}, name)
		require.Equal(t, strings.HasPrefix(name, "another"), q.Blocked, name)
	}
}

func TestTxnGetOfAnotherShardDoesNotAnswerFromAStaleLock(t *testing.T) {
	k := digestKey(0x80, 'a')
	var b engine.Batch
	b.PutHeader(apply.LockRow.Key(k), record.Header{}, (&txn.Lock{ID: 7, Row: []byte("left by a split")}).AppendTo(nil))
	_, err := new(Reader).Query(View{Engine: engineWith(t, &b), Slots: key.Slots{To: 0x8000}}, &kv.TxnGet{Key: k, ID: 7})
	require.ErrorIs(t, err, kv.ErrForeign)
}

func TestOverdueMonitorsAreBoundedAndOwnTheirDigests(t *testing.T) {
	var b engine.Batch
	b.Put(apply.LockRow.Key(digestKey(0, 0)), []byte("damaged"))
	for i := range 5 * (maxOverdueMonitors + 1) { // more than a page, of which one in five is unfinished
		k, state := fmt.Appendf(nil, "%022d", i), txn.StateRetired
		if i%5 == 0 {
			state = txn.StateCommitted
		}
		b.PutHeader(apply.MonitorRow.Key(k), record.Header{}, txn.Monitor{State: state, Digests: k[key.SlotLen:]}.AppendTo(nil))
	}
	got, err := FindOverdue(View{Engine: engineWith(t, &b), NowSec: 1, Slots: key.AllSlots})
	require.ErrorIs(t, err, engine.ErrCorruption)
	require.Len(t, got.Monitors, maxOverdueMonitors, "a damaged lock hides no monitor")
	for digest, m := range got.Monitors {
		require.Equal(t, digest[:], m.Digests)
	}
}
