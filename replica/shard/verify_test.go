package shard

import (
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

// VerifyFile implements engine.Verifier.
func (r rotten) VerifyFile(path string) error {
	if _, err := os.Stat(path); err != nil || !r.on.Load() {
		return err
	}
	return engine.ErrCorruption
}

func TestDamagedFileIsKeptOutOfABackup(t *testing.T) {
	virtual(t, func(t *testing.T) {
		var rot atomic.Bool
		c := newCluster(t, rotting{&rot}, 1)
		c.openAll(0)
		c.put(0, "k", "v")
		_, p := c.leader(0)
		db, err := p.Copy(t.Context(), 0)
		require.NoError(t, err)
		defer db.Release()
		files, err := os.ReadDir(db.Dir)
		require.NoError(t, err)
		name := filepath.Base(files[0].Name())
		require.NoError(t, db.Verify(name))
		rot.Store(true)
		require.ErrorIs(t, db.Verify(name), engine.ErrCorruption)
		require.Error(t, p.Damage())
	})
}

func TestOnlyTheLastReplicaSendsADamagedSnapshot(t *testing.T) {
	virtual(t, func(t *testing.T) {
		for replicas, want := range map[int]error{1: nil, 3: engine.ErrCorruption} {
			var rot atomic.Bool
			c := newCluster(t, rotting{&rot}, replicas)
			c.openAll(0)
			c.put(0, "k", "v")
			_, p := c.leader(0)
			eventually(t, "the leader knows its group", func() bool { return p.members.known.Load() != nil && (replicas == 1 || p.group.Successor() != 0) })
			pinned, err := p.machine.Checkpoint()
			require.NoError(t, err)
			rot.Store(true)
			require.ErrorIs(t, pinned.Send(io.Discard, nil), want)
			pinned.Release()
			require.Error(t, p.Damage())
		}
	})
}
