package backup

import (
	"bytes"
	"context"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// memory is a store whose objects were all written in the year 1.
type memory map[string][]byte

func (m memory) Put(_ context.Context, name string, _ int64, r io.Reader) (err error) {
	m[name], err = io.ReadAll(r)
	return err
}

func (m memory) Get(_ context.Context, name string) (io.ReadCloser, error) {
	if m[name] == nil {
		return nil, store.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(m[name])), nil
}

func (m memory) Has(_ context.Context, name string) (bool, error) { return m[name] != nil, nil }

func (m memory) List(_ context.Context, prefix string) (all []store.Object, _ error) {
	for _, name := range slices.Sorted(maps.Keys(m)) {
		if strings.HasPrefix(name, prefix) {
			all = append(all, store.Object{Name: name, Size: int64(len(m[name]))})
		}
	}
	return all, nil
}

// removing orders the removals from a memory, which run in parallel.
var removing sync.Mutex

func (m memory) Remove(_ context.Context, name string) error {
	removing.Lock()
	defer removing.Unlock()
	delete(m, name)
	return nil
}

func inMemory(t *testing.T) (*place, memory) {
	m := memory{}
	return &place{T: t, Store: m, ctx: t.Context()}, m
}

// past is the life of a table that is written, split, archived and backed up at random. One thing
// happens in each millisecond, and each key is a slot.
type past struct {
	*place
	shards  []*liveShard
	writes  map[byte][]uint64 // times, by key
	backups []Table
}

type liveShard struct {
	archived
	unsent []byte
}

const pastKeys, pastMS = 8, 40

func randomPast(p *place, r *rand.Rand) *past {
	w := &past{place: p, writes: map[byte][]uint64{}, shards: []*liveShard{{archived: archived{series, Head{Slots: key.Slots{To: pastKeys}}}}}}
	for now := uint64(1); now <= pastMS; now++ {
		s := w.shards[r.IntN(len(w.shards))]
		width := s.Slots.To - s.Slots.From
		switch choice := r.IntN(10); {
		case now%15 == 1:
			w.backUp(now)
		case choice == 0 && width > 1:
			upper := Head{Slots: key.Slots{From: s.Slots.From + width/2, To: s.Slots.To}, From: s.Version, Begin: s.Version, Page: s.Version, Version: s.Version}
			w.shards = append(w.shards, &liveShard{archived: archived{Series{s.Table, int32(len(w.shards)), s.History}, upper}})
			s.Slots.To = upper.Slots.From
		case choice < 4:
			w.archive(s, now)
		default:
			k := byte(s.Slots.From + r.Uint32N(width))
			s.Version += 1 + r.Uint64N(2)
			s.unsent = (&feed.Change{Kind: feed.Remove, Key: []byte{0, k, 'k'}, TimeMS: now}).AppendTo(s.unsent, s.Version)
			w.writes[k] = append(w.writes[k], now)
		}
	}
	for _, s := range w.shards {
		w.archive(s, pastMS+1)
	}
	return w
}

func (w *past) backUp(now uint64) {
	t := Table{Number: series.Table}
	for _, s := range w.shards {
		t.Shards = append(t.Shards, Shard{Number: s.Shard, Slots: s.Slots, UntilMS: now, At: feed.Position{History: s.History, Version: s.Version}})
	}
	w.backups = append(w.backups, t)
}

func (w *past) archive(s *liveShard, now uint64) {
	if s.unsent != nil {
		require.NoError(w, s.Append(w.ctx, w, s.Page, s.Version, s.unsent))
		s.Page, s.unsent = s.Version, nil
	}
	s.UntilMS = now
	require.NoError(w, s.SetHead(w.ctx, w, s.Head))
}

// restore replays onto a backup. Unless that fails, each key must get exactly its writes, in order.
func (w *past) restore(t Table, untilMS uint64) error {
	got := map[byte][]uint64{}
	for _, s := range t.Shards {
		err := s.Changes(w.ctx, w, t.Number, s.At, untilMS, func(_ uint64, batch []byte) error {
			return feed.Read(batch, func(c *feed.Change) error {
				if s.Slots.Owns(c.Key) {
					got[c.Key[1]] = append(got[c.Key[1]], c.TimeMS)
				}
				return nil
			})
		})
		if err != nil {
			return err
		}
	}
	for k, times := range w.writes {
		want := slices.DeleteFunc(slices.Clone(times), func(ms uint64) bool { return ms <= t.Shards[0].UntilMS || ms > untilMS })
		require.True(w, slices.Equal(want, got[k]), "key %d until %d: %v, want %v", k, untilMS, got[k], want)
	}
	return nil
}

func TestRestoresAcrossSplitsAgainstAModel(t *testing.T) {
	for seed := range uint64(12) {
		p, _ := inMemory(t)
		r := rand.New(rand.NewPCG(seed, 0))
		w := randomPast(p, r)
		for i, table := range w.backups {
			left := &Manifest{Tables: w.backups[i:]}
			require.NoError(t, removeChanges(p.ctx, p, []*Manifest{left}, time.Unix(0, 0)))
			require.NoError(t, left.Verify(p.ctx, p, nil, nil), "seed %d", seed)
			require.NoError(t, w.restore(table, r.Uint64N(pastMS)), "seed %d", seed)
			require.NoError(t, w.restore(table, pastMS), "seed %d", seed)
			require.ErrorIs(t, w.restore(table, pastMS+1), ErrNotArchived, "seed %d", seed)
		}
	}
}

// Whichever object is lost, a restore is right or refused, and what the preview offers can be had.
// Verify fails exactly when a restore would.
func TestAnyLostObjectIsNoticed(t *testing.T) { synctest.Test(t, loseEachObject) }

func loseEachObject(t *testing.T) {
	for seed := range uint64(3) {
		p, whole := inMemory(t)
		w := randomPast(p, rand.New(rand.NewPCG(seed, 0)))
		for name := range whole {
			p.Store = maps.Clone(whole)
			require.NoError(t, p.Remove(p.ctx, name))
			require.ErrorIs(t, w.restore(w.backups[0], pastMS), ErrNotArchived, "seed %d without %s", seed, name)
			for _, table := range w.backups {
				if reach, err := table.Reach(p.ctx, p); err == nil {
					require.NoError(t, w.restore(table, uint64(reach.UntilMS)), "seed %d without %s", seed, name)
				}
				m := Manifest{Tables: []Table{table}}
				restores := w.restore(table, pastMS) == nil
				require.Equal(t, restores, m.Verify(p.ctx, p, nil, nil) == nil, "seed %d without %s", seed, name)
			}
		}
	}
}

// Backups of two plans share files at random, and some fail before their manifest is written.
func TestRetentionAgainstAModel(t *testing.T) {
	for seed := range uint64(2) {
		p, objects := inMemory(t)
		r, now := rand.New(rand.NewPCG(seed, 0)), time.Unix(1_800_000_000, 0)
		kept := make([][]*Manifest, 2) // plan i keeps i+1
		for range 30 {
			now = now.Add(time.Duration(1+r.IntN(20)) * time.Hour)
			i, files := r.IntN(2), []File{p.file(strconv.Itoa(r.IntN(12))), p.file(strconv.Itoa(r.IntN(12)))}
			if r.IntN(4) > 0 {
				kept[i] = append(kept[i][max(0, len(kept[i])-i):], p.backup(plan.Stamp(now), strconv.Itoa(i), feed.Position{}, files...))
			}
			require.NoError(t, prune(p.ctx, p, strconv.Itoa(i), i+1, nil, nil, now))
			left, err := readAllManifests(p.ctx, p)
			require.NoError(t, err)
			require.ElementsMatch(t, slices.Concat(kept...), left, "seed %d", seed)
			for _, m := range left {
				require.NoError(t, m.Whole(p.ctx, p, nil), "seed %d", seed)
			}
		}
		ids, err := IDs(p.ctx, p)
		require.NoError(t, err)
		for _, id := range ids {
			require.NoError(t, p.Remove(p.ctx, manifestName(id)))
		}
		require.NoError(t, Collect(p.ctx, p, nil, now.Add(time.Second)))
		require.NoError(t, Collect(p.ctx, p, nil, now.Add(time.Second+garbageAge)))
		require.Empty(t, objects, "seed %d: nothing stays for ever", seed)
	}
}
