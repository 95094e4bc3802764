package wal

import (
	"errors"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

// withHeldSyncs runs a test on a log whose syncs each wait to be sent their result.
func withHeldSyncs(t *testing.T, test func(t *testing.T, s *Store, syncs chan<- error)) {
	synctest.Test(t, func(t *testing.T) {
		d, syncs := &hookedDisk{memDisk: newMemDisk()}, make(chan error)
		defer close(syncs)
		s, err := openTiny(d)
		require.NoError(t, err)
		d.before = func(op string) error {
			if op == "sync" {
				return <-syncs
			}
			return nil
		}
		test(t, s, syncs)
	})
}

// startSaves saves an entry of each of the shards 1 to n, in this order, without waiting for any.
func startSaves(s *Store, n uint64) <-chan error {
	done := make(chan error, n)
	for i := range n {
		go func() { done <- s.SaveRaftState([]proto.Update{putOf(i+1, 1, 1, 10)}) }()
		synctest.Wait()
	}
	return done
}

func TestSavesDuringASyncShareTheNext(t *testing.T) {
	for _, second := range []error{nil, errDisk} {
		withHeldSyncs(t, func(t *testing.T, s *Store, syncs chan<- error) {
			before, done := s.Durable(), startSaves(s, 5)
			require.Empty(t, done)
			require.Equal(t, before, s.Durable())

			syncs <- nil
			require.NoError(t, <-done)
			synctest.Wait()
			require.Empty(t, done, "that sync began before the others were written")

			before = s.Durable()
			syncs <- second
			for range 4 {
				require.ErrorIs(t, <-done, second)
			}
			require.Equal(t, second == nil, s.Durable() > before)
		})
	}
}

func TestIntervalSyncCoversOnlyWhatWasWrittenBeforeIt(t *testing.T) {
	withHeldSyncs(t, func(t *testing.T, s *Store, syncs chan<- error) {
		s.o.SyncInterval = never
		voted := startSaves(s, 1)
		syncs <- nil
		require.NoError(t, <-voted)
		save(t, s, putOf(1, 2, 1, 10))
		written, done := s.end, make(chan error)
		go func() { done <- s.Sync() }()
		synctest.Wait()
		save(t, s, putOf(1, 3, 1, 10)) // does not wait for that sync
		syncs <- nil
		require.NoError(t, <-done)
		require.Equal(t, written, s.Durable())

		go func() { syncs <- errDisk }()
		require.ErrorIs(t, s.Sync(), errDisk)
		require.ErrorIs(t, s.SaveRaftState([]proto.Update{putOf(1, 4, 1, 10)}), errDisk)
	})
}

// A record that exceeds its bound could run over the end of its segment, and the log would not open again.
func TestNoUpdateExceedsItsBound(t *testing.T) {
	const most = math.MaxUint64
	for _, tc := range []struct{ count, size int }{{0, 0}, {1, 0}, {1, 7}, {2*maxItemEntries + 1, 0}, {9, maxItemBytes / 2}, {3, maxItemBytes}} {
		u := proto.Update{ShardID: 1, State: proto.State{Term: most}, Snapshot: proto.Snapshot{Index: 1 << 62, Members: proto.Members{Voting: map[uint64]proto.Target{most: "target"}}}}
		for i := range uint64(tc.count) {
			u.EntriesToSave = append(u.EntriesToSave, proto.Entry{
				Index: 1<<62 + 1 + i, Term: most, Kind: proto.EntryCommand, Cmd: make([]byte, tc.size),
			})
		}
		s := openUnkept(t, newMemDisk())
		_, err := s.recordLocked([]proto.Update{u})
		require.NoError(t, err)
		require.LessOrEqual(t, len(s.buf), recordLen+updateBound(&u), "%+v", tc)
	}
}

func TestCheckpointStaysWithinItsBound(t *testing.T) {
	for padding := range 8 {
		s := openUnkept(t, newMemDisk())
		members := map[uint64]proto.Target{2: proto.Target(strings.Repeat("x", padding))}
		require.NoError(t, s.SaveBootstrapInfo(1, 2, proto.Bootstrap{Members: members}))
		save(t, s, proto.Update{ShardID: 1, ReplicaID: 2, Snapshot: proto.Snapshot{Index: 5, Term: 1, Members: proto.Members{Voting: members}}})
		before := s.end
		s.checkpointLocked()
		require.LessOrEqual(t, int64(s.end-before), s.checkpointBound())
	}
}

func TestGapStopsTheLogAndNeverReachesTheDisk(t *testing.T) {
	d := newMemDisk()
	s := openUnkept(t, d)
	save(t, s, putOf(1, 1, 2, 10))
	for _, err := range []error{
		s.SaveRaftState([]proto.Update{putOf(1, 4, 1, 10)}),
		s.SaveRaftState(nil),
		s.SaveBootstrapInfo(5, 2, proto.Bootstrap{}),
		s.SaveSnapshots([]proto.Update{{ShardID: 1, ReplicaID: 2, Snapshot: proto.Snapshot{Index: 1}}}),
		s.RemoveEntriesTo(1, 2, 1),
		s.RemoveNodeData(1, 2),
		s.CommitAll(1, 2),
		s.Sync(),
	} {
		require.ErrorContains(t, err, "begin at 4, but the log ends at 2")
	}
	require.NoError(t, s.Close())
	entriesOf(t, openUnkept(t, d), 1, 1, 2)
}

func TestOlderSnapshotChangesNothing(t *testing.T) {
	d := newMemDisk()
	s := openUnkept(t, d)
	snapshot := func(index, term uint64) []proto.Update {
		return []proto.Update{{ShardID: 1, ReplicaID: 2, Snapshot: proto.Snapshot{Index: index, Term: term}}}
	}
	save(t, s, putOf(1, 1, 9, 10))
	require.NoError(t, s.SaveSnapshots(snapshot(5, 3)))
	for _, index := range []uint64{4, 5} {
		require.NoError(t, s.SaveSnapshots(snapshot(index, 2)))
		require.NoError(t, s.SaveRaftState(snapshot(index, 2)))
	}
	for _, s := range []*Store{s, openUnkept(t, d.clone())} {
		got, _ := s.Describe(1, 2)
		require.Equal(t, []uint64{5, 3}, []uint64{got.Snapshot.Index, got.Snapshot.Term})
		entriesOf(t, s, 1, 1, 9)
	}
}

// A flush runs without the mutex. Were the segment changed meanwhile, its end would be recorded
// before its last records are durable.
func TestChangeOfSegmentWaitsForTheFlushUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, release := &hookedDisk{memDisk: newMemDisk()}, make(chan struct{})
		s, err := openTiny(d)
		require.NoError(t, err)
		s.want = 1
		require.NoError(t, s.prepare())
		var first atomic.Bool
		d.before = func(string) error {
			if first.CompareAndSwap(false, true) {
				<-release
			}
			return nil
		}
		small, large := startSaves(s, 1), make(chan error, 1)
		go func() { large <- s.SaveRaftState([]proto.Update{putOf(2, 1, 1, 5000)}) }()
		synctest.Wait()
		assert.EqualValues(t, 1, s.cur.seq)

		close(release)
		require.NoError(t, errors.Join(<-small, <-large))
		require.EqualValues(t, 2, s.cur.seq)
		s = afterPowerFailure(t, d.memDisk)
		entriesOf(t, s, 1, 1, 1)
		entriesOf(t, s, 2, 1, 1)
	})
}

func TestDurableDoesNotWaitForAChangeOfSegment(t *testing.T) {
	d := &hookedDisk{memDisk: newMemDisk()}
	s, err := openTiny(d)
	require.NoError(t, err)
	s.want = 1
	require.NoError(t, s.prepare())
	require.NoError(t, s.SaveRaftState([]proto.Update{putOf(1, 1, 1, 10)}))
	var duringSyncs []uint64
	d.before = func(op string) error {
		if op == "sync" {
			duringSyncs = append(duringSyncs, s.Durable()) // taking the mutex would be a deadlock
		}
		return nil
	}
	before := s.Durable()
	require.NoError(t, s.SaveRaftState([]proto.Update{putOf(2, 1, 1, 5000)}))
	require.EqualValues(t, 2, s.cur.seq)
	require.Equal(t, []uint64{before, before}, duringSyncs[:2])
	require.Greater(t, s.Durable(), before)
}
