package apply

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/skip"
)

// arrayIndexes returns the steps that make so many indexes on the array of withIDs.
func arrayIndexes(t testing.TB, n int) (steps []kv.Write) {
	for i := range n {
		paths, err := expr.ParsePaths("ids[*]", fmt.Sprint("f", i))
		require.NoError(t, err)
		x, err := fieldindex.New(paths, nil)
		require.NoError(t, err)
		steps = append(steps, fieldStep(kv.IndexAdd, x), fieldStep(kv.IndexBuild, x))
	}
	return steps
}

func withIDs(n int) string { return `{"ids":[` + strings.Join(times(n, strconv.Itoa), ",") + "]}" }

func documentName(i int) string { return fmt.Sprintf("%04d", i) }

func documents(n, ids int) []kv.Mutation {
	value := withIDs(ids)
	return times(n, func(i int) kv.Mutation { return set(documentName(i), value, 0) })
}

// Under longKey, the 16 entries of a record take a little more than 512 KB, and cost a test little time.
var longKey = strings.Repeat("k", 32<<10)

const longKeysPerWrite, longKeysPerEntry = 79, 8

// loggedReplica keeps its log for the corpus.
type loggedReplica struct {
	*replica
	log [][]byte
}

func indexedReplica(t *testing.T, indexes int) *loggedReplica {
	r := &loggedReplica{replica: newReplica(t)}
	t.Cleanup(r.discard)
	if indexes > 0 {
		r.write(arrayIndexes(t, indexes)...)
	}
	return r
}

func (r *loggedReplica) write(writes ...kv.Write) []kv.Outcome {
	r.log = append(r.log, quietly(writes...))
	return r.run(r.log[len(r.log)-1])
}

func latestEntry(k command.Kind, body []byte) []byte {
	h := command.Header{Kind: k, StampMS: stampAt(now), Level: release.Latest}
	return append(command.AppendHeader(nil, h), body...)
}

func (r *loggedReplica) step(k command.Kind, body []byte) {
	r.log = append(r.log, latestEntry(k, body))
	r.run(r.log[len(r.log)-1])
}

func (r *replica) indexEntries() (n int) {
	all := engine.IterOptions{Lower: engine.IndexPrefix, Upper: engine.IndexesEnd}
	eachRow(r.t, r.engine, all, func(_, _ []byte) { n++ })
	return n
}

// atomicWrites returns each kind of write that stores n documents at once.
func atomicWrites(n int) []kv.Write {
	puts, hashKey := documents(n, 1), []byte(longKey)
	var fields []string
	for _, m := range puts {
		fields = append(fields, string(m.SortKey), string(m.Value))
	}
	renewals := repeated(n-1, kv.Mutation{Kind: kv.KindExpire, SortKey: puts[0].SortKey, Expire: now + 5})
	return []kv.Write{
		mutate(longKey, puts...),
		&kv.Txn{HashKey: hashKey, Then: puts},
		&kv.Txn{HashKey: hashKey, Then: slices.Concat(puts[:1], renewals)},
		&kv.Txn{HashKey: hashKey, Then: slices.Concat(puts, []kv.Mutation{{Kind: kv.KindAdd, SortKey: []byte("n")}})},
		edit(longKey, object.SetFields, 0, 0, fields...),
		keyStepOf(kv.KeyCommit, doing(longKey, puts...)),
		keyStepOf(kv.KeyLock, doing(longKey, puts...)),
	}
}

func refusedWrites(t *testing.T) *loggedReplica {
	r := indexedReplica(t, 16)
	for i, w := range atomicWrites(longKeysPerWrite + 1) {
		out := r.write(w)[0]
		if _, isStep := w.(*kv.KeyStep); isStep {
			v, err := kv.DecodeVerdict(out.Results)
			require.NoError(t, err)
			require.Equal(t, object.TooMuch, v.Fault)
		} else {
			require.ErrorIs(t, out.Refusal, kv.ErrTooLarge, "write %d", i)
			require.ErrorContains(t, out.Refusal, "40 MB of index entries")
		}
		require.Zero(t, r.indexEntries())
		require.Empty(t, r.txns.Locks)
		r.requireAbsent(longKey, documentName(0))
	}
	return r
}

