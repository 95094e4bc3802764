package apply

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

var megabyte = strings.Repeat("v", 1<<20)

func txnOf(steps ...kv.Mutation) kv.Write { return &kv.Txn{HashKey: []byte("h"), Then: steps} }

func TestEntryMakesBoundedMemory(t *testing.T) {
	for name, w := range map[string]kv.Write{
		"shown":     mutateIf("h", when(kv.IfAbsent, "s", "", true), drop("other")),
		"got":       txnOf(kv.Mutation{Kind: kv.KindGet, SortKey: []byte("s")}),
		"rewritten": txnOf(kv.Mutation{Kind: kv.KindExpire, SortKey: []byte("s")}),
	} {
		r := newReplica(t)
		r.do(put("h", "s", megabyte, 0))
		outs := r.at(now, append(slices.Repeat([]kv.Write{w}, 20), put("h", "last", "v", 0))...)
		require.InDelta(t, maxMade>>20, slices.IndexFunc(outs, func(o kv.Outcome) bool { return o.Postponed }), 1, name)
		r.requireStored("h", "last", "v", 0)
		require.False(t, r.do(w).Postponed, "each entry begins anew")
	}
}

func TestTxnThatReadsTooMuchChangesNothing(t *testing.T) {
	r := newReplica(t)
	r.do(put("h", "stored", megabyte, 0))
	for _, k := range []string{"stored", "new"} {
		gets := slices.Repeat([]kv.Mutation{{Kind: kv.KindGet, SortKey: []byte(k)}}, maxTxnRead>>20+1)
		require.Equal(t, kv.Invalid, r.do(txnOf(slices.Insert(gets, 0, set("new", megabyte, 0))...)).Status, k)
		r.requireAbsent("h", "new")
		require.Len(t, r.do(txnOf(gets[1:5]...)).Got, 4)
	}
}

func TestTxnThatRemovesTooMuchChangesNothing(t *testing.T) {
	all := []kv.Mutation{{Kind: kv.KindRemoveRange}}
	for sortKey, ranges := range map[string]int{megabyte: maxTxnRemoved >> 20, "short": 2000} {
		r := newReplica(t)
		r.do(put("h", sortKey, "v", 0))
		outs := r.at(now, txnOf(slices.Repeat(all, ranges)...), txnOf(all...))
		require.Equal(t, kv.Invalid, outs[0].Status)
		require.True(t, outs[1].Postponed, "the entry has done enough")
		r.requireStored("h", sortKey, "v", 0)
		require.Equal(t, kv.OK, r.do(txnOf(all...)).Status)
		r.requireAbsent("h", sortKey)
	}
}

// Touching a record rewrites an entry for each element of an indexed list.
func TestIndexEntriesCountAsMemory(t *testing.T) {
	const elements, touch = 10_000, "\x00\x00\x00\x04\x0b\x00\x00\x00"
	list := append(binary.BigEndian.AppendUint16([]byte("\x02\x14\x00\x01l\xdc"), elements), make([]byte, elements)...)
	r := newReplica(t)
	r.at(now, &kv.Operate{Key: []byte(account), Ops: append(binary.BigEndian.AppendUint32(nil, uint32(len(list))), list...)},
		&kv.Index{Slots: key.AllSlots, Do: kv.IndexAdd, Def: bins.Index{Bin: "l", Type: bins.ParticleInteger, Of: bins.Elements}})
	e, err := command.Decode(entry(command.Header{}, slices.Repeat([]kv.Write{&kv.Operate{Key: []byte(account), Ops: []byte(touch)}}, 30)...))
	require.NoError(t, err)
	var b engine.Batch
	outs, err := r.Apply(r.engine, e, 2, &b, nil)
	require.NoError(t, err)
	require.Less(t, b.Size(), 2*maxMade)
	require.True(t, outs[len(outs)-1].Postponed)
}

func TestResultsOfOperationsCountAsMemory(t *testing.T) {
	out := kv.Outcome{Operated: &kv.Operated{Results: []bins.Result{{Value: make([]byte, 1000)}, {}}}}
	require.Equal(t, 1000+2*overhead, returned(&out))
}

func TestNewExpiriesCountAsReadsOfATxn(t *testing.T) {
	r := newReplica(t)
	o := op{Applier: r.Applier, storage: r.engine}
	for n, want := range map[int]bool{maxTxnRead >> 20: true, maxTxnRead>>20 + 1: false} {
		expiries := slices.Repeat([]kv.Mutation{{Kind: kv.KindExpire, SortKey: []byte("s")}}, n)
		fits, err := o.readsFit([]byte("h"), slices.Insert(expiries, 0, set("s", megabyte, 0)))
		require.NoError(t, err)
		require.Equal(t, want, fits, n)
	}
}

func TestTxnWithoutARangeWalksNothing(t *testing.T) {
	r := newReplica(t)
	r.do(put("h", "s", "v", 0))
	require.Zero(t, r.rowsReadBy(txnOf(get("a"), drop("b"), set("c", "z", 0))))
}
