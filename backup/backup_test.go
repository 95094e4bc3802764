package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

type place struct {
	*testing.T
	store.Store
	ctx context.Context
	dir string
	key []byte
}

func newPlace(t *testing.T) *place {
	p := &place{T: t, ctx: t.Context(), dir: t.TempDir()}
	var err error
	p.Store, err = store.Options{Dir: p.dir}.Open("file:.")
	require.NoError(t, err)
	return p
}

// file puts one as a replica server does.
func (p *place) file(content string) File {
	p.Helper()
	sum := sha256.Sum256([]byte(content))
	f := File{Name: content + ".sst", Size: int64(len(content)), SHA256: hex.EncodeToString(sum[:])}
	require.NoError(p, p.Put(p.ctx, ObjectOf(f.SHA256, p.key), f.Size, strings.NewReader(content)))
	return f
}

func (p *place) has(f File) bool {
	p.Helper()
	there, err := p.Has(p.ctx, ObjectOf(f.SHA256, p.key))
	require.NoError(p, err)
	return there
}

func (p *place) backup(id, plan string, at feed.Position, files ...File) *Manifest {
	p.Helper()
	m := &Manifest{ID: id, Plan: plan, Cluster: "test", Tables: []Table{{
		Name: "users", ID: 3, Number: 5, Partitions: 16, Replicas: 3, Envs: map[string]string{"default_ttl": "60"},
		Shards: []Shard{{Slots: key.Slots{To: key.SlotCount}, At: at, Files: files}},
	}}}
	require.NoError(p, m.Whole(p.ctx, p, p.key))
	require.NoError(p, m.Write(p.ctx, p))
	return m
}

func TestManifest(t *testing.T) {
	p := newPlace(t)
	a, b := p.file("one"), p.file("two")
	m := p.backup("20261217-030000-nightly", "nightly", feed.Position{History: 1 << 62, Version: 9}, a, b)
	got, err := Read(t.Context(), p, m.ID)
	require.NoError(t, err)
	require.Equal(t, m, got)
	require.EqualValues(t, 6, got.Summarize().Bytes)
	require.NoError(t, got.Verify(t.Context(), p, nil, func(int64) {}))
	latest, err := Latest(t.Context(), p)
	require.NoError(t, err)
	require.Equal(t, m.ID, latest)

	path := filepath.Join(p.dir, filepath.FromSlash(manifestName(m.ID)))
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, bytes.Replace(text, []byte("users"), []byte("loser"), 1), 0o600))
	_, err = Read(t.Context(), p, m.ID)
	require.ErrorIs(t, err, ErrDamaged)
	require.NoError(t, os.WriteFile(filepath.Join(p.dir, "backups", "other.json"), text, 0o600))
	_, err = Read(t.Context(), p, "other")
	require.ErrorIs(t, err, ErrDamaged, "it is that of another backup")

	require.NoError(t, p.Remove(t.Context(), ObjectOf(b.SHA256, nil)))
	require.ErrorContains(t, m.Whole(t.Context(), p, nil), "two.sst of table users")
	require.ErrorContains(t, m.Verify(t.Context(), p, nil, func(int64) {}), "two.sst")
}

// TestRetire: files go a day after the last backup that needed them, and never earlier.
func TestRetire(t *testing.T) {
	p := newPlace(t)
	now := time.Date(2026, 12, 17, 3, 0, 0, 0, time.UTC)
	old, kept, foreign := p.file("old"), p.file("kept"), p.file("foreign")
	p.backup("20261215-030000-nightly", "nightly", feed.Position{}, old, kept)
	p.backup("20261216-030000-nightly", "nightly", feed.Position{}, kept)
	p.backup("20261216-040000-weekly", "weekly", feed.Position{}, foreign)

	used := []string{"20261215-030000-nightly"} // a table is being restored from it
	retire := func(at time.Time) {
		t.Helper()
		require.NoError(t, prune(t.Context(), p, "nightly", 1, used, nil, at))
	}
	retire(now)
	_, err := Read(t.Context(), p, "20261215-030000-nightly")
	require.NoError(t, err)
	used = nil
	retire(now)
	ids, err := IDs(t.Context(), p)
	require.NoError(t, err)
	require.Equal(t, []string{"20261216-030000-nightly", "20261216-040000-weekly"}, ids)
	require.True(t, p.has(old), "a backup under way may count on it")
	retire(now.Add(23 * time.Hour))
	require.True(t, p.has(old))

	again := p.file("again")
	retire(now.Add(23 * time.Hour))
	p.backup("20261218-020000-other", "other", feed.Position{}, again) // needed once more
	retire(now.Add(25 * time.Hour))
	require.False(t, p.has(old))
	retire(now.Add(72 * time.Hour))
	require.True(t, p.has(again) && p.has(kept) && p.has(foreign))

	require.NoError(t, os.WriteFile(filepath.Join(p.dir, "backups", "20261220-000000-x.json"), []byte("{}"), 0o600))
	require.ErrorIs(t, prune(t.Context(), p, "nightly", 1, nil, nil, now), ErrDamaged,
		"what cannot be read may need any file")
}

// TestOldChanges: archived changes go once no backup can begin before them.
func TestOldChanges(t *testing.T) {
	p := newPlace(t)
	s := Series{Table: 5, History: 7}
	for i := range uint64(4) {
		require.NoError(t, s.Append(t.Context(), p, 10*i, 10*i+10, []byte{1, 0}))
	}
	require.NoError(t, s.SetHead(t.Context(), p, Head{Slots: key.Slots{To: key.SlotCount}, Page: 40, Version: 40, UntilMS: 40}))
	p.backup("20261215-030000-p", "p", feed.Position{History: 7, Version: 15})
	p.backup("20261216-030000-p", "p", feed.Position{History: 7, Version: 35})
	left := func(now time.Time) (names []string) {
		t.Helper()
		require.NoError(t, prune(t.Context(), p, "p", 1, nil, nil, now))
		all, err := p.List(t.Context(), changesDir)
		require.NoError(t, err)
		for _, o := range all {
			names = append(names, filepath.Base(o.Name))
		}
		return names
	}
	require.Len(t, left(time.Now()), 5, "they are too new")
	require.Equal(t, []string{pageName(30, 40), headName}, left(time.Now().Add(garbageAge+time.Hour)))
}

func TestClaim(t *testing.T) {
	p := newPlace(t)
	require.NoError(t, Claim(t.Context(), p, "arion 1"))
	require.NoError(t, Claim(t.Context(), p, "arion 1"))
	require.ErrorContains(t, Claim(t.Context(), p, "arion 2"), fmt.Sprintf("%q", "arion 1"))
}
