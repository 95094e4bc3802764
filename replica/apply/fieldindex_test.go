package apply

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

func fieldIndex(t *testing.T, prefix string, texts ...string) *fieldindex.Index {
	paths, err := expr.ParsePaths(texts...)
	require.NoError(t, err)
	x, err := fieldindex.New(paths, []byte(prefix))
	require.NoError(t, err)
	return x
}

func fieldStep(do kv.IndexStep, x *fieldindex.Index) *kv.Index {
	return &kv.Index{Slots: key.AllSlots, Do: do, Fields: x}
}

// requireMirrored checks that an index has an entry for each row that must last and no other, and returns their number.
func (r *replica) requireMirrored(x *fieldindex.Index) int {
	want, got, prefix := map[string]uint32{}, map[string]uint32{}, AppendFieldEntry(nil, x.ID(), nil)
	eachRow(r.t, r.engine, engine.IterOptions{Upper: engine.InternalPrefix}, func(k, stored []byte) {
		h, value, err := record.Decode(stored)
		require.NoError(r.t, err)
		for position := range fieldindex.Positions(r.State().Indexes.Find(x.ID()).FieldsFor(k), k, value) {
			if r.State().Remembers(h) {
				want[string(AppendFieldEntry(nil, x.ID(), position))] = h.Expire
			}
		}
	})
	eachRow(r.t, r.engine, engine.IterOptions{Lower: prefix, Upper: key.Successor(prefix)}, func(k, stored []byte) {
		if !engine.FilterDrop(k, stored, r.State().PurgeSec()) {
			got[string(k)] = record.ExpireOf(stored)
		}
	})
	require.Equal(r.t, want, got)
	return len(got)
}

// indexedTwins runs a random history, during which the lazy twin builds, drops and rebuilds two indexes.
func indexedTwins(t *testing.T, seed uint64) *lazyTwins {
	w := newLazyTwins(t, rand.New(rand.NewPCG(seed, 72)), release.Latest)
	if w.duplicated = seed%3 == 0; w.duplicated {
		w.both(w.foreign())
	}
	indexes, checked := []*fieldindex.Index{fieldIndex(t, "", "$value"), fieldIndex(t, "f0", "$sort_key", "$value")}, 0
	for i := range 300 {
		if w.next(); i%3 == 0 && !w.duplicated {
			w.ms += 100
			w.transact()
		}
		x := indexes[i%2]
		step := fieldStep(kv.IndexBuild, x)
		switch state := w.lazy.State().Indexes.Find(x.ID()); {
		case state == nil:
			step.Do = kv.IndexAdd
		case !state.Ready:
			if step.From = state.Next; w.rnd.IntN(4) > 0 {
				step.To = w.keys[w.rnd.IntN(len(w.keys))]
			}
		case w.rnd.IntN(30) == 0:
			step.Do = kv.IndexDrop
		default:
			checked += w.lazy.requireMirrored(x)
			continue
		}
		w.onLazy(entry(w.header(command.KindWrites), step))
	}
	require.Greater(t, checked, 300)
	return w
}

func TestFieldIndexesMirrorTheStoredRows(t *testing.T) {
	skip.IfShort(t)
	for seed := range uint64(18) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { indexedTwins(t, seed).finish() })
	}
}

