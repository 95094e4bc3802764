package apply

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// batchOf returns a batch for the stored keys. It deletes if there are no actions.
func batchOf(filter, actions string, keys ...[]byte) *kv.Batch {
	b := &kv.Batch{Filter: ifMatch("", filter).Operand, Keys: slices.SortedFunc(slices.Values(keys), bytes.Compare)}
	if actions != "" {
		b.Update, b.MaxValue = patchOf("", actions, 0).Value, 2*mb
	}
	return b
}

func batchHeader() command.Header {
	return command.Header{Level: release.Latest, StampMS: stampAt(now)}
}

func (r *replica) batch(b *kv.Batch) kv.Outcome { return r.run(entry(batchHeader(), b))[0] }

func (r *replica) storeAll(value string, keys ...[]byte) {
	for _, k := range keys {
		r.run(entry(batchHeader(), &kv.Put{Key: k, Value: []byte(value)}))
	}
}

// separateKeys returns stored keys with different hash keys, in ascending order.
func separateKeys(n int) [][]byte {
	keys := times(n, func(i int) []byte { return enc(documentName(i), "") })
	return slices.SortedFunc(slices.Values(keys), bytes.Compare)
}

// stepsOf applies an entry, and describes its changes in the feed, including where each atomic step ends.
func (r *replica) stepsOf(e []byte) (outcomes []kv.Outcome, steps []string) {
	from := r.State().Version()
	outcomes = r.run(e)
	lower, upper := ChangesRange(from+1, r.State().Version()+1)
	eachRow(r.t, r.engine, engine.IterOptions{Lower: lower, Upper: upper, Reverse: true}, func(_, batch []byte) {
		require.NoError(r.t, feed.Read(batch, func(c *feed.Change) error {
			steps = append(steps, fmt.Sprintf("%v %q %q %q %d %v", c.Kind, c.Key, c.Value, c.Old, c.Expire, c.Ends))
			return nil
		}))
	})
	return outcomes, steps
}

func TestABatchHasTheEffectsOfItsGuardedWrites(t *testing.T) {
	rnd := seed.Rand(t)
	pick := func(of ...string) string { return of[rnd.IntN(len(of))] }
	batched, single := indexedReplica(t, 1), indexedReplica(t, 1)
	h := batchHeader()
	h.Follow, h.Details = true, command.OldValues
	seen := map[kv.BatchResult]bool{}
	for round := range 60 {
		var keys [][]byte
		var puts []kv.Write
		density := rnd.Float64() // a batch walks over dense keys, and looks up sparse ones
		for i := range 150 {
			k := enc([]string{"", "h", "g"}[i%3], documentName(i))
			value := pick(`{"n":0}`, `{"n":1,"ids":[1,2]}`, `{"n":"x"}`, `{"n":1,"text":"a longer document"}`, "no JSON")
			if rnd.IntN(2) == 0 {
				puts = append(puts, &kv.Put{Key: k, Value: []byte(value), Expire: uint32(rnd.IntN(3) * now)})
			}
			if i == 0 || rnd.Float64() < density {
				keys = append(keys, k)
			}
		}
		actions := pick("", "n += 1", "append 3 to ids")
		b := batchOf(pick("n >= 1", "exists($value)", `not $hash_key = "h"`), actions, keys...)
		b.LimitValues(30)
		var update *expr.Update
		if actions != "" {
			update, _ = expr.ParseUpdate(actions)
		}
		if rnd.IntN(2) == 0 { // the batch must see earlier writes both in the engine and in its own run
			batched.run(entry(h, puts...))
			single.run(entry(h, puts...))
			puts = nil
		}
		writes := entry(h, puts...)
		for _, k := range b.Keys {
			var terms kv.Terms
			if round%2 == 1 { // about half of the IDs have a receipt from an earlier round
				terms.ID = kv.NamedID(fmt.Sprintf("%v %d", k, rnd.IntN(8)), 1)
				b.IDs = append(b.IDs, terms.ID)
			}
			_, hashKey, sortKey, _ := key.DecodeStored(k)
			matches := kv.Condition{Test: kv.IfMatch, Operand: b.Filter}
			w := query.GuardedWrite(query.Key{HashKey: hashKey, SortKey: sortKey}, update, matches)
			w.LimitValues(30)
			writes = command.AppendWrite(writes, w, &terms)
		}
		got, gotSteps := batched.stepsOf(entry(h, append(puts, b)...))
		want, wantSteps := single.stepsOf(writes)
		require.Len(t, got[len(puts)].Results, len(keys))
		for i, result := range got[len(puts)].Results {
			require.EqualValues(t, kv.BatchResultOf(&want[len(puts)+i]), result)
			seen[kv.BatchResult(result)] = true
		}
		require.Equal(t, wantSteps, gotSteps)
		require.Equal(t, single.indexEntries(), batched.indexEntries())
	}
	require.GreaterOrEqual(t, len(seen), 4, "changes, skips and several faults")
}

