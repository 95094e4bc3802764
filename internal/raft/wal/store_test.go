package wal

import (
	"fmt"
	"testing"

	pb "github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/require"
)

// afterPowerFailure opens what is left of a log when all that was not synced is lost.
func afterPowerFailure(t *testing.T, d *memDisk) *Store {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	return openUnkept(t, syncedPart(d.kept))
}

// A sync interval puts only ordinary entries at risk. What decides who a replica is and where its
// log begins is durable when the call returns.
func TestWhatIsDurableInSpiteOfASyncInterval(t *testing.T) {
	snapshot := []pb.Update{{ShardID: 1, ReplicaID: 2, Snapshot: pb.Snapshot{ShardID: 1, Index: 3, Term: 3}}}
	describe := func(s *Store) string {
		r := s.replicas[key(1, 2)]
		if r == nil {
			return "removed"
		}
		return fmt.Sprint(r.state, r.snapshot, r.bootstrap, r.compacted, r.last)
	}
	for name, change := range map[string]func(*Store) error{
		"bootstrap":         func(s *Store) error { return s.SaveBootstrapInfo(1, 2, pb.Bootstrap{Join: true}) },
		"own snapshot":      func(s *Store) error { return s.SaveSnapshots(snapshot) },
		"received snapshot": func(s *Store) error { return s.SaveRaftState(snapshot, 1) },
		"imported snapshot": func(s *Store) error { return s.ImportSnapshot(snapshot[0].Snapshot, 2) },
		"forced commit":     func(s *Store) error { return s.CommitAll(1, 2) },
		"removal":           func(s *Store) error { return s.RemoveNodeData(1, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			d := newMemDisk()
			s := openUnkept(t, d)
			s.o.SyncInterval = never
			save(t, s, putOf(1, 1, 5, 10))
			before := describe(s)

			require.NoError(t, change(s))

			require.NotEqual(t, before, describe(s))
			require.Equal(t, describe(s), describe(afterPowerFailure(t, d)))
		})
	}
}

// dragonboat saves on every pass, mostly nothing. That must neither touch the disk nor bring back
// a replica that was removed.
func TestEmptyUpdatesLeaveNoTrace(t *testing.T) {
	d := &hookedDisk{memDisk: newMemDisk()}
	s, err := openTiny(d)
	require.NoError(t, err)
	touched, nothing := d.failNth(0), []pb.Update{{ShardID: 1, ReplicaID: 2}}

	require.NoError(t, s.SaveRaftState(nothing, 1))
	require.NoError(t, s.SaveSnapshots(nothing))
	require.NoError(t, s.RemoveEntriesTo(1, 2, 5))
	require.NoError(t, s.RemoveNodeData(3, 2))

	require.Empty(t, *touched)
	_, known := s.LastIndex(1, 2)
	require.False(t, known)
}

// A replica starts from its snapshot, so the log has to continue that without a gap.
func TestEntriesThatFollowASnapshot(t *testing.T) {
	s := openUnkept(t, newMemDisk())
	save(t, s, putOf(1, 1, 9, 10))
	require.NoError(t, s.RemoveEntriesTo(1, 2, 4))

	_, err := s.ReadRaftState(1, 2, 3)
	require.ErrorContains(t, err, "begins behind 4, its snapshot is of 3")
	for snapshot, count := range map[uint64]uint64{4: 5, 8: 1, 9: 0} {
		st, err := s.ReadRaftState(1, 2, snapshot)
		require.NoError(t, err)
		require.Equal(t, count, st.EntryCount, "after %d", snapshot)
	}
}
