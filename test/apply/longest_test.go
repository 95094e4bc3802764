//go:build cgo

// Package apply_test times the costliest log entries on RocksDB. Beside replica/apply, it would add the engine's
// modules to the go.sum of every program that imports test/fakekv.
package apply_test

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/gaps"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/replica/engine/rowcache"
	"github.com/arionkv/arion/replica/eval"
)

// costlyRequests concern n fields, up to about the most that default settings allow. The hash key "old" has that many,
// and "new" has none. Each write is an entry of its own.
var costlyRequests = []struct {
	name   string
	most   int
	writes func(n int) []kv.Write
}{
	{"rename", 100_000, func(n int) []kv.Write {
		return commitOf(partOf("new", copying(n)), partOf("old", bareOp(object.Delete)))
	}},
	{"copy-across-shards", 100_000, func(n int) []kv.Write { return lockAndRoll(partOf("new", copying(n))) }},
	{"puts", eval.MaxEffects, func(n int) []kv.Write { return commitOf(mutating("new", kv.KindPut, n)) }},
	{"increments", eval.MaxEffects, func(n int) []kv.Write { return commitOf(mutating("old", kv.KindAdd, n)) }},
	{"expire", eval.MaxEffects, func(int) []kv.Write {
		step := keyStepOf(kv.KeyCommit, partOf("old", object.AppendOp(nil, object.Expire, object.Timed, 60_000)))
		step.Lazy = true
		return []kv.Write{step}
	}},
	{"hsets", 50_000, func(n int) []kv.Write { return commitOf(partOf("new", settingEach(shuffledNames(0, n)))) }},
	{"hlen", 800_000, func(int) []kv.Write { return commitOf(partOf("old", settingAndCounting())) }},
	{"one-key-hlen", 800_000, func(int) []kv.Write { return editOf("old", settingAndCounting()) }},
	{"one-key-hset", 100_000, func(n int) []kv.Write { return editOf("new", settingAll(shuffledNames(0, n))) }},
	{"one-key-hdel", 100_000, func(n int) []kv.Write { return editOf("old", deleting(shuffledNames(0, n))) }},
	{"one-key-refill", 40_000, func(n int) []kv.Write { return editOf("old", refilling(n)) }},
}

// BenchmarkLongestApply reports for how long the costliest requests hold up a shard on RocksDB: the median time of
// their longest entry, and the part of it that the engine takes to store the batch. Run it with -benchtime 5x.
func BenchmarkLongestApply(b *testing.B) {
	for _, request := range costlyRequests {
		for _, size := range []struct {
			name   string
			fields int
		}{{"some", request.most / 25}, {"most", request.most}} {
			for _, follow := range []bool{false, true} {
				b.Run(fmt.Sprintf("%s/%s=%d/feed=%t", request.name, size.name, size.fields, follow), func(b *testing.B) {
					var whole, stored []float64
					for b.Loop() {
						w, s := longestApply(b, size.fields, follow, request.writes(size.fields))
						whole, stored = append(whole, w.Seconds()), append(stored, s.Seconds())
					}
					slices.Sort(whole)
					slices.Sort(stored)
					b.ReportMetric(0, "ns/op")
					b.ReportMetric(1000*whole[len(whole)/2], "apply-ms")
					b.ReportMetric(1000*stored[len(stored)/2], "engine-ms")
				})
			}
		}
	}
}

// BenchmarkLongestApplyOfDeletes reports the longest step of a range delete and its pass, for documents with an array
// of so many ids. Without indexes, the longest is a delete that just needs no rule. Run it with -benchtime 5x.
func BenchmarkLongestApplyOfDeletes(b *testing.B) {
	for _, c := range []struct{ indexes, ids, records int }{
		{0, 10, 2048}, {0, 100, 2048}, {0, 500, 2048}, {0, 1000, 1024},
		{16, 10, 14}, {16, 10, 600}, {16, 100, 60}, {16, 250, 24}, {16, 500, 12}, {16, 1000, 6},
	} {
		b.Run(fmt.Sprintf("indexes=%d/ids=%d/records=%d", c.indexes, c.ids, c.records), func(b *testing.B) {
			var times []time.Duration
			for b.Loop() {
				times = append(times, longestDelete(b, c.indexes, documents(c.records, c.ids)))
			}
			slices.Sort(times)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(1000*times[len(times)/2].Seconds(), "apply-ms")
		})
	}
}

