package apply

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// entriesOf are those of an index that lead to live records, as text.
func entriesOf(t *testing.T, e engine.Engine) (out []string) {
	it, err := e.NewIter(engine.IterOptions{Lower: engine.IndexPrefix, Upper: append(append([]byte(nil), engine.IndexPrefix...), 0xff)})
	require.NoError(t, err)
	defer it.Close()
	var page engine.Page
	for {
		require.NoError(t, it.Next(100, 1<<20, &page))
		if page.Len() == 0 {
			return out
		}
		for i := range page.Len() {
			position := page.Key(i)[len(AppendIndexEntry(nil, 0, nil, nil)):]
			value, stored := position[:bins.IndexValueLen], position[bins.IndexValueLen:]
			out = append(out, fmt.Sprintf("%d %s", value[7], stored[key.SlotLen:]))
		}
	}
}

// TestIndex: entries follow the records, whether these were there before the index or not, and go
// with it.
func TestIndex(t *testing.T) {
	w := newReplica(t)
	all := key.AllSlots
	put := func(name string, n byte) {
		value := []byte{0, 0, 0, 0, 0, 0, 0, n}
		ops := append([]byte("\x00\x00\x00\x0d\x02\x01\x00\x01n"), value...) // a write of a number
		w.do(&kv.Operate{Key: []byte("\x00\x10" + name), Set: []byte("few"), Ops: ops})
	}
	def := bins.Index{Set: "few", Bin: "n", Type: bins.ParticleInteger}
	put("old", 1)
	put("older", 2)
	w.do(&kv.Index{Slots: all, Do: kv.IndexAdd, Def: def})
	put("new", 3)
	require.Equal(t, []string{"3 new"}, entriesOf(t, w.engine))
	put("old", 4) // before it is its turn
	w.do(&kv.Index{Slots: all, Do: kv.IndexBuild, Def: def, To: []byte("\x00\x10old\x00")})
	w.do(&kv.Index{Slots: all, Do: kv.IndexBuild, Def: def, To: []byte("\x00\x10old\x00")}) // again, to no effect
	require.Equal(t, []string{"3 new", "4 old"}, entriesOf(t, w.engine))
	require.False(t, w.State().Indexes.Find(def.ID()).Ready)
	w.do(&kv.Index{Slots: all, Do: kv.IndexBuild, Def: def, From: []byte("\x00\x10old\x00")})
	require.True(t, w.State().Indexes.Find(def.ID()).Ready)
	require.Equal(t, []string{"2 older", "3 new", "4 old"}, entriesOf(t, w.engine))
	w.do(&kv.Operate{Key: []byte("\x00\x10new"), Set: []byte("few"), Mode: kv.RemoveRecord})
	put("older", 9)
	require.Equal(t, []string{"4 old", "9 older"}, entriesOf(t, w.engine))

	loaded, err := Load(w.engine, all)
	require.NoError(t, err)
	require.Equal(t, w.State().Indexes, loaded.Indexes)
	w.do(&kv.Index{Slots: all, Do: kv.IndexDrop, Def: def})
	require.Empty(t, entriesOf(t, w.engine))
	require.Nil(t, w.State().Indexes)
}

func indexStep(do kv.IndexStep, def bins.Index) *kv.Index {
	return &kv.Index{Slots: key.AllSlots, Do: do, Def: def}
}

func TestIndexesOfSetsAreIndependent(t *testing.T) {
	r, ofA := newReplica(t), bins.Index{Set: "a", Bin: "n", Type: bins.ParticleInteger}
	entries := func(def bins.Index) (n int) {
		from := AppendIndexEntry(nil, def.ID(), nil, nil)
		r.eachRow(from, key.Successor(from), func([]byte, record.Header, []byte) { n++ })
		return n
	}
	r.at(now, indexStep(kv.IndexAdd, ofA), indexStep(kv.IndexAdd, indexOfN), countIn(0, "a"), countIn(0, "ab"), countIn(0, ""))
	require.Equal(t, []int{1, 3}, []int{entries(ofA), entries(indexOfN)})
	r.do(indexStep(kv.IndexDrop, indexOfN))
	require.Equal(t, []int{1, 0}, []int{entries(ofA), entries(indexOfN)})
	require.Equal(t, kv.Unmet, r.do(indexStep(kv.IndexBuild, indexOfN)).Status, "a late step of the dropped one")
	require.Zero(t, entries(indexOfN))
}

// Replicas purge the other half of a split at different times, so a build must not look at it.
func TestBuildIndexesOnlyTheShardsOwnSlots(t *testing.T) {
	r, middle := newReplica(t), key.Slots{From: 0x4000, To: 0x8000}
	r.at(now, countIn(0x3f, "below"), countIn(0x40, "own"), countIn(0x80, "above"), indexStep(kv.IndexAdd, indexOfN))
	r.Applier = New(r.Identity, r.State().Child(middle))
	r.do(&kv.Index{Slots: middle, Do: kv.IndexBuild, Def: indexOfN})
	require.Equal(t, []string{fmt.Sprintf("1 %-20s", "own")}, entriesOf(t, r.engine))
}

func TestForgetIndexesLeavesItsNeighborsAlone(t *testing.T) {
	r := newReplica(t)
	r.followed(now, indexStep(kv.IndexAdd, indexOfN), plainAdd(), inTxn(1, kv.TxnWrite))
	before, st := len(r.dump()), r.State()
	var b engine.Batch
	ForgetIndexes(&b, &st)
	require.NoError(t, r.engine.Apply(&b))
	r.restart()
	require.Equal(t, st, r.State())
	require.Nil(t, st.Indexes)
	require.Empty(t, entriesOf(t, r.engine))
	require.Len(t, r.dump(), before-2, "the definition and one entry; not the lock, nor the feed")
}

func TestBuildStepReadsOnlyItsOwnRange(t *testing.T) {
	r := newReplica(t)
	r.at(now, countIn(1, "a"), countIn(2, "a"), countIn(3, "a"), indexStep(kv.IndexAdd, indexOfN))
	step := indexStep(kv.IndexBuild, indexOfN)
	step.To = []byte{2, 0}
	r.do(step)
	step.From, step.To = step.To, []byte{3, 0}
	require.Equal(t, 1, r.rowsReadBy(step))
}
