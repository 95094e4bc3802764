package apply

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

const half = key.SlotCount / 2

var lower, upper = key.Slots{To: half}, key.Slots{From: half, To: key.SlotCount}

func split(at uint32, attempt int32) []byte {
	return other(command.KindSplit, now, command.Split{At: at, Attempt: attempt}.AppendTo(nil))
}

// hashKeyIn returns a hash key in one of the slots.
func hashKeyIn(s key.Slots) string {
	for i := 0; ; i++ {
		k := fmt.Sprintf("k%d", i)
		if s.Has(key.SlotOf(key.Hash([]byte(k), nil))) {
			return k
		}
	}
}

// TestSplitRefusesForeign: from the split entry on every kind of write leaves the
// other half alone, also if it was logged before anybody could know.
func TestSplitRefusesForeign(t *testing.T) {
	own, gone := hashKeyIn(lower), hashKeyIn(upper)
	writes := func(h string) []kv.Write {
		return []kv.Write{
			put(h, "s", "1", 0), incr(h, "s", 1, 0), mutate(h, set("a", "1", 0)), mutate(h, drop("a")), remove(h, "s"),
			mutateIf(h, when(kv.IfAny, "", "", false), set("", "v", 0)),
		}
	}
	r := newReplica(t)
	r.at(now, put(gone, "before", "1", 0), put(own, "before", "1", 0))
	for _, out := range r.at(now, append(writes(own), writes(gone)...)...) {
		require.False(t, out.Foreign, "not split yet")
	}
	require.Equal(t, []kv.Outcome{{Version: 3}}, r.run(split(half, 1)))
	require.Equal(t, lower, r.State().Slots)
	for _, out := range r.at(now, writes(own)...) {
		require.False(t, out.Foreign)
		require.Equal(t, kv.OK, out.Status)
	}
	before := r.dump()
	for i, out := range r.at(now, writes(gone)...) {
		require.Equal(t, kv.Outcome{Foreign: true}, out, "write %d", i)
	}
	require.Len(t, r.dump(), len(before))
	r.requireStored(gone, "before", "1", 0)
}

// TestSplitWithinARun: what a run does depends on the order of entries alone.
func TestSplitWithinARun(t *testing.T) {
	gone := hashKeyIn(upper)
	one, two := newReplica(t), newReplica(t)
	entries := [][]byte{
		entry(command.Header{StampMS: stampAt(now)}, incr(gone, "n", 1, 0)),
		split(half, 1),
		entry(command.Header{StampMS: stampAt(now)}, incr(gone, "n", 1, 0)),
	}
	one.run(entries...)
	for _, e := range entries {
		two.run(e)
	}
	require.Equal(t, one.dump(), two.dump())
	one.requireStored(gone, "n", "1", 0)
}

func TestSplitOnce(t *testing.T) {
	r := newReplica(t)
	r.run(split(half, 1))
	want := r.State()
	for _, again := range [][]byte{split(half, 1), split(half+1, 1), split(key.SlotCount-1, 9)} {
		r.run(again)
		want.AppliedIndex++
		require.Equal(t, want, r.State())
	}
	r.run(split(half, 3))
	require.EqualValues(t, 3, r.State().SplitAttempt)
	r.run(split(half, 2))
	require.EqualValues(t, 3, r.State().SplitAttempt)
	r.run(split(half/2, 1))
	require.Equal(t, key.Slots{To: half / 2}, r.State().Slots)
	require.EqualValues(t, 1, r.State().SplitAttempt)
	r.run(split(half, 4)) // long over
	require.Equal(t, key.Slots{To: half / 2}, r.State().Slots)
	st, err := Load(r.engine, key.AllSlots)
	require.NoError(t, err)
	require.Equal(t, r.State(), st)
}

func TestChildState(t *testing.T) {
	st := State{AppliedIndex: 77, ClockMS: 5, SplitAttempt: 2, Slots: lower}.Child(upper)
	require.Equal(t, State{ClockMS: 5, Slots: upper, Base: 77, Cut: 77}, st)
	var b engine.Batch
	st.AppendTo(&b)
	r := newReplica(t)
	require.NoError(t, r.engine.Apply(&b))
	got, err := Load(r.engine, key.AllSlots)
	require.NoError(t, err)
	require.Equal(t, st, got)
}

// TestSplitWithoutHashKey: then each sort key has a slot, and one foreign one is
// enough to refuse the op.
func TestSplitWithoutHashKey(t *testing.T) {
	r := newReplica(t)
	r.run(split(half, 1))
	own, gone := hashKeyIn(lower), hashKeyIn(upper)
	require.Equal(t, kv.OK, r.do(mutate("", set(own, "v", 0))).Status)
	require.True(t, r.do(mutate("", set(own, "w", 0), set(gone, "w", 0))).Foreign)
	r.requireStored("", own, "v", 0)
	require.True(t, r.do(mutateIf("", when(kv.IfAny, own, "", false), set(gone, "v", 0))).Foreign)
	require.True(t, r.do(mutateIf("", when(kv.IfAny, gone, "", false), set(own, "v", 0))).Foreign)
	require.True(t, r.do(put("", gone, "v", 0)).Foreign)
}

func TestSplitRefusesTheWritesOfEveryModel(t *testing.T) {
	r := newReplica(t)
	r.run(split(half, 1))
	for _, slots := range []key.Slots{lower, {From: half - 1, To: half + 1}, upper} {
		last := uint16(slots.To - 1)
		for _, w := range []kv.Write{
			&kv.Txn{HashKey: []byte(hashKeyIn(map[bool]key.Slots{true: lower, false: upper}[slots == lower]))},
			&kv.Update{Partition: last, Steps: []kv.Step{plainStep(kv.ActPut, "a")}},
			countIn(byte(last>>8), "few"),
			&kv.Wipe{Slots: slots, WipeRule: kv.WipeRule{What: kv.WipeAll}},
			&kv.Drop{Slots: slots},
			&kv.Index{Slots: slots, Do: kv.IndexAdd, Def: indexOfN},
			&kv.Duplicate{Table: 9, Slots: slots},
		} {
			require.Equal(t, slots != lower, r.do(w).Foreign, "%T in %v", w, slots)
		}
	}
}

func TestSplitNeverLeavesAShardEmpty(t *testing.T) {
	st := State{Slots: key.Slots{From: 10, To: 20}, SplitAttempt: 1}
	for at, want := range map[uint32]bool{9: false, 10: false, 11: true, 19: true, 20: false, 21: false} {
		require.Equal(t, want, st.News(command.Split{At: at, Attempt: 1}), at)
	}
}

// Without a condition there is no record of the empty sort key whose slot would count.
func TestUnconditionalMutateWithoutHashKeyInTheUpperHalf(t *testing.T) {
	r, sortKey := newReplica(t), hashKeyIn(upper)
	r.Applier = New(r.Identity, State{Slots: upper})
	r.do(mutate("", set(sortKey, "v", 0)))
	r.requireStored("", sortKey, "v", 0)
}
