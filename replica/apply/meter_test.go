package apply

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/skip"
)

// Each shard here holds data that would take at least storedBytes to change at once. No command names more than a few
// of those bytes, so none may stage more than dividedBytes. That is far below the ceiling, which keeps the test cheap.
const storedBytes, dividedBytes = 16 << 20, maxMade + 2<<20

// An extreme is a shard with costly data, and the commands that are tried on it. Each is a short log.
type extreme struct {
	name     string
	fill     []kv.Write
	commands [][][]byte
}

func eachAlone(writes ...kv.Write) [][][]byte {
	return times(len(writes), func(i int) [][]byte { return [][]byte{quietly(writes[i])} })
}

func extremeRecords(t *testing.T, name, hashKey, value string, records, indexes int) extreme {
	stored := func(i int) []byte { return enc(hashKey, documentName(i)) }
	sweep := func(expire uint32) []byte {
		return command.Sweep{Changes: times(records, func(i int) command.Change {
			return command.Change{Key: stored(i), Index: 1, WriteTimeMS: stampAt(now), Expire: expire}
		})[:min(records, mb/len(hashKey))]}.AppendTo(nil)
	}
	expire, rewrite := editOf(hashKey, expireOp)[0], command.Rewrite{Prefix: enc(hashKey, "")}.AppendTo(nil)
	all, index := removeRange("", ""), arrayIndexes(t, indexes+1)
	puts := times(records, func(i int) kv.Mutation { return set(documentName(i), value, now+5) })
	x := extreme{name: name, fill: append(slices.Clone(index[2:]), mutate(hashKey, puts...))}
	keys := times(min(records, mb/len(hashKey), kv.MaxBatchRecords), stored)
	x.commands = append(eachAlone(
		batchOf("exists($value)", "", keys...), batchOf("exists($value)", "n = 1", keys...),
		&kv.Edit{HashKey: []byte(hashKey), Ops: deleteOp, Whole: true},
		&kv.Edit{HashKey: []byte(hashKey), Ops: expireOp, Whole: true},
		&kv.Put{Key: stored(0)}, &kv.Remove{Key: stored(0)}, &kv.Add{Key: stored(0)}, mutate(hashKey, drop(documentName(0))),
		&kv.Txn{HashKey: []byte(hashKey), Lazy: true, Then: []kv.Mutation{all}}, editOf(hashKey, deleteOp)[0], expire,
		commitOf(partOf(hashKey, deleteOp))[0], wipeName(documentName(0)), emptyCopy(),
	),
		[][]byte{quietly(lockAndRoll(doing(hashKey, all))...)},
		[][]byte{quietly(index[:2]...)},
		[][]byte{quietly(expire), latestEntry(command.KindRewrite, rewrite)},
	)
	for _, e := range [][]byte{
		latestEntry(command.KindSweep, sweep(0)), latestEntry(command.KindSweep, sweep(now+9)),
		latestEntry(command.KindExpire, command.Expire{Records: 1000}.AppendTo(nil)),
		latestEntry(command.KindForget, command.Forget{Version: 1}.AppendTo(nil)),
		latestEntry(command.KindForgetRules, command.ForgetRules{Delivered: 1}.AppendTo(nil)),
		latestEntry(command.KindGroup, command.Group{Name: "g"}.AppendTo(nil)),
		latestEntry(command.KindLoad, command.Load{Plan: command.LoadPlan{ID: 1}}.AppendTo(nil)),
		latestEntry(command.KindNoop, nil), latestEntry(command.KindCompare, nil), latestEntry(command.KindClockBack, nil),
		sentEntry(now, 1, "cursor"), split(1<<15, 1),
	} {
		x.commands = append(x.commands, [][]byte{e})
	}
	return x
}

