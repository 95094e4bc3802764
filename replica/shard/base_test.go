package shard

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/release"
)

// finalize gives the next entries the release level of a feature.
func (s *solo) finalize(f release.Feature) { s.SetReleaseLevel(f.Level()) }

func TestOnlyAnUntouchedShardAwaitsABase(t *testing.T) {
	used := newSolo(t)
	used.write(putOf("k", "v"))
	used.finalize(release.VersionBases)
	require.False(t, used.AwaitsBase())

	s := newSolo(t)
	s.finalize(release.VersionBases)
	require.True(t, s.AwaitsBase())
	plan := s.LoadState().PlanLoad(5)
	s.write(putOf("k", "v"))
	require.False(t, s.AwaitsBase())
	require.Greater(t, s.LoadState().PlanLoad(5).Version, plan.Version+1<<47)
}

func TestLogReplayedFromItsStartGivesTheSameBase(t *testing.T) {
	s := newSolo(t)
	s.finalize(release.VersionBases)
	first := s.entryOf(putOf("k", "v"))
	s.update(first)
	want := s.visible()
	s.restart()
	require.Zero(t, s.AppliedIndex())
	s.update(first)
	require.Equal(t, want, s.visible())
}

func TestBackupFromBeforeTheBaseTakesTheChangesAfterIt(t *testing.T) {
	s := newSolo(t)
	s.finalize(release.VersionBases)
	s.KeepChanges(true)
	restored := s.restoring()
	s.write(putOf("a", "1"), putOf("b", "2"))
	require.NoError(t, restored.machine.adoptRestored(&ReplaySteps{Changes: s.replay, OwnVersions: true}))
	require.Equal(t, s.visible(), restored.visible())
	require.Greater(t, restored.machine.version.Load(), s.machine.version.Load())
	require.Less(t, restored.machine.version.Load(), uint64(1<<53))
}