func turnedBackWrites(t *testing.T) *loggedReplica {
	r := indexedReplica(t, 16)
	writes := times(20, func(i int) kv.Write { return put(longKey, documentName(i), withIDs(1), 0) })
	for i, out := range r.write(writes...) {
		require.Equal(t, i >= longKeysPerEntry, out.Waits)
	}
	writeAt := func(i int) kv.Write { return writes[i] }
	require.True(t, MayTurnBack(r.State().Indexes, longKeysPerEntry+1, writeAt))
	require.False(t, MayTurnBack(r.State().Indexes, 1, writeAt))
	return r
}

// Ten documents of 400 ids under two indexes take three steps.
const stepIDs, entriesPerStep = 400, 4 * 2 * 400

func dividedDeletes(t *testing.T) *loggedReplica {
	r := indexedReplica(t, 2)
	for i, writes := range [][]kv.Write{
		{lazyRanges(1)}, editOf("h", deleteOp), commitOf(partOf("h", deleteOp)),
		lockAndRoll(doing("h", removeRange("", ""))),
	} {
		r.write(mutate("h", documents(10, stepIDs)...))
		left := r.indexEntries()
		r.write(writes...)
		require.Equal(t, left, r.indexEntries(), "delete %d leaves its entries to a pass", i)
		for r.State().Deferred != nil {
			r.step(command.KindRewrite, command.Rewrite{Prefix: enc("h", "")}.AppendTo(nil))
			left = max(left-entriesPerStep, 0)
			require.Equal(t, left, r.indexEntries())
		}
		require.Zero(t, left)
	}
	r.write(mutate("h", documents(2, stepIDs)...), lazyRanges(1))
	require.Zero(t, r.indexEntries(), "a small delete needs no pass")
	r.write(mutate("h", documents(10, stepIDs)...), editOf("h", expireOp)[0])
	require.NotNil(t, r.State().Deferred)
	return r
}

func dividedSweep(t *testing.T) *loggedReplica {
	r := indexedReplica(t, 2)
	version := r.write(mutate("h", documents(10, stepIDs)...))[0].Version
	s := command.Sweep{Next: command.Pass{Done: true}, Changes: times(10, func(i int) command.Change {
		return command.Change{Key: enc("h", documentName(i)), Index: version, WriteTimeMS: stampAt(now)}
	})}
	for _, want := range []command.Pass{{From: s.Changes[4].Key}, {From: s.Changes[8].Key}, s.Next} {
		r.step(command.KindSweep, s.AppendTo(nil))
		pass, err := LoadPass(r.engine)
		require.NoError(t, err)
		require.True(t, want.Equal(pass))
		s.Expect = pass
	}
	require.Zero(t, r.indexEntries())
	return r
}

func dividedRoll(t *testing.T) *loggedReplica {
	r := indexedReplica(t, 16)
	r.write(keyStepOf(kv.KeyLock, doing(longKey, documents(9, 1)...), doing("z", documents(1, 1)...)))
	roll := keyStepOf(kv.KeyRollForward, doing(longKey), doing("z"))
	require.True(t, r.write(roll)[0].Postponed)
	require.Len(t, r.txns.Locks, 1)
	require.False(t, r.write(roll)[0].Postponed)
	require.Equal(t, 10*16, r.indexEntries())
	return r
}

