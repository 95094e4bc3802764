package wal

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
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
	snapshot := []proto.Update{{ShardID: 1, ReplicaID: 2, Snapshot: proto.Snapshot{Index: 3, Term: 3}}}
	describe := func(s *Store) string {
		r := s.replicas[key(1, 2)]
		if r == nil {
			return "removed"
		}
		return fmt.Sprint(r.state, r.snapshot, r.bootstrap, r.compacted, r.last)
	}
	for name, change := range map[string]func(*Store) error{
		"bootstrap":         func(s *Store) error { return s.SaveBootstrapInfo(1, 2, proto.Bootstrap{Join: true}) },
		"own snapshot":      func(s *Store) error { return s.SaveSnapshots(snapshot) },
		"received snapshot": func(s *Store) error { return s.SaveRaftState(snapshot) },
		"forced commit":     func(s *Store) error { return s.CommitAll(1, 2) },
		"commit to sync": func(s *Store) error {
			return s.SaveRaftState([]proto.Update{{ShardID: 1, ReplicaID: 2, State: proto.State{Term: 3, Vote: 1, Commit: 5}, Sync: true}})
		},
		"removal": func(s *Store) error { return s.RemoveNodeData(1, 2) },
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

// Saving nothing must neither touch the disk nor bring back
// a replica that was removed.
func TestEmptyUpdatesLeaveNoTrace(t *testing.T) {
	d := &hookedDisk{memDisk: newMemDisk()}
	s, err := openTiny(d)
	require.NoError(t, err)
	touched, nothing := d.failNth(0), []proto.Update{{ShardID: 1, ReplicaID: 2}}

	require.NoError(t, s.SaveRaftState(nothing))
	require.NoError(t, s.SaveSnapshots(nothing))
	require.NoError(t, s.RemoveEntriesTo(1, 2, 5))
	require.NoError(t, s.RemoveNodeData(3, 2))

	require.Empty(t, *touched)
	_, known := s.LastIndex(1, 2)
	require.False(t, known)
}

func TestDescribeTellsWhichEntriesAreLeft(t *testing.T) {
	s := openUnkept(t, newMemDisk())
	_, known := s.Describe(1, 2)
	require.False(t, known)
	u := putOf(1, 1, 9, 10)
	save(t, s, u)
	require.NoError(t, s.RemoveEntriesTo(1, 2, 4))

	got, known := s.Describe(1, 2)
	require.True(t, known)
	require.Equal(t, Stored{State: u.State, Compacted: 4, Last: 9}, got)
}
