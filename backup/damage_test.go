package backup

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/feed"
)

func TestMarkerOfADamagedFileIsCollectedWithTheFile(t *testing.T) {
	p, objects := inMemory(t)
	f := p.file("content")
	m := p.backup("20261217-030000-p", "p", feed.Position{}, f)
	objects[ObjectOf(f.SHA256, nil)][0] ^= 1
	require.ErrorIs(t, m.Verify(p.ctx, p, nil, func(int64) {}), ErrDamaged)

	now := time.Unix(1_800_000_000, 0)
	collect := func() {
		for range 2 {
			now = now.Add(garbageAge)
			require.NoError(t, Collect(p.ctx, p, nil, now))
		}
	}
	collect()
	require.ErrorContains(t, m.Whole(p.ctx, p, nil), "has failed its checksum")
	require.NoError(t, p.Remove(p.ctx, manifestName(m.ID)))
	collect()
	require.Empty(t, objects)
}

type withoutRemoval struct{ store.Store }

func (withoutRemoval) Remove(context.Context, string) error { return os.ErrPermission }

func TestVerificationFailsWhileAMarkerWouldStopTheRestore(t *testing.T) {
	p, objects := inMemory(t)
	f := p.file("content")
	m := p.backup("20261217-030000-p", "p", feed.Position{}, f)
	verify := func(s store.Store) error { return m.Verify(p.ctx, s, nil, func(int64) {}) }
	require.NoError(t, verify(withoutRemoval{p}))

	object := ObjectOf(f.SHA256, nil)
	objects[object][0] ^= 1
	require.ErrorIs(t, verify(p), ErrDamaged)
	objects[object][0] ^= 1
	require.ErrorContains(t, verify(withoutRemoval{p}), "until you delete "+object+damagedSuffix)
	require.NoError(t, verify(p))
	require.NoError(t, m.Whole(p.ctx, p, nil))
}
