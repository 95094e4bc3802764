package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// Whoever may write to the store can make a manifest with the right hash.
func TestForgedManifest(t *testing.T) {
	p := newPlace(t)
	sum := p.file("one").SHA256
	for _, f := range []File{
		{Name: "1.sst"}, {Name: "1.sst", SHA256: "../../" + sum[6:]}, {Name: "../1.sst", SHA256: sum}, {Name: "..", SHA256: sum}, {SHA256: sum},
	} {
		m := Manifest{ID: "b", Tables: []Table{{Shards: []Shard{{Files: []File{f}}}}}}
		require.NoError(t, m.Write(p.ctx, p))
		_, err := Read(p.ctx, p, "b")
		require.ErrorIs(t, err, ErrDamaged, "%+v", f)
	}
}

func TestChangedFileFailsItsLastRead(t *testing.T) {
	p := newPlace(t)
	f := p.file("content")
	for _, content := range []string{"", "conten", "contenT", "content+"} {
		require.NoError(t, p.Put(p.ctx, ObjectOf(f.SHA256, nil), int64(len(content)), strings.NewReader(content)))
		r, err := f.Open(p.ctx, p, nil)
		require.NoError(t, err)
		_, err = io.ReadAll(r)
		require.ErrorIs(t, err, ErrDamaged, content)
		require.NoError(t, r.Close())
	}
}

func TestVerifyNamesAllDamageAndReadsFilesOnce(t *testing.T) {
	p := newPlace(t)
	one, two, shared := p.file("one"), p.file("two"), p.file("shared")
	m := p.backup("b", "p", feed.Position{}, one, shared, shared, two)
	for _, f := range []File{one, two} {
		require.NoError(t, p.Remove(p.ctx, ObjectOf(f.SHA256, nil)))
	}
	read := int64(0)
	require.Regexp(t, "(?s)one.sst.*two.sst", m.Verify(p.ctx, p, nil, func(n int64) { read += n }).Error())
	require.Equal(t, one.Size+two.Size+shared.Size, read)

	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	require.Equal(t, context.Canceled, m.Verify(ctx, p, nil, func(int64) { cancel() }), "an interruption is no verdict")
}

func TestEncryptedNamesDoNotTellTheContent(t *testing.T) {
	sum := strings.Repeat("ab", 32)
	require.NotContains(t, ObjectOf(sum, []byte("key")), sum)
	require.NotEqual(t, ObjectOf(sum, []byte("key")), ObjectOf(sum, []byte("other")))
}

func TestPlaceWithoutBackups(t *testing.T) {
	p := newPlace(t)
	require.NoError(t, p.Put(p.ctx, manifestDir+"README", 0, strings.NewReader("")))
	_, err := Latest(p.ctx, p)
	require.ErrorIs(t, err, store.ErrNotExist)
}

func TestEveryByteOfAManifestIsChecked(t *testing.T) {
	p, objects := inMemory(t)
	m := &Manifest{ID: "b", Modules: map[string]string{"f.lua": "t = {\n}\n"}} // looks like the end of the JSON
	require.NoError(t, m.Write(p.ctx, p))
	got, err := Read(p.ctx, p, "b")
	require.NoError(t, err)
	require.Equal(t, m, got)

	sound := objects[manifestName("b")]
	for i := range len(sound) - 1 { // the last newline may be missing
		flipped := bytes.Clone(sound)
		flipped[i] ^= 1
		for _, objects[manifestName("b")] = range [][]byte{flipped, sound[:i]} {
			_, err := Read(p.ctx, p, "b")
			require.ErrorIs(t, err, ErrDamaged, i)
		}
	}
}

// After a rollback the older release cannot tell which files the manifest needs.
func TestManifestOfANewerReleaseStopsTheCollection(t *testing.T) {
	p, objects := inMemory(t)
	body := []byte("{\n \"Format\": 2\n}")
	objects[manifestName("20261217-030000")] = fmt.Appendf(nil, "%s\n%x\n", body, sha256.Sum256(body))
	p.file("needed")
	err := Collect(p.ctx, p, nil, time.Unix(0, 0))
	require.ErrorContains(t, err, "newer release")
	require.NotErrorIs(t, err, ErrDamaged)
	require.Len(t, objects, 2)
}

// A replica begins with the files of one saved shard. One that merely overlaps would leave it
// without some of its records.
func TestRestoredShardLiesWithinASavedOne(t *testing.T) {
	m := &Manifest{Tables: []Table{
		{Name: "users_old"},
		{Name: "users", Shards: []Shard{{Slots: key.Slots{To: 10}}, {Slots: key.Slots{From: 10, To: 20}}}},
	}}
	require.Nil(t, m.Table("user"))
	saved := m.Table("users")

	for slots, want := range map[key.Slots]*Shard{
		{To: 10}:           &saved.Shards[0],
		{From: 9, To: 10}:  &saved.Shards[0],
		{From: 10, To: 20}: &saved.Shards[1],
		{From: 9, To: 11}:  nil,
		{From: 10, To: 21}: nil,
	} {
		require.Same(t, want, saved.Holding(slots), slots)
	}
}
