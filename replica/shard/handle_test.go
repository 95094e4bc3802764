package shard

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
)

func TestReadersDelayTheEndOfAnEngineOnlySoLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSolo(t)
		old, err := s.Acquire()
		require.NoError(t, err)
		require.NoError(t, s.takeSnapshotOf(s))
		time.Sleep(enginePatience)
		_, _, err = old.Get(recordKey("k"), nil)
		require.NoError(t, err)
		time.Sleep(2 * closingPatience)
		_, _, err = old.Get(recordKey("k"), nil)
		require.ErrorIs(t, err, engine.ErrClosed)
		require.NoDirExists(t, old.dir)

		_, err = s.Acquire()
		require.NoError(t, err)
		begin := time.Now()
		s.kill()
		require.Equal(t, closingPatience, time.Since(begin))
	})
}

// Background work may outlast its replica by a round. An empty result would be taken for a fact:
// that there is no cursor, or that the other cluster's records are to be deleted.
func TestClosedReplicaGivesErrorsAndNoEmptyResults(t *testing.T) {
	s := newSolo(t)
	s.KeepChanges(true)
	s.write(putOf("k", "1"), putOf("k", "2"))
	_, from := s.ChangesBegin()
	s.kill()

	_, err := s.Sent(1)
	require.ErrorIs(t, err, kv.ErrUnknown)
	_, err = s.CopyPart(nil, 1)
	require.ErrorIs(t, err, kv.ErrUnknown)
	_, err = s.ChangesAfter(from, 1)
	require.ErrorIs(t, err, kv.ErrUnknown)
	_, err = s.Copy(t.Context(), 0)
	require.ErrorIs(t, err, ErrClosed)
	_, err = s.NewTable(filepath.Join(s.dir, StagedRecords))
	require.ErrorIs(t, err, ErrClosed)
	require.ErrorIs(t, s.PrepareSplit(), ErrClosed)
	require.ErrorIs(t, s.Tune(setting.Tuning{NoCacheFill: true}), ErrClosed)
	require.NoError(t, s.Damage())
}

// A reader may have loaded the pointer just before the engine was replaced.
func TestReleasedEngineCannotBeRevived(t *testing.T) {
	h := newHandle(nil, "", nil)
	require.True(t, h.acquire())
	h.Release()
	require.False(t, isClosed(h.idle))

	h.Release()
	require.True(t, isClosed(h.idle))
	require.False(t, h.acquire())
}