func dividedDuplicates(t *testing.T) *loggedReplica {
	r := indexedReplica(t, 16)
	page := &kv.Duplicate{Table: 9, Slots: key.AllSlots, Track: kv.Track{On: true}}
	for i, m := range documents(12, 1) {
		c := feed.Change{Kind: feed.Put, Key: enc(longKey, string(m.SortKey)), Value: m.Value, TimeMS: stampAt(now - 1)}
		page.Page = c.AppendTo(page.Page, uint64(1+i/5))
	}
	out := r.write(page)[0]
	require.Equal(t, kv.Incomplete, out.Status)
	require.EqualValues(t, 10, out.Sum, "the changes of one version stay together")
	require.Equal(t, kv.OK, r.write(page)[0].Status)

	copied := kv.Copied{From: []byte{0, 0}, To: key.StoredEnd, BeganMS: stampAt(now)}
	out = r.write(&kv.Duplicate{Table: 9, Slots: key.AllSlots, Copied: copied})[0]
	require.Equal(t, enc(longKey, documentName(longKeysPerEntry)), out.Next)
	return r
}

// build returns the number of steps that an index takes although each is asked to go to the end.
func (r *loggedReplica) build(add *kv.Index) (steps int) {
	r.write(add)
	for step := *add; !r.State().Indexes.All[0].Ready; steps++ {
		step.Do, step.From = kv.IndexBuild, r.State().Indexes.All[0].Next
		r.write(&step)
	}
	return steps
}

func dividedBuild(t *testing.T) *loggedReplica {
	r := indexedReplica(t, 0)
	r.write(mutate("h", documents(15, 1000)...))
	require.Equal(t, 2, r.build(arrayIndexes(t, 1)[0].(*kv.Index)))
	require.Equal(t, 15_000, r.indexEntries())
	return r
}

// listOfZeros writes such a list into the bin "n".
func listOfZeros(slot byte, n int) kv.Write {
	const array32 = 0xdd
	op := binary.BigEndian.AppendUint32([]byte{bins.OpWrite, bins.ParticleList, 0, 1, 'n', array32}, uint32(n))
	w := countIn(slot, "")
	w.Ops = slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(len(op)+n)), op, make([]byte, n))
	return w
}

func listsOfBins(t *testing.T) *loggedReplica {
	r := indexedReplica(t, 0)
	r.write(listOfZeros(0, 11_000), listOfZeros(1, 1))
	elements := bins.Index{Bin: "n", Type: bins.ParticleInteger, Of: bins.Elements}
	require.Equal(t, 2, r.build(indexStep(kv.IndexAdd, elements)))
	require.Equal(t, bins.TooBig, r.write(listOfZeros(2, 700_000))[0].Operated.Code)
	require.Equal(t, 2, r.indexEntries())
	return r
}

// indexBudgetCases are tests, and give their logs to the corpus.
var indexBudgetCases = []struct {
	name string
	run  func(*testing.T) *loggedReplica
}{
	{"atomic writes", refusedWrites}, {"writes of one entry", turnedBackWrites}, {"deletes", dividedDeletes},
	{"sweep", dividedSweep}, {"roll", dividedRoll}, {"duplicates", dividedDuplicates}, {"build", dividedBuild},
	{"bins", listsOfBins},
}

func TestIndexEntriesCountInEveryBudget(t *testing.T) {
	skip.IfShort(t)
	for _, c := range indexBudgetCases {
		t.Run(c.name, func(t *testing.T) { c.run(t) })
	}
}

func indexBudgetLogs(t *testing.T) (logs [][][]byte) {
	for _, c := range indexBudgetCases {
		logs = append(logs, c.run(t).log)
	}
	return logs
}

