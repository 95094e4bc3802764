package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/feed"
)

var errAway = errors.New("the store is away")

// flaky fails one call, after so many others.
type flaky struct {
	store.Store
	mu   sync.Mutex
	left int
}

func (f *flaky) fails() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.left--
	return f.left == -1
}

func (f *flaky) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if f.fails() {
		return nil, errAway
	}
	return f.Store.Get(ctx, name)
}

func (f *flaky) List(ctx context.Context, prefix string) ([]store.Object, error) {
	if f.fails() {
		return nil, errAway
	}
	return f.Store.List(ctx, prefix)
}

func (f *flaky) Remove(ctx context.Context, name string) error {
	if f.fails() {
		return errAway
	}
	return f.Store.Remove(ctx, name)
}

// failEachCall repeats work with a later call failing each time, until it gets through. No failure may be swallowed.
func failEachCall(p *place, work func(store.Store) error) {
	for n := 0; ; n++ {
		s := &flaky{Store: p, left: n}
		err := work(s)
		if s.left >= 0 {
			require.NoError(p, err)
			return
		}
		require.ErrorIs(p, err, errAway, "call %d", n)
		require.False(p, TellsOfDamage(err.Error()), "it may heal")
	}
}

func TestFailingStoreCostsNoNeededFile(t *testing.T) {
	p := newPlace(t)
	p.key = make([]byte, 32) // names are made with it
	var err error
	p.Store, err = store.Options{Dir: p.dir, Key: p.key}.Open("file:.")
	require.NoError(t, err)
	garbage, needed := p.file("garbage"), p.file("needed")
	require.NoError(t, Collect(p.ctx, p, p.key, time.Now())) // lists both
	m := archivedBackup(p)
	p.backup("20261217-030000-a", "p", feed.Position{}, garbage)
	p.backup("20261217-030000-c", "p", feed.Position{}, needed)
	failEachCall(p, func(s store.Store) error { return prune(p.ctx, s, "p", 2, nil, p.key, time.Now().Add(2*garbageAge)) })
	require.True(t, p.has(needed))
	require.False(t, p.has(garbage))
	require.NoError(t, replay(p, m, 99))
}

func TestFailingStoreDoesNotPassForAnEmptyOne(t *testing.T) {
	p := newPlace(t)
	m := archivedBackup(p)
	shard := &m.Tables[0].Shards[0]
	failEachCall(p, func(s store.Store) error { return Claim(p.ctx, s, "cluster") })
	failEachCall(p, func(s store.Store) error { return m.Verify(p.ctx, s, nil, nil) })
	failEachCall(p, func(s store.Store) error { return m.Whole(p.ctx, s, nil) })
	failEachCall(p, func(s store.Store) error {
		return shard.Changes(p.ctx, s, series.Table, shard.At, 99, func(uint64, []byte) error { return nil })
	})
	failEachCall(p, func(s store.Store) error {
		_, err := m.Tables[0].Reach(p.ctx, s)
		return err
	})
}

func TestListOfGarbageRemovesOnlyFiles(t *testing.T) {
	p := newPlace(t)
	p.backup("20261217-030000-b", "p", feed.Position{})
	list := fmt.Sprintf("[%q]", manifestName("20261217-030000-b"))
	require.NoError(t, p.Put(p.ctx, garbageDir+"20200101-000000.json", int64(len(list)), strings.NewReader(list)))
	require.NoError(t, Collect(p.ctx, p, nil, time.Now()))
	_, err := Read(p.ctx, p, "20261217-030000-b")
	require.NoError(t, err)
}

// Under another key all files have other names, so each would look like garbage.
func TestWrongKeyCollectsNothing(t *testing.T) {
	p := newPlace(t)
	with := func(key []byte) store.Store {
		s, err := store.Options{Dir: p.dir, Key: key}.Open("file:.")
		require.NoError(t, err)
		return s
	}
	p.key = bytes.Repeat([]byte{1}, 32)
	p.Store = with(p.key)
	p.backup("20261217-030000-b", "p", feed.Position{}, p.file("needed"))
	for _, key := range [][]byte{nil, make([]byte, 32)} {
		require.Error(t, prune(p.ctx, with(key), "p", 0, nil, key, time.Unix(0, 0)))
		require.Error(t, Collect(p.ctx, with(key), key, time.Unix(0, 0)))
	}
	left, err := p.List(p.ctx, "")
	require.NoError(t, err)
	require.Len(t, left, 2)
}

