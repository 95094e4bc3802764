package apply

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

func edit(hashKey string, code object.Code, flags object.Flags, number int64, args ...string) *kv.Edit {
	var list [][]byte
	for _, a := range args {
		list = append(list, []byte(a))
	}
	return &kv.Edit{HashKey: []byte(hashKey), Ops: object.AppendOp(nil, code, flags, number, list...), MaxValue: 16 << 20}
}

// editAt applies an Edit so many milliseconds after now, and returns its first result.
func (r *replica) editAt(ms uint64, w *kv.Edit) object.Result {
	results := object.Results(r.run(entry(command.Header{StampMS: stampAt(now) + ms}, w))[0].Results)
	return results.Next()
}

func TestALockIsHeldToItsLastMillisecond(t *testing.T) {
	r, take := newReplica(t), edit("lock", object.SetString, object.IfAbsent|object.Timed, 100, "v")
	require.EqualValues(t, 1, r.editAt(950, take).Int)
	r.requireStored("lock", "", "v", now+2)
	require.EqualValues(t, 0, r.editAt(1050, take).Int)
	require.EqualValues(t, 1, r.editAt(1051, take).Int)
}

func TestFieldsInheritTheExpiryOfTheirKeyWhileItLives(t *testing.T) {
	r := newReplica(t)
	r.editAt(0, edit("h", object.SetFields, 0, 0, "a", "1"))
	require.Zero(t, r.State().KeysExpireMS)
	r.editAt(0, edit("h", object.Expire, object.Timed, 10_000))

	state, err := Load(r.engine, key.AllSlots)
	require.NoError(t, err)
	r.Applier = New(r.Identity, state) // as after a restart
	r.at(now+1, put("h", "b", "2", 0), put("h", "early", "3", now+5), put("h", "late", "4", now+50), put("h", "", "5", 0), put("other", "b", "6", 0))
	r.requireStored("h", "b", "2", now+11)
	r.requireStored("h", "early", "3", now+5)
	r.requireStored("h", "late", "4", now+11)
	r.requireStored("h", "", "5", 0)
	r.requireStored("other", "b", "6", 0)

	r.run(entry(command.Header{StampMS: stampAt(now) + 10_001}, put("h", "c", "7", 0)))
	r.requireStored("h", "c", "7", 0)
}

func TestAWriteOfManyFieldsLooksForTheirExpiryOnce(t *testing.T) {
	r := newReplica(t)
	r.editAt(0, edit("h", object.SetFields, 0, 0, "a", "1"))
	r.editAt(0, edit("h", object.Expire, object.Timed, 10_000))
	var many []kv.Mutation
	for i := range 100 {
		many = append(many, set(fmt.Sprint("f", i), "v", 0))
	}
	require.Equal(t, r.rowsReadBy(mutate("h", many[0])), r.rowsReadBy(mutate("h", many...)))

	r.do(mutate("h", set("b", "2", 0), set("c", "3", 0)))
	r.requireStored("h", "c", "3", now+11)
	r.do(mutate("h", set("b", "4", 0), drop("a"), drop("b"), drop("c"), set("d", "5", 0)))
	r.requireStored("h", "d", "5", 0)
}

func TestAnEditThatIsTooLargeChangesNothing(t *testing.T) {
	skip.IfShort(t)
	r, large := newReplica(t), strings.Repeat("x", 13<<20)
	for i := range 5 {
		r.do(put("h", fmt.Sprint(i), large, 0))
	}
	require.Equal(t, object.TooMuch, r.editAt(0, edit("h", object.Expire, object.Timed, 10_000)).Fault)
	require.Equal(t, object.TooMuch, r.editAt(0, edit("h", object.TakeFields, object.Remove, 0, "0", "1")).Fault)
	r.requireStored("h", "0", large, 0)
	require.EqualValues(t, 1, r.editAt(0, edit("h", object.Delete, 0, 0)).Int)
}

func randomEdit(rnd *rand.Rand) kv.Write {
	k, name := fmt.Sprint(rnd.IntN(2)), fmt.Sprint(rnd.IntN(3))
	flags, ms := object.Flags(rnd.Uint32()&rnd.Uint32())&^(object.IfEqual|object.IfNotEqual|object.Absolute), rnd.Int64N(3000)
	return []kv.Write{
		edit(k, object.SetString, flags, ms, "1"), edit(k, object.TakeString, flags, ms), edit(k, object.Overwrite, 0, -1, "2"),
		edit(k, object.AddInteger, flags, 1, name), edit(k, object.Delete, 0, 0), edit(k, object.Expire, object.Timed, ms),
		edit(k, object.SetFields, flags, ms, name, "3"), edit(k, object.TakeFields, flags, ms, name), edit(k, object.ExpireFields, flags, ms, name),
		edit(k, object.AllFields, 0, 0), edit(k, object.Fingerprint, 0, 0), put(k, name, "4", 0), incr(k, name, 1, 0), remove(k, name),
	}[rnd.IntN(14)]
}

