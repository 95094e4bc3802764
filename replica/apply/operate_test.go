package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/record"
)

// Operations on the bin n: add 1 to it, and read it.
const (
	addOne  = "\x00\x00\x00\x0d\x05\x01\x00\x01n\x00\x00\x00\x00\x00\x00\x00\x01"
	readBin = "\x00\x00\x00\x05\x01\x00\x00\x01n"
)

func addTo(set string) kv.Write {
	return &kv.Operate{Key: []byte("\x00\x10digest of " + set), Set: []byte(set), Ops: []byte(addOne + readBin)}
}

func (r *replica) counted(t *testing.T, out kv.Outcome, n byte, generation uint16) {
	t.Helper()
	require.Equal(t, kv.OK, out.Status)
	require.Equal(t, bins.OK, out.Operated.Code)
	require.Equal(t, generation, out.Operated.Generation)
	require.Equal(t, []byte{0, 0, 0, 0, 0, 0, 0, n}, out.Operated.Results[0].Value)
}

func TestOperate(t *testing.T) {
	r := newReplica(t)
	outs := r.at(now, addTo("few"), addTo("few"), addTo("other"))
	r.counted(t, outs[0], 1, 1)
	r.counted(t, outs[1], 2, 2)
	r.counted(t, outs[2], 1, 1)
	r.counted(t, r.do(addTo("few")), 3, 3)

	w := addTo("few").(*kv.Operate)
	w.Mode = kv.MustNotExist
	out := r.do(w)
	require.Equal(t, &kv.Operated{Code: row.RecordExists, Generation: 3}, out.Operated)

	w.Mode, w.TTL = 0, 100
	require.EqualValues(t, now+100, r.do(w).Operated.Expire)
	r.counted(t, r.at(now+100, addTo("few"))[0], 1, 1) // it had expired
}

// TestDrop: what was written before in the same entry is gone, and what follows is not.
func TestDrop(t *testing.T) {
	r := newReplica(t)
	all := key.AllSlots
	r.do(addTo("few"))
	outs := r.at(now, addTo("few"), &kv.Drop{Slots: all, Set: []byte("few")}, addTo("few"), addTo("few"), addTo("other"))
	r.counted(t, outs[0], 2, 2)
	r.counted(t, outs[2], 1, 1)
	r.counted(t, outs[3], 2, 2)
	r.counted(t, r.do(addTo("few")), 3, 3)
	r.counted(t, r.do(addTo("other")), 2, 2)

	st, err := Load(r.engine, all)
	require.NoError(t, err)
	require.Equal(t, r.State(), st, "it is stored")

	r.do(&kv.Drop{Slots: all, BeforeMS: 1})
	r.counted(t, r.do(addTo("other")), 3, 3)
	r.do(&kv.Drop{Slots: all})
	r.counted(t, r.do(addTo("other")), 1, 1)
	r.counted(t, r.do(addTo("few")), 1, 1)
}

// A copy tells of a deleted record as of one that is empty and expires at the delete, which may lie
// ahead by the clock here. Stored as it is, it would be taken for damage.
func TestCopiedDeleteOfBins(t *testing.T) {
	r := newReplica(t)
	r.do(plainAdd())
	page := AppendCopied(nil, []byte(account), nil, record.Header{Expire: now + 5, Index: 1, WriteTimeMS: stampAt(now + 1)})
	r.do(&kv.Duplicate{Sender: kv.SenderBins, Table: 9, Slots: key.AllSlots, Page: page})
	r.counted(t, r.do(plainAdd()), 1, 1)
}