func longestDelete(b *testing.B, indexes int, puts []kv.Mutation) time.Duration {
	r, closeReplica := replicaOnRocks(b)
	defer closeReplica()
	header := command.Header{Level: release.Latest, StampMS: stampMS}
	r.timed(entry(header, append(arrayIndexes(b, indexes), &kv.Mutate{HashKey: []byte("h"), Mutations: puts})...))
	require.NoError(b, r.engine.Flush())
	runtime.GC()
	removeAll := &kv.Txn{HashKey: []byte("h"), Lazy: true, Then: []kv.Mutation{{Kind: kv.KindRemoveRange}}}
	longest, _ := r.timed(entry(header, removeAll))
	header.Kind = command.KindRewrite
	step := command.Rewrite{Short: true, Prefix: storedKey("h")}.AppendTo(command.AppendHeader(nil, header))
	for r.State().Deferred != nil {
		took, _ := r.timed(step)
		longest = max(longest, took)
	}
	r.requireNoIndexEntries()
	return longest
}

type replica struct {
	*apply.Applier
	t      *testing.B
	engine engine.Engine
}

func replicaOnRocks(b *testing.B) (_ *replica, closeReplica func()) {
	base, err := rocks.NewOpener(rocks.DefaultConfig())
	require.NoError(b, err)
	opener, err := rowcache.NewOpener(base, 16<<20)
	require.NoError(b, err)
	e, err := opener.Open(b.TempDir(), engine.Options{})
	require.NoError(b, err)
	r := &replica{t: b, Applier: apply.New(apply.Identity{}, apply.State{Slots: key.AllSlots}), engine: gaps.Over(e)}
	r.Remember(apply.NewKnown(16 << 20))
	return r, func() {
		require.NoError(b, r.engine.Close())
		require.NoError(b, opener.Close())
	}
}

func longestApply(b *testing.B, fields int, follow bool, writes []kv.Write) (whole, stored time.Duration) {
	r, closeReplica := replicaOnRocks(b)
	defer closeReplica()
	r.fill("old", fields)
	require.NoError(b, r.engine.Flush())
	header := command.Header{StampMS: stampMS, Follow: follow}
	r.timed(entry(header, &kv.Put{Key: storedKey("other")}))
	for _, w := range writes {
		raw := entry(header, w)
		runtime.GC()
		if all, part := r.timed(raw); all > whole {
			whole, stored = all, part
		}
	}
	return whole, stored
}

// timed applies and stores an entry, which must change something.
func (r *replica) timed(raw []byte) (whole, stored time.Duration) {
	began, batch := time.Now(), new(engine.Batch)
	e, err := command.Decode(raw)
	require.NoError(r.t, err)
	_, err = r.Apply(r.engine, e, r.State().AppliedIndex+1, batch, nil)
	require.NoError(r.t, err)
	require.True(r.t, batch.Len() > 0 || r.State().Deferred != nil)
	r.AppendState(batch)
	evaluated := time.Now()
	require.NoError(r.t, r.engine.Apply(batch))
	return time.Since(began), time.Since(evaluated)
}

func (r *replica) fill(hashKey string, fields int) {
	for names := range slices.Chunk(fieldNames(0, fields), 1000) {
		puts := &kv.Mutate{HashKey: []byte(hashKey)}
		for _, name := range names {
			puts.Mutations = append(puts.Mutations, kv.Mutation{Kind: kv.KindPut, SortKey: name, Value: name[1:2]})
		}
		r.timed(entry(command.Header{StampMS: stampMS}, puts))
	}
}

func (r *replica) requireNoIndexEntries() {
	entries, err := r.engine.NewIter(engine.IterOptions{Lower: engine.IndexPrefix, Upper: engine.IndexesEnd})
	require.NoError(r.t, err)
	defer entries.Close()
	var page engine.Page
	require.NoError(r.t, entries.Next(1, 1<<20, &page))
	require.Zero(r.t, page.Len())
}