func TestLargestWriteCanBeRepeatedAndDeletedAtOnce(t *testing.T) {
	skip.IfShort(t)
	r, largeRuns := indexedReplica(t, 16), 0
	r.OnLargeRun(func() { largeRuns++ })
	largest := mutate(longKey, documents(longKeysPerWrite, 1)...)
	require.NoError(t, r.write(largest)[0].Refusal)
	require.NoError(t, r.write(largest)[0].Refusal)
	r.write(put(longKey, documentName(longKeysPerWrite), withIDs(1), 0))
	require.Equal(t, 2, largeRuns)

	deletes := times(longKeysPerWrite+1, func(i int) kv.Mutation { return drop(documentName(i)) })
	ranges := &kv.Txn{HashKey: []byte(longKey), Lazy: true}
	ranges.Then = repeated(kv.MaxRanges, removeRange("x", "y"), removeRange("", ""))
	require.ErrorIs(t, r.write(ranges)[0].Refusal, kv.ErrTooLarge)
	require.ErrorIs(t, r.write(mutate(longKey, deletes...))[0].Refusal, kv.ErrTooLarge)
	require.NoError(t, r.write(mutate(longKey, deletes[1:]...))[0].Refusal)
	require.Equal(t, 16, r.indexEntries())
}

func TestRetryOfARefusedWriteIsRefusedAlike(t *testing.T) {
	r := indexedReplica(t, 16)
	for _, retry := range []bool{false, true} {
		terms := &kv.Terms{ID: kv.WriteID{Sender: 1, Sequence: 1, SentMS: stampAt(now), LifeSec: 60, Retry: retry}}
		out := r.run(command.AppendWrite(quietly(), atomicWrites(longKeysPerWrite + 1)[0], terms))[0]
		require.ErrorIs(t, out.Refusal, kv.ErrTooLarge)
		require.Equal(t, retry, out.Repeated)
	}
}

func TestEarlierLevelsCountNoIndexEntries(t *testing.T) {
	skip.IfShort(t)
	r := indexedReplica(t, 16)
	h := command.Header{Level: release.CountedEntries.Level() - 1, StampMS: stampAt(now)}
	r.run(entry(h, mutate("h", documents(3, stepIDs)...), lazyRanges(1)))
	r.run(entry(h, atomicWrites(longKeysPerWrite + 1)[0], put("last", "", withIDs(1), 0)))
	require.Equal(t, 16*(longKeysPerWrite+2), r.indexEntries())
}

func TestBoundHoldsForTheCostliestValues(t *testing.T) {
	text := func(first string) string { return `"` + first + strings.Repeat(`\u0000`, expr.KeyCut) + `"` }
	array := func(first string) string {
		return "[" + strings.Join(times(1000, func(i int) string { return fmt.Sprintf(`"%s%053d"`, first, i) }), ",") + "]"
	}
	for path, field := range map[string]func(string) string{"a": text, "a[*]": array} {
		r := indexedReplica(t, 0)
		r.write(fieldStep(kv.IndexAdd, fieldIndex(t, "", path)))
		value := func(first string) rowValue { return rowValue{[]byte(`{"a":` + field(first) + "}"), true} }
		cost := (&op{Applier: r.Applier}).fieldCost(enc("h", ""), value("x"), value("y"))
		bound := boundOf(r.State().Indexes).ofRecord(len("h"))
		require.LessOrEqual(t, cost.bytes, bound)
		require.Greater(t, cost.bytes, bound*9/10)
	}
}

func TestRepeatedHashKeysMakeARunLarge(t *testing.T) {
	r, largeRuns := indexedReplica(t, 0), 0
	r.OnLargeRun(func() { largeRuns++ })
	records := documents(largeRunBytes/len(longKey)+1, 1)
	r.write(mutate("short", records...))
	require.Zero(t, largeRuns)
	r.write(mutate(longKey, records...))
	r.write(&kv.Txn{HashKey: []byte(longKey), Then: records})
	require.Equal(t, 2, largeRuns)
}

func TestManyLargeValuesMakeARunLarge(t *testing.T) {
	r, largeRuns := indexedReplica(t, 0), 0
	r.OnLargeRun(func() { largeRuns++ })
	records, value := documents(12, 1), make([]byte, 1<<20)
	for i := range records {
		records[i].Value = value
	}
	r.write(mutate("h", records[:6]...))
	require.Zero(t, largeRuns)
	r.write(mutate("h", records...))
	require.Equal(t, 1, largeRuns)
}