func TestABatchEndsAtAnIDThatAnotherRequestHasUsed(t *testing.T) {
	r, keys := newReplica(t), separateKeys(3)
	r.storeAll(`{"n":0}`, keys...)
	first, second := batchOf("n >= 0", "n += 1", keys[1]), batchOf("n >= 0", "n += 5", keys...)
	first.IDs = []kv.WriteID{kv.NamedID("b", 2)}
	second.IDs = []kv.WriteID{kv.NamedID("a", 4), kv.NamedID("b", 4), kv.NamedID("c", 4)}
	r.batch(first)
	require.Equal(t, []byte{0, byte(kv.BatchIDTaken)}, r.batch(second).Results)
	for i, want := range []string{`{"n":5}`, `{"n":1}`, `{"n":0}`} {
		_, hashKey, _, _ := key.DecodeStored(keys[i])
		r.requireStored(string(hashKey), "", want, 0)
	}
}

func TestARetriedBatchGetsItsOutcomeAfterASplit(t *testing.T) {
	r, keys := newReplica(t), separateKeys(300)
	r.storeAll(`{"n":0}`, keys...)
	b := batchOf("n >= 0", "n += 1", keys...)
	attempt := func(id kv.WriteID) kv.Outcome {
		return r.run(command.AppendWrite(entry(batchHeader()), b, &kv.Terms{ID: id}))[0]
	}
	first := attempt(idAt(now, 1, 1, false))
	require.Equal(t, make([]byte, len(keys)), first.Results)
	r.run(split(key.SlotCount/2, 1))
	retry := attempt(idAt(now, 1, 1, true))
	require.True(t, retry.Repeated)
	require.Equal(t, first.Results, retry.Results)
	_, hashKey, _, _ := key.DecodeStored(keys[0])
	r.requireStored(string(hashKey), "", `{"n":1}`, 0)

	own := slices.IndexFunc(keys, func(k []byte) bool { return !r.State().Slots.Owns(k) })
	require.Len(t, attempt(idAt(now, 1, 2, false)).Results, own)
	b.Keys = keys[own:]
	require.True(t, attempt(idAt(now, 1, 3, false)).Foreign)
}

func TestABatchStopsBeforeALockedKey(t *testing.T) {
	r, keys := newReplica(t), separateKeys(4)
	r.storeAll("{}", keys...)
	_, locked, _, _ := key.DecodeStored(keys[2])
	steps := lockAndRoll(doing(string(locked), set("other", "", 0)))
	r.run(entry(batchHeader(), steps[0]))
	require.Equal(t, []byte{0, 0}, r.batch(batchOf("exists($value)", "", keys...)).Results)
	rest := batchOf("exists($value)", "", keys[2:]...)
	require.True(t, r.batch(rest).Waits)
	r.run(entry(batchHeader(), steps[1:]...))
	require.Equal(t, []byte{0, 0}, r.batch(rest).Results)
}

func TestABatchStopsBeforeAKeyThatADeferredRuleHoldsUp(t *testing.T) {
	r, keys := newReplica(t), separateKeys(3)
	h := batchHeader()
	r.limits, h.Follow = tinyLimits, true
	r.storeAll("{}", keys...)
	_, held, _, _ := key.DecodeStored(keys[1])
	r.run(entry(h, filled(string(held), 50)), entry(h, editOf(string(held), expireOp)...))
	require.Equal(t, []byte{0}, r.run(entry(h, batchOf("exists($value)", "", keys...)))[0].Results)
	require.True(t, r.run(entry(h, batchOf("exists($value)", "", keys[1:]...)))[0].Waits)
}

func TestABatchStopsAtEachBudgetOfItsEntry(t *testing.T) {
	skip.IfShort(t)
	large := `{"s":"` + strings.Repeat("v", mb/2) + `"}`
	keys := separateKeys(20)
	for name, c := range map[string]struct {
		value, filter, actions string
		indexes                int
		details                command.Details
		processed              int
	}{
		"tested values":  {large, `$sort_key = "x"`, "", 0, 0, 8},
		"written values": {large, `$sort_key = ""`, "n = 1", 0, 0, 3},
		"old values":     {large, `$sort_key = ""`, "", 0, command.OldValues, 2},
		"index entries":  {withIDs(1000), `$sort_key = ""`, "", 8, 0, 6},
	} {
		r, h := indexedReplica(t, c.indexes), batchHeader()
		r.storeAll(c.value, keys...)
		h.Follow, h.Details = c.details != 0, c.details
		const removed = 6 // only old values are charged for them
		removes := times(removed, func(i int) kv.Write { return &kv.Remove{Key: keys[i]} })
		if c.details == 0 {
			removes = nil
		}
		b := batchOf(c.filter, c.actions, keys[removed:]...)
		out := r.run(entry(h, append(removes, b, b)...))[len(removes):]
		require.Len(t, out[0].Results, c.processed, name)
		require.True(t, out[1].Postponed || out[1].Waits, name)
	}
}

func TestEachKeyOfABatchHasItsOwnLimitOnWork(t *testing.T) {
	r, keys := newReplica(t), separateKeys(2)
	r.storeAll(`{"s":"`+strings.Repeat("v", 2*mb)+`"}`, keys[0])
	r.storeAll(`{"s":"v"}`, keys[1])
	filter := strings.Join(times(40, func(i int) string { return fmt.Sprintf("f%d = 1", i) }), " or ") + " or exists(s)"
	results := r.batch(batchOf(filter, "", keys...)).Results
	require.Len(t, results, 1)
	require.Equal(t, object.TooMuch, kv.BatchResult(results[0]).Fault())
	require.Equal(t, []byte{0}, r.batch(batchOf(filter, "", keys[1])).Results)
}
