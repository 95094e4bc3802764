package apply

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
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
