package read

import (
	"bytes"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

// fakeClock is moved by tests.
type fakeClock struct{ now time.Time }

func (c *fakeClock) Now() time.Time { return c.now }

func newTable(o ContextOptions) (*ContextTable, *fakeClock) {
	clock := &fakeClock{now: time.Unix(1000, 0)}
	o.Now = clock.Now
	return NewContextTable(o), clock
}

func named(name string) *scan { return &scan{Range: kv.Range{Span: kv.Span{Lower: []byte(name)}}} }

func TestContextIsOneShot(t *testing.T) {
	table, _ := newTable(ContextOptions{})
	p := table.Shard(1)
	id := p.put(named("a"))
	s, ok := p.take(id)
	require.True(t, ok)
	require.Equal(t, "a", string(s.Lower))
	_, ok = p.take(id)
	require.False(t, ok)
	require.Zero(t, table.Stats().Bytes)
}

func TestContextBelongsToItsPartition(t *testing.T) {
	table, _ := newTable(ContextOptions{})
	p, q := table.Shard(1), table.Shard(2)
	id := p.put(named("a"))
	_, ok := q.take(id)
	require.False(t, ok)
	table.Forget(2, id)
	_, ok = p.take(id)
	require.True(t, ok, "another shard's attempt does not use up the id")
	id = p.put(named("b"))
	table.Forget(1, id)
	_, ok = p.take(id)
	require.False(t, ok)
	require.Zero(t, table.Stats().Open)
}

func TestContextIDs(t *testing.T) {
	table, _ := newTable(ContextOptions{PerShard: 1 << 20, Total: 1 << 20})
	p := table.Shard(1)
	seen := map[kv.Resume]bool{}
	high := map[kv.Resume]bool{}
	for range 2000 {
		id := p.put(named("x"))
		require.Positive(t, id>>32, "neither 0 nor negative, and not a bare counter")
		require.False(t, seen[id])
		seen[id], high[id>>32] = true, true
	}
	require.Greater(t, len(high), 1900, "the upper half is random")
}

func TestContextLifeTime(t *testing.T) {
	table, clock := newTable(ContextOptions{TTL: time.Minute})
	p := table.Shard(1)
	old := p.put(named("old"))
	clock.now = clock.now.Add(30 * time.Second)
	young := p.put(named("young"))
	clock.now = clock.now.Add(30 * time.Second)
	_, ok := p.take(old)
	require.False(t, ok)
	require.Equal(t, 1, p.Len())
	require.EqualValues(t, 1, table.Stats().Expired)
	_, ok = p.take(young)
	require.True(t, ok)
}

func TestLongestIdleIsEvicted(t *testing.T) {
	table, _ := newTable(ContextOptions{PerShard: 3, Total: 4})
	p, q := table.Shard(1), table.Shard(2)
	a, b, c := p.put(named("a")), p.put(named("b")), p.put(named("c"))
	s, ok := p.take(a) // a goes on reading
	require.True(t, ok)
	a = p.put(s)

	p.put(named("d")) // the shard is full: b goes
	require.Equal(t, 3, p.Len())
	_, ok = p.take(b)
	require.False(t, ok)

	q.put(named("e"))
	q.put(named("f")) // the process is full: c goes, the longest idle of all
	_, ok = p.take(c)
	require.False(t, ok)
	_, ok = p.take(a)
	require.True(t, ok)
	require.EqualValues(t, 2, table.Stats().Evicted)
}

func TestContextMemoryIsBounded(t *testing.T) {
	table, _ := newTable(ContextOptions{Bytes: 100_000})
	p := table.Shard(1)
	for range 100 {
		p.put(&scan{Range: kv.Range{SortKeys: kv.Filter{Pattern: bytes.Repeat([]byte("x"), 10_000)}}})
		require.LessOrEqual(t, table.Stats().Bytes, 100_000)
	}
	last := p.put(&scan{Range: kv.Range{SortKeys: kv.Filter{Pattern: bytes.Repeat([]byte("x"), 200_000)}}})
	_, ok := p.take(last)
	require.True(t, ok, "the newest stays, even if it is larger than all may be")
}

func TestContextsConcurrently(t *testing.T) {
	table := NewContextTable(ContextOptions{PerShard: 10, Total: 30})
	var wg sync.WaitGroup
	for i := range 4 {
		p := table.Shard(1)
		wg.Go(func() {
			for j := range 500 {
				want := fmt.Sprint(i, j)
				id := p.put(named(want))
				if s, ok := p.take(id); ok && string(s.Lower) != want {
					t.Errorf("got %s for %s", s.Lower, want)
				}
				p.put(named("left behind"))
			}
			for _, open := range table.All() {
				table.Forget(open.TableID, open.ID)
			}
		})
	}
	wg.Wait()
	require.Zero(t, table.Stats().Open)
	require.Zero(t, table.Stats().Bytes)
}

// Evictions tell an operator that limits are too low, so an abandoned scan must not count as one.
func TestExpiredScansAreNeitherOpenNorEvicted(t *testing.T) {
	table, clock := newTable(ContextOptions{TTL: time.Minute, Total: 1})
	shard := table.Shard(1)
	abandon := func() {
		shard.put(named("a"))
		clock.now = clock.now.Add(time.Minute)
	}
	abandon()
	require.Zero(t, shard.Len())
	abandon()
	abandon()
	require.Equal(t, ContextStats{Expired: 3}, table.Stats())
}