// loadedIndexLog builds an index of documents, and builds it again after a bulk load.
func loadedIndexLog(t *testing.T) (log [][]byte) {
	r, x := newReplica(t), fieldIndex(t, "", "status", "total")
	h := command.Header{Kind: command.KindWrites, StampMS: stampAt(now), Level: release.Latest}
	run := func(e []byte) {
		r.run(e)
		log = append(log, e)
	}
	for i, total := range []string{"3", "-2.50", "1e300", "null", "true", `"\u0000é"`, "[1]", "{}", "0"} {
		run(entry(h, put("h", fmt.Sprint(i), `{"status":"open","total":`+total+"}", 0)))
	}
	run(entry(h, put("h", "text", "no JSON", 0), fieldStep(kv.IndexAdd, x), fieldStep(kv.IndexBuild, x), put("", "short", `{"status":1}`, now+5)))
	require.Equal(t, 10, r.requireMirrored(x))
	known := r.State().Indexes

	var loaded engine.Batch
	loaded.PutHeader(enc("h", "0"), record.Header{}, []byte(`{"status":"loaded"}`))
	require.NoError(t, r.engine.Apply(&loaded))
	run(other(command.KindLoad, now, command.Load{Plan: r.State().PlanLoad(1)}.AppendTo(nil)))
	state, err := StoredIndex(r.engine, known, x.ID())
	require.NoError(t, err)
	require.False(t, state.Ready)
	run(entry(h, fieldStep(kv.IndexBuild, x)))
	require.Equal(t, 10, r.requireMirrored(x))
	return log
}

func TestBulkLoadRebuildsFieldIndexes(t *testing.T) { require.NotEmpty(t, loadedIndexLog(t)) }

// arrayLog builds an index on the elements of arrays, and then changes them with each kind of action.
func arrayLog(t *testing.T) (log [][]byte) {
	r, x := newReplica(t), fieldIndex(t, "", "nocase(tags[*])", "size(name)")
	h := command.Header{Kind: command.KindWrites, StampMS: stampAt(now), Level: release.Latest}
	run := func(entries int, writes ...kv.Write) {
		e := entry(h, writes...)
		r.run(e)
		log = append(log, e)
		require.Equal(t, entries, r.requireMirrored(x))
	}
	update := func(condition, actions string) *kv.Txn {
		txn := &kv.Txn{HashKey: []byte("h"), Then: []kv.Mutation{patchOf("a", actions, mb)}}
		txn.If = []kv.Condition{ifMatch("a", condition)}
		return txn
	}
	run(2, put("h", "a", `{"tags":["Ä","ä",1]}`, 0), fieldStep(kv.IndexAdd, x), fieldStep(kv.IndexBuild, x))
	run(3, update(`exists(tags)`, `add "b" to tags, 1.0 to tags set name = if_not_exists(name, "é")`))
	run(2, update(`tags[*] between 0 and 2 and size(name) = 1`, `remove 1 from tags`))
	run(2, update(`tags[*] = 1`, `tags = []`))
	run(0, update(`ends_with(nocase(name), "É")`, `tags = []`))
	full := `{"tags":[` + strings.Repeat("0,", expr.MaxElements-1) + "1]}"
	run(2, put("h", "a", full, 0))
	run(2, put("h", "a", full, now+50))
	run(1, update(`exists(tags)`, `add 2 to tags`))
	run(2, update(`exists(tags)`, `remove 0 from tags`))
	return log
}

func TestIndexOnElementsFollowsUpdates(t *testing.T) { require.NotEmpty(t, arrayLog(t)) }

func indexLogs(t *testing.T) [][][]byte {
	return [][][]byte{
		loadedIndexLog(t), indexedTwins(t, 0).log, indexedTwins(t, 1).log, indexedTwins(t, 2).log, arrayLog(t),
		unindexedDeleteLog(t),
	}
}

func TestBuildStepEndsEarlyInASpanThatHasFilled(t *testing.T) {
	r, x := newReplica(t), fieldIndex(t, "", "$sort_key")
	for i := range 6 {
		r.at(now, put("h", fmt.Sprint(i), string(make([]byte, 1<<20)), 0))
	}
	step := fieldStep(kv.IndexBuild, x)
	r.at(now, fieldStep(kv.IndexAdd, x))
	r.at(now, step)
	state := r.State().Indexes.Find(x.ID())
	require.False(t, state.Ready)
	require.Equal(t, enc("h", "4"), state.Next)
	step.From = state.Next
	r.at(now, step)
	require.True(t, r.State().Indexes.Find(x.ID()).Ready)
	require.Equal(t, 6, r.requireMirrored(x))
}