// prune does what a plan does after a backup.
func prune(ctx context.Context, s store.Store, plan string, keep int, used []string, key []byte, now time.Time) error {
	if err := Retire(ctx, s, key, plan, keep, used, nil); err != nil {
		return err
	}
	return Collect(ctx, s, key, now)
}

func TestForeignObjectsArePassedOver(t *testing.T) {
	for _, name := range []string{
		"garbage/", "garbage/.DS_Store", "garbage/20200101-000000.json.bak", "garbage/old/20200101-000000.json",
		"backups/", "backups/notes.json", "backups/._20200101-000000-p.json", "backups/20200101-000000-p (1).json",
		"backups/old/20200101-000000-p.json", "catalogs/", "catalogs/Thumbs.db", "files/", "files/ab/.DS_Store",
		"changes/notes", "changes/@eaDir/x", "changes/5/@eaDir/x", "changes/5/0-7/.DS_Store", "changes/5/0-7/1-2",
	} {
		p, objects := inMemory(t)
		objects[name] = []byte("text")
		unused := p.file("unused")
		p.backup("20261216-030000-p", "p", feed.Position{}, unused)
		m := archivedBackup(p)
		for _, later := range []time.Duration{0, garbageAge} {
			require.NoError(t, prune(p.ctx, p, "p", 1, nil, nil, time.Unix(1_800_000_000, 0).Add(later)), name)
		}
		require.False(t, p.has(unused), name)
		require.Contains(t, objects, name)
		require.NoError(t, replay(p, m, 99), name)
		_, err := Catalogs(p.ctx, p)
		require.NoError(t, err, name)
	}
}

func TestDamagedListIsNamedAndHoldsUpNoOther(t *testing.T) {
	const name = "garbage/20200101-000000.json"
	p, objects := inMemory(t)
	objects[name] = []byte("text")
	unused := p.file("unused")
	for _, later := range []time.Duration{0, garbageAge} {
		require.ErrorContains(t, Collect(p.ctx, p, nil, time.Unix(1_800_000_000, 0).Add(later)), name)
	}
	require.False(t, p.has(unused))
}

func TestDamagedManifestKeepsAllFiles(t *testing.T) {
	p, objects := inMemory(t)
	file := p.file("perhaps needed")
	require.NoError(t, Collect(p.ctx, p, nil, time.Unix(1_800_000_000, 0)))
	objects[manifestName("20261216-030000-p")] = []byte("text")
	require.ErrorIs(t, Collect(p.ctx, p, nil, time.Unix(1_900_000_000, 0)), ErrDamaged)
	require.True(t, p.has(file))
}

// Hourly backups collect hourly. A file is listed by the first of them only, and goes exactly a day
// after that one.
func TestGarbageIsListedOnce(t *testing.T) {
	p, objects := inMemory(t)
	p.file("garbage")
	first := time.Unix(1_800_000_000, 0)
	for _, later := range []time.Duration{0, time.Hour, garbageAge - time.Second} {
		require.NoError(t, Collect(p.ctx, p, nil, first.Add(later)))
		require.Len(t, objects, 2, "the file and one list after %v", later)
	}

	require.NoError(t, Collect(p.ctx, p, nil, first.Add(garbageAge)))
	require.Empty(t, objects)
}

func TestRenamedManifestKeepsItsFiles(t *testing.T) {
	const id = "20261216-030000-p"
	for _, name := range []string{id + ".keep", "before-migration", "saved/" + id} {
		p, objects := inMemory(t)
		needed, unused := p.file("needed"), p.file("unused")
		p.backup(id, "p", feed.Position{}, needed)
		objects[manifestName(name)] = objects[manifestName(id)]
		delete(objects, manifestName(id))
		for _, later := range []time.Duration{0, garbageAge} {
			require.NoError(t, Collect(p.ctx, p, nil, time.Unix(1_800_000_000, 0).Add(later)))
		}
		require.True(t, p.has(needed), name)
		require.False(t, p.has(unused), name)
	}
}
