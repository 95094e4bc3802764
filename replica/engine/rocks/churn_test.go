package rocks

import (
	"bytes"
	"context"
	"errors"
	goflag "flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/lsm"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

var churnSteps = goflag.Int("rocks.churn", 600, "steps of TestNoOldValueShowsThroughMerges")

// churn changes a database at random while its workers merge, and keeps what it must hold.
type churn struct {
	t     *testing.T
	s     *store
	rnd   *rand.Rand
	want  map[string][]byte // stored values
	clock uint32
	index uint64
}

const churnKeys = 5000

// Arion chooses the inputs and levels of merges itself. A wrong choice would put an old version above a
// new one, or drop a delete too early. Tables are tiny here, so that all levels fill, and merges are
// slowed, so that they overlap each other, flushes, ingestions, orders and restarts.
func TestNoOldValueShowsThroughMerges(t *testing.T) {
	skip.IfShort(t)
	cfg := tiny()
	cfg.TableBytes, cfg.CompactionBytesPerSec = 8<<10, 4<<20
	cfg.DirectAfter = 1
	c := &churn{t: t, s: open(t, newOpener(t, cfg), t.TempDir()), rnd: seed.Rand(t), want: map[string][]byte{}, clock: 1}
	together, levels := 0, map[int]bool{}
	for step := range *churnSteps {
		switch dice := c.rnd.IntN(1000); {
		case dice < 900:
			c.write()
		case dice < 950:
			c.clock++
			c.s.SetClock(c.clock)
		case dice < 975:
			c.getSome()
		case dice < 990:
			c.ingest()
		case dice < 995:
			c.order()
		default:
			require.NoError(t, c.s.Close())
			c.s = open(t, c.s.opener, c.s.dir)
			c.s.SetClock(c.clock)
		}
		c.getFromMemory()
		if c.s.compactor.running.Load() == 2 {
			together++
		}
		if step%40 == 0 {
			c.scanAll()
			for _, table := range c.s.listTables(nil, 0) {
				levels[table.Level] = true
			}
		}
	}
	settle(t, c.s)
	c.scanAll()
	t.Logf("two jobs ran at %d steps; levels %v", together, slices.Sorted(maps.Keys(levels)))
	for _, reason := range lsm.Reasons {
		t.Logf("%s: %d bytes", reason, c.s.opener.compacted[reason].Load())
	}
	require.Positive(t, compacted(c.s.opener))
}

func (c *churn) key() []byte { return spreadKey(c.rnd.IntN(churnKeys)) }

func (c *churn) put(b *engine.Batch, k []byte) {
	c.index++
	h := record.Header{Index: c.index}
	if c.rnd.IntN(5) == 0 {
		h.Expire = c.clock + c.rnd.Uint32N(10)
	}
	stored := record.Append(nil, h, fmt.Appendf(nil, "%x%x%x%x", c.rnd.Uint64(), c.rnd.Uint64(), c.rnd.Uint64(), c.rnd.Uint64()))
	b.Put(k, stored)
	c.want[string(k)] = stored
}

func (c *churn) write() {
	var b engine.Batch
	for range 1 + c.rnd.IntN(30) {
		switch k, dice := c.key(), c.rnd.IntN(400); {
		case dice == 0:
			to := []byte{k[0] + 1, byte(c.rnd.Uint32())}
			b.DeleteRange(k, to)
			maps.DeleteFunc(c.want, func(key string, _ []byte) bool { return string(k) <= key && key < string(to) })
		case dice < 50:
			b.Delete(k)
			delete(c.want, string(k))
		default:
			c.put(&b, k)
		}
	}
	b.Put(engine.InternalPrefix, nil) // as each batch of a shard has its bookkeeping
	require.NoError(c.t, c.s.Apply(&b))
	if c.rnd.IntN(2) == 0 {
		require.NoError(c.t, c.s.Flush())
	}
}

// ingest takes in few keys or many, so that RocksDB finds various levels for the table.
func (c *churn) ingest() {
	keys := map[string]bool{}
	for range 1 << c.rnd.IntN(8) {
		keys[string(c.key())] = true
	}
	var b engine.Batch
	for _, k := range slices.Sorted(maps.Keys(keys)) {
		c.put(&b, []byte(k))
	}
	path := filepath.Join(c.t.TempDir(), "load.sst")
	require.NoError(c.t, engine.WriteTable(c.s, path, &b))
	require.NoError(c.t, c.s.Ingest([]string{path}))
}

// order begins a compaction of a range, and may give it up.
func (c *churn) order() {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Duration(c.rnd.IntN(50))*time.Millisecond)
	defer cancel()
	if err := c.s.Compact(ctx, engine.CompactOptions{From: c.key()}); ctx.Err() == nil {
		require.NoError(c.t, err)
	}
}

// check accepts the latest value, or none if that has expired.
func (c *churn) check(k, got []byte, found bool) {
	want, there := c.want[string(k)]
	if found && (!there || !bytes.Equal(got, want)) || !found && there && !engine.FilterDrop(k, want, c.clock) {
		require.FailNow(c.t, "wrong value", "key %x is %x (%v), want %x (%v)", k, got, found, want, there)
	}
}

func (c *churn) getSome() {
	for range 300 {
		k := c.key()
		got, found, err := c.s.Get(k, nil)
		require.NoError(c.t, err)
		c.check(k, got, found)
	}
}

// getFromMemory reads directly, by a view that may be older than the latest merges.
func (c *churn) getFromMemory() {
	if c.rnd.IntN(2) == 0 {
		c.s.direct.renew()
	}
	var keys [][]byte
	for range 30 {
		k := c.key()
		keys = append(keys, k)
		if got, found, err := c.s.GetFromMemory(k, nil); !errors.Is(err, engine.ErrNotInMemory) {
			require.NoError(c.t, err)
			c.check(k, got, found)
		}
	}
	var p engine.Page
	if err := c.s.MultiGetFromMemory(keys, &p); !errors.Is(err, engine.ErrNotInMemory) {
		require.NoError(c.t, err)
		for i, k := range keys {
			c.check(k, p.Value(i), p.Found(i))
		}
	}
}

func (c *churn) scanAll() {
	it, err := c.s.NewIter(engine.IterOptions{Upper: engine.InternalPrefix, Reverse: c.rnd.IntN(2) == 0})
	require.NoError(c.t, err)
	defer it.Close()
	seen := map[string]bool{}
	require.NoError(c.t, each(it, func(k, value []byte) error {
		seen[string(k)] = true
		c.check(k, value, true)
		return nil
	}))
	for k := range c.want {
		if !seen[k] {
			c.check([]byte(k), nil, false)
		}
	}
}
