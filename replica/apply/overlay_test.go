package apply

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

// Real collisions cannot be found with a random seed, so a key is changed after it has been hashed.
func TestOverlayTellsCollidingKeysApart(t *testing.T) {
	var v overlay
	v.add(pending{key: []byte("a")})
	_, hit := v.find([]byte("a"))
	require.True(t, hit)
	v.writes[0].key = []byte("b")
	_, hit = v.find([]byte("a"))
	require.False(t, hit)

	v.add(pending{key: []byte("a"), gone: true})
	p, hit := v.find([]byte("a"))
	require.True(t, hit)
	require.True(t, p.gone)
}

func TestKeptBytesSurviveGrowthAndAppends(t *testing.T) {
	var v overlay
	var kept [][]byte
	for i := range 300 {
		kept = append(kept, v.keep(func(b []byte) []byte { return fmt.Append(b, i) }))
	}
	for i, b := range kept {
		require.Equal(t, fmt.Sprint(i, "!"), string(append(b, '!')))
	}
}

// A server has an Applier for each of thousands of shards.
func TestLargeRunLeavesLittleMemoryBehind(t *testing.T) {
	r, large := newReplica(t), strings.Repeat("v", 2*maxIdleRecord)
	r.do(mutate("h", set("read", large, 0), set("removed", large, 0), set("replaced", large, 0)))
	many := slices.Repeat([]kv.Mutation{set(large[:100], "", 0)}, maxIdleWrites)
	r.followed(now, mutate("h", many...), txnOf(get("read"), drop("removed"), set("replaced", large, 0)))

	require.LessOrEqual(t, cap(r.Applier.run.writes), maxIdleWrites)
	require.LessOrEqual(t, cap(r.Applier.run.arena), maxIdleArena)
	require.LessOrEqual(t, max(cap(r.buf), cap(r.changes.buf), r.changes.page.Bytes(), cap(r.changes.feed.Bytes())), maxIdleRecord)
}

// The leader hands outcomes to other goroutines, while entries and buffers are reused.
func TestOutcomesOwnTheirBytes(t *testing.T) {
	withIdentity := func(h *history) kv.Write {
		u := h.ofOrdered().(*kv.Update)
		u.Steps[0].Identity = fmt.Append(nil, h.index)
		return u
	}
	for _, write := range []func(*history) kv.Write{(*history).ofRecords, (*history).ofBins, withIdentity} {
		h, r := &history{Rand: rand.New(rand.NewPCG(2, 6)), ms: stampAt(now)}, newReplica(t)
		for range 100 {
			e := h.next(r, write)
			outs := r.run(e)
			want := texts(outs)
			for _, b := range [][]byte{e, r.buf, r.Applier.run.arena} {
				clear(b[:cap(b)])
			}
			require.Equal(t, want, texts(outs))
		}
	}
}

// An idle shard would otherwise keep its last log entries alive.
func TestOverlayLetsGoOfEntriesWhenItsRunEnds(t *testing.T) {
	r := newReplica(t)
	r.do(put("h", "s", "v", 0))
	require.Zero(t, r.Applier.run.writes[:1][0])
}
