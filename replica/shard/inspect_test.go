package shard

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestInspectionFindsTheLiveEngineAndChangesNothing(t *testing.T) {
	s := closedSolo(t, identity{TableID: 1, Shard: 2, ReplicaID: 3, TableNumber: 4, Group: 5, Slots: key.AllSlots})
	want := Inspection{TableID: 1, Shard: 2, ReplicaID: 3, TableNumber: 4, Group: 5, Slots: key.AllSlots, Dir: s.dir}
	got, err := Inspect(s.dir)
	require.NoError(t, err)
	require.Equal(t, want, got)

	require.NoError(t, s.machine.openEngine())
	s.write(putOf("k", "v"))
	require.NoError(t, s.takeSnapshotOf(s))
	leftover, err := s.machine.checkpoint()
	require.NoError(t, err)
	want.Engine = s.live().dir
	got, err = Inspect(s.dir)
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.DirExists(t, leftover)
}

// A restore would otherwise begin over data that is merely out of reach.
func TestUnreadableDirectoryCountsAsHavingData(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "loop")
	require.False(t, HasData(dir))
	require.NoError(t, os.Symlink(dir, dir))
	require.True(t, HasData(dir))
}

// Offline tools print the log with this, and must say so if it was written by a newer release.
func TestLoggedCommandTakesOffTheEnvelope(t *testing.T) {
	entry := []byte("\x01" + "proposer" + "sequence" + "command")
	body, err := LoggedCommand(entry)
	require.NoError(t, err)
	require.Equal(t, "command", string(body))

	entry[0]++
	_, err = LoggedCommand(entry)
	require.ErrorContains(t, err, "newer release")
}
