package apply

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

func TestKnownEvictsTheLeastRecentlyUsed(t *testing.T) {
	rnd, k := rand.New(rand.NewPCG(2, 5)), knowledge{shared: NewKnown(bucketBytes)}
	var recent []string // the newest last
	live := map[string]bool{}
	for range 1000 {
		name, gone, expire := fmt.Sprint(rnd.IntN(2*bucketFacts)), rnd.IntN(3) == 0, []uint32{0, now, now + 1}[rnd.IntN(3)]
		old, hit := k.swap([]byte(name), gone, expire)
		if require.Equal(t, slices.Contains(recent, name), hit); hit {
			require.Equal(t, live[name], old.live(now))
		}
		live[name] = !gone && expire != now
		recent = append(slices.DeleteFunc(recent, func(other string) bool { return other == name }), name)
		recent = recent[max(0, len(recent)-bucketFacts):]
	}
}

func TestShardsShareMemoryButNoFacts(t *testing.T) {
	shared := NewKnown(bucketBytes)
	one, other := &knowledge{shared: shared}, &knowledge{shared: shared}
	knew := func(k *knowledge) bool {
		_, hit := k.swap([]byte("same key"), false, 0)
		return hit
	}
	require.False(t, knew(one))
	require.False(t, knew(other))
	one.forget()
	require.False(t, knew(one))
	require.True(t, knew(other))
}

func TestKnownStaysWithinItsBytes(t *testing.T) {
	require.Equal(t, bucketBytes, binary.Size(bucket{}))
	for _, size := range []int{0, bucketBytes, 3*bucketBytes - 1, (maxParts + 1) * bucketBytes, 1 << 20} {
		r, k := newReplica(t), NewKnown(int64(size))
		r.Remember(k)
		r.do(incr("h", "s", 1, 0))
		require.Empty(t, k.parts, "no table is followed yet")
		r.followed(now, incr("h", "s", 1, 0))
		require.LessOrEqual(t, len(k.parts)*len(k.parts[0].buckets)*bucketBytes, max(size, bucketBytes))
	}
}

func TestKnownRecordsAreWrittenWithoutARead(t *testing.T) {
	r := newReplica(t)
	r.Remember(NewKnown(1 << 10))
	r.followed(now, put("h", "a", "1", 0), remove("h", "b"))
	healthy := r.engine
	r.engine = failing{healthy}
	r.followed(now, remove("h", "a"), put("h", "b", "2", 0))
	r.engine = healthy
	require.Equal(t, []string{"2 h/a= was |", "1 h/b=2 |"}, r.changesOf(2))
}

func TestFactsMatchByAllOfTheirHash(t *testing.T) {
	f := fact{high: 1, low: 4 | factUsed}
	require.True(t, f.same(fact{high: 1, low: f.low | factGone, expire: 5}))
	require.False(t, f.same(fact{high: 2, low: f.low}))
	require.False(t, f.same(fact{high: 1, low: 8 | factUsed}))
	require.False(t, fact{low: factUsed}.same(fact{}), "an empty place matches no key")
}

// A replica that has restarted reads the truth, so a stale fact would make the feeds differ.
func TestFactsEndWhereRecordsChangeUnnoticed(t *testing.T) {
	followed := func(k command.Kind) []byte {
		return command.AppendHeader(nil, command.Header{Kind: k, StampMS: stampAt(now - 1), Follow: true})
	}
	for name, entryOf := range map[string]func(State) []byte{
		"the feed is off":       func(State) []byte { return other(command.KindNoop, now, nil) },
		"the clock is set back": func(State) []byte { return followed(command.KindClockBack) },
		"files are ingested":    func(st State) []byte { return command.Load{Plan: st.PlanLoad(1)}.AppendTo(followed(command.KindLoad)) },
	} {
		r := newReplica(t)
		r.Remember(NewKnown(1 << 10))
		r.followed(now, put("h", "s", "1", 0))
		r.run(entryOf(r.State()))
		var b engine.Batch
		b.Delete(enc("h", "s"))
		require.NoError(t, r.engine.Apply(&b))
		require.False(t, r.relayed(put("h", "s", "2", 0))[0].Existed, name)
	}
}

// getCounter counts the keys that are looked up.
type getCounter struct {
	engine.Engine
	keys int
}

func (e *getCounter) Get(k, dst []byte) ([]byte, bool, error) {
	e.keys++
	return e.Engine.Get(k, dst)
}

func (e *getCounter) MultiGet(keys [][]byte, p *engine.Page) error {
	e.keys += len(keys)
	return e.Engine.MultiGet(keys, p)
}

// Neither the feed, nor locks, indexes and limits that are not in use, cost a second lookup.
func TestWriteLooksItsRecordUpOnce(t *testing.T) {
	for _, w := range []kv.Write{put("h", "s", "v", 0), incr("h", "s", 1, 0), txnOf(get("s")), plainAdd(), foreignPut("v", stampAt(now), 9, 1)} {
		r := newReplica(t)
		counter := &getCounter{Engine: r.engine}
		r.engine = counter
		r.Remember(NewKnown(1 << 10))
		r.followed(now, w)
		require.Equal(t, 1, counter.keys, "%T", w)
	}
}