func extremes(t *testing.T) []extreme {
	longKeys := storedBytes / len(longKey)
	ordered := extreme{name: "ordered", fill: []kv.Write{steps(ownedRecords(longKey, 16, longKeys/16)...)}}
	for _, removal := range orderedRemovals(longKey, 16) {
		separately := times(len(removal), func(i int) kv.Write { return steps(removal[i]) })
		ordered.commands = append(ordered.commands, [][]byte{quietly(steps(removal...))}, [][]byte{quietly(separately...)})
	}
	elements := bins.Index{Bin: "n", Type: bins.ParticleInteger, Of: bins.Elements}
	removal := &kv.Operate{Key: countIn(0, "").Key, Mode: kv.RemoveRecord}
	step := func(do kv.TxnAction) kv.Write {
		return &kv.TxnStep{Do: do, Key: removal.Key, ID: 1, Seconds: now + 10, Write: *removal}
	}
	lists := extreme{name: "bins", fill: []kv.Write{listOfZeros(0, storedBytes/100), indexStep(kv.IndexAdd, elements)}}
	lists.commands = append(eachAlone(indexStep(kv.IndexBuild, elements), removal, &kv.Drop{Slots: key.AllSlots}),
		[][]byte{quietly(step(kv.TxnWrite), step(kv.TxnRollForward))})
	return []extreme{
		ordered, lists,
		extremeRecords(t, "long keys", longKey, "1", longKeys, 0),
		extremeRecords(t, "large values", "h", megabyte, storedBytes/mb, 0),
		extremeRecords(t, "index entries", longKey, withIDs(1), longKeys/8, 8),
	}
}

// try applies a log without storing it, and checks the cost of each entry. It notes the kinds that it has tried.
func (r *replica) try(log [][]byte, follow bool, tried map[string]bool) {
	r.restart()
	var b engine.Batch
	for _, encoded := range log {
		e, err := command.Decode(encoded)
		require.NoError(r.t, err)
		e.Level, e.Allowance = release.Latest, maxMade
		e.Follow = follow
		if e.Kind == command.KindExpire {
			e.Details = command.Expiries
		}
		kind := e.Kind.String()
		tried[kind] = true
		for c := e.Writes(); c.Next(); {
			w, err := new(kv.Decoder).Decode(c.Write)
			require.NoError(r.t, err)
			kind = reflect.TypeOf(w).Elem().Name()
			tried[kind] = true
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		storage, began := &rowCounter{Storage: r.engine}, time.Now()
		_, err = r.Apply(storage, e, r.State().AppliedIndex+1, &b, nil)
		require.NoError(r.t, err, kind)
		runtime.ReadMemStats(&after)
		staged, allocated := stagedBytes(&b)-r.current.meter.before, int(after.TotalAlloc-before.TotalAlloc)
		cost := fmt.Sprintf("%s, feed %v: %d rows read, %d KB staged, %d KB allocated, %v",
			kind, follow, storage.rows, staged>>10, allocated>>10, time.Since(began))
		r.t.Log(cost)
		require.LessOrEqual(r.t, staged, dividedBytes*r.current.copies(), cost)
		const withGarbage = 16
		require.LessOrEqual(r.t, allocated, withGarbage*dividedBytes*r.current.copies(), cost)
	}
}

// A new kind of entry or write fails this test until it is tried here.
func TestNoCommandGrowsWithTheStoredData(t *testing.T) {
	skip.IfShort(t)
	tried := map[string]bool{command.KindRestamp.String(): true} // the exception; see checkCeiling
	for _, x := range extremes(t) {
		t.Run(x.name, func(t *testing.T) {
			r := indexedReplica(t, 0)
			r.write(x.fill...)
			for _, log := range x.commands {
				r.try(log, false, tried)
				r.try(log, true, tried)
			}
		})
	}
	for k := command.KindWrites; !strings.HasPrefix(k.String(), "kind("); k++ {
		require.Contains(t, tried, k.String())
	}
	for method := range reflect.TypeFor[kv.Handler]().Methods() {
		require.Contains(t, tried, method.Name)
	}
}

func TestMeterNoticesAnEntryAboveTheCeiling(t *testing.T) {
	const ceiling = command.MinAllowance * 3 / 2
	o := op{batch: new(engine.Batch), level: release.Latest}
	o.meter.before = stagedBytes(o.batch) - ceiling
	require.NoError(t, o.checkCeiling(command.KindWrites))
	o.batch.Delete([]byte("k"))
	require.ErrorContains(t, o.checkCeiling(command.KindWrites), "exceeding its limit")
}
