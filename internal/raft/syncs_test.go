package raft

import (
	"context"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/lni/vfs"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/ports"
)

// slowSyncer is a state machine whose syncs last until release is closed.
type slowSyncer struct {
	began   func()
	release chan struct{}
}

func (*slowSyncer) Open(<-chan struct{}) (uint64, error) { return 0, nil }
func (*slowSyncer) Update(e []statemachine.Entry) ([]statemachine.Entry, error) {
	return e, nil
}
func (*slowSyncer) Lookup(any) (any, error)                              { return 0, nil }
func (*slowSyncer) PrepareSnapshot() (any, error)                        { return 0, nil }
func (*slowSyncer) SaveSnapshot(any, io.Writer, <-chan struct{}) error   { return nil }
func (*slowSyncer) RecoverFromSnapshot(io.Reader, <-chan struct{}) error { return nil }
func (*slowSyncer) Close() error                                         { return nil }
func (s *slowSyncer) Sync() error {
	s.began()
	<-s.release
	return nil
}

func TestEntriesAreAppliedDuringASyncAndTheSnapshotWaitsForIt(t *testing.T) {
	o := testOptions(t, t.TempDir(), ports.Address(t))
	o.NodeID = 0
	h, err := Open(o)
	require.NoError(t, err)
	defer func() { require.NoError(t, h.Close()) }()
	syncing := make(chan struct{})
	m := &slowSyncer{began: sync.OnceFunc(func() { close(syncing) }), release: make(chan struct{})}
	release := sync.OnceFunc(func() { close(m.release) })
	defer release()
	g := Group{ShardID: 1, ReplicaID: 1, Members: map[uint64]string{1: string(h.Self())}, SnapshotEntries: 5, CompactionOverhead: 1, SyncsBeside: true}
	require.NoError(t, h.StartOnDisk(t.Context(), g, func(uint64, uint64) statemachine.IOnDiskStateMachine { return m }))
	write := func() {
		for range 10 {
			require.Eventually(t, func() bool {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				_, err := h.NodeHost().SyncPropose(ctx, h.NodeHost().GetNoOPSession(1), []byte("x"))
				return err == nil
			}, 30*time.Second, time.Millisecond)
		}
	}

	write()
	<-syncing
	write()
	require.Zero(t, h.DataNeeded(1, 1), "a snapshot is recorded before its state is durable")
	release()
	require.Eventually(t, func() bool { return h.DataNeeded(1, 1) > 0 }, 30*time.Second, time.Millisecond)
}

func TestStateIsSyncedBeforeAReceivedSnapshotIsEmptied(t *testing.T) {
	synced := false
	m := &slowSyncer{began: func() { synced = true }, release: make(chan struct{})}
	close(m.release)
	files := syncingFS{vfs.NewMem(), new(syncs)}
	files.syncs.add(1, 2, m)
	dir := snapshotDir(1, 2) + "/snapshot-0000000000000009"
	require.NoError(t, files.MkdirAll(dir, 0o755))
	require.False(t, synced)
	f, err := files.Create(dir + "/snapshot-0000000000000009.shrunk")
	require.NoError(t, err)
	require.NoError(t, f.Close())
	require.True(t, synced)
}