// One replica applies all entries as one run. The other ends a run after each, drops what has expired
// and forgets which slots have fields.
func TestEditsDoNotDependOnRunsOrCompactions(t *testing.T) {
	rnd, stamp := rand.New(rand.NewPCG(1, 2)), stampAt(now)
	whole, single := newReplica(t), newReplica(t)
	var entries [][]byte
	var want []kv.Outcome
	for range 1500 {
		stamp += rnd.Uint64N(200)
		entries = append(entries, entry(command.Header{StampMS: stamp, Follow: true}, randomEdit(rnd), randomEdit(rnd)))
		want = append(want, single.run(entries[len(entries)-1])...)
		single.dropExpired()
		single.fields = fieldSlots{}
	}
	require.Equal(t, want, whole.run(entries...))
	whole.dropExpired()
	require.Equal(t, single.dump(), whole.dump())
}

func (r *replica) dropExpired() {
	var b engine.Batch
	for _, hashKey := range []string{"0", "1"} {
		for _, sortKey := range []string{"", "0", "1", "2"} {
			stored, _, err := r.engine.Get(enc(hashKey, sortKey), nil)
			require.NoError(r.t, err)
			if record.Droppable(stored, r.State().ClockSec()) {
				b.Delete(enc(hashKey, sortKey))
			}
		}
	}
	require.NoError(r.t, r.engine.Apply(&b))
}

// Whatever is valid must be applied without an error, and give one result for each operation.
func FuzzEdit(f *testing.F) {
	rnd := rand.New(rand.NewPCG(3, 4))
	for range 50 {
		if w, ok := randomEdit(rnd).(*kv.Edit); ok {
			f.Add(w.HashKey, w.Ops)
		}
	}
	f.Add([]byte{}, edit("", object.AddFloat, 0, 0, "", "1e-4000").Ops)
	f.Fuzz(func(t *testing.T, hashKey, ops []byte) {
		w := &kv.Edit{HashKey: hashKey, Ops: ops, MaxValue: 1 << 10}
		if !w.Valid() {
			return
		}
		r := newReplica(t)
		r.at(now, put("0", "", "1", 0), put("1", "0", "2", now+1), put("1", "1", "x", 0))
		for results := object.Results(r.do(w).Results); len(results) > 0; {
			require.NotEqual(t, object.Malformed, results.Next().Fault)
		}
	})
}

func TestADuplicateKeepsTheExpiryOfAKey(t *testing.T) {
	from, to := newReplica(t), newReplica(t)
	from.run(entry(command.Header{StampMS: stampAt(now), Follow: true}, edit("h", object.SetFields, 0, 0, "a", "1")))
	from.run(entry(command.Header{StampMS: stampAt(now), Follow: true}, edit("h", object.Expire, object.Timed, 10_500)))
	batch, _, err := from.engine.Get(ChangesKey(from.State().Version()), nil)
	require.NoError(t, err)
	h, value, _ := from.stored("h", "a")
	for _, page := range [][]byte{feed.AppendBatch(nil, 2, batch), AppendCopied(nil, enc("h", "a"), []byte(value), h)} {
		w := &kv.Duplicate{Table: 9, Slots: key.AllSlots, Page: page}
		to.do(w)
		require.EqualValues(t, 10_000, to.editAt(500, edit("h", object.ExpiryOf, 0, 0)).Int)
		to.do(put("h", "b", "2", 0))
		to.requireStored("h", "b", "2", now+11)
		to = newReplica(t)
	}
}

func TestSettingAStringReplacesFieldsHoweverTheyCame(t *testing.T) {
	set := edit("k", object.SetString, 0, 0, "v")
	sent := (&feed.Change{Kind: feed.Put, Key: enc("k", "f"), Value: []byte("v"), TimeMS: stampAt(now + 1)}).AppendTo(nil, 1)
	for _, field := range []kv.Write{
		put("k", "f", "v", 0), edit("k", object.SetFields, 0, 0, "f", "v"), &kv.Duplicate{Table: 9, Slots: key.AllSlots, Page: sent},
	} {
		known, sameRun, restarted := newReplica(t), newReplica(t), newReplica(t)
		known.at(now, set, remove("k", ""))
		known.do(field)
		known.do(set)
		sameRun.at(now, field, set)
		restarted.do(field)
		restarted.Applier = New(restarted.Identity, restarted.State())
		restarted.do(set)
		for _, r := range []*replica{known, sameRun, restarted} {
			r.do(remove("k", ""))
			require.EqualValues(t, object.Absent, r.editAt(2000, edit("k", object.TypeOf, 0, 0)).Int)
		}
	}
}
