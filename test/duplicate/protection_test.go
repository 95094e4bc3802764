package duplicate

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// protectionAfter lets time pass, and returns the protection of the table.
func (s *side) protectionAfter(d time.Duration) plan.Protection {
	time.Sleep(d)
	t, err := s.admin.GetTable(s.t.Context(), table)
	require.NoError(s.t, err)
	coverage, err := admin.Call(s.t.Context(), s.admin, metacmd.BackupCoverage)
	require.NoError(s.t, err)
	return coverage.Of(t.ID)
}

func (s *side) duplicateAs(d setting.Duplication) {
	envs := map[string]string{setting.DuplicateTo: setting.DuplicationsText([]setting.Duplication{d})}
	require.NoError(s.t, s.admin.SetEnvs(s.t.Context(), table, envs))
}

func TestProtectionByADuplication(t *testing.T) {
	skip.IfShort(t)
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		a, b := startIn(t, w, "a", 3, 2), startIn(t, w, "b", 1, 1)
		a.set("h", "early", "1", 0)
		d := setting.Duplication{ID: 1, Metas: b.Metas(), Table: table, Paused: true}
		a.duplicateAs(d)
		require.Equal(t, "everything", a.protectionAfter(10*time.Second).Loss, "it was paused before its first copy")

		d.Paused = false
		a.duplicateAs(d)
		p := a.protectionAfter(30 * time.Second)
		require.Equal(t, plan.Protected, p.State, p)
		require.Less(t, *p.AtRiskSeconds, int64(3))
		require.Equal(t, strings.Join(b.Metas(), ","), p.Copies[0].To)

		d.Paused = true
		a.duplicateAs(d)
		time.Sleep(time.Minute)
		a.set("h", "late", "1", 0)
		require.InDelta(t, 180, *a.protectionAfter(3 * time.Minute).AtRiskSeconds, 5, "only the writes since the pause")
		for _, name := range a.Replicas() {
			a.Stop(name)
			a.Restart(name)
			time.Sleep(10 * time.Second)
		}
		require.Greater(t, *a.protectionAfter(0).AtRiskSeconds, int64(200), "new leaders know the same")

		d.Paused = false
		a.duplicateAs(d)
		require.Less(t, *a.protectionAfter(30 * time.Second).AtRiskSeconds, int64(3))
		a.Kill("replica1", "replica2")
		require.Equal(t, plan.ProtectionUnknown, a.protectionAfter(30*time.Second).State, "no shard has a leader")
		a.Restart("replica1")
		require.Equal(t, plan.Protected, a.protectionAfter(30*time.Second).State)

		_, _, status := b.Shell(t.Context(), "drop", table, "--yes")
		require.Zero(t, status)
		require.Equal(t, plan.ProtectionUnknown, a.protectionAfter(time.Minute).State, "the receiver is gone")
	})
}

func TestDuplicateInTheSameClusterIsNoProtection(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		a := startIn(t, w, "a", 1, 1)
		_, remarks, status := a.Shell(t.Context(), "dup", "add", table, "--to", a.MetaList(), "--as", "twin")
		require.Zero(t, status, remarks)
		p := a.protectionAfter(10 * time.Second)
		require.Equal(t, "everything", p.Loss)
		require.Equal(t, "it is in this cluster", p.Copies[0].Lacks)
	})
}

func TestFilteredDuplicateIsNoProtection(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		a := newSide(t, w.Start(cluster.Options{Name: "a", Replicas: 1}), "bins", 1)
		b := newSide(t, w.Start(cluster.Options{Name: "b", Replicas: 1}), "bins", 1)
		nIsOne := []byte{0x93, 1, 0x93, 81, 2, 0xa1, 'n', 1}
		a.duplicateAs(setting.Duplication{ID: 1, Metas: b.Metas(), Table: table, Name: "dc", Filter: nIsOne})
		p := a.protectionAfter(10 * time.Second)
		require.Equal(t, "everything", p.Loss)
		require.Contains(t, p.Copies[0].Lacks, "filter")
	})
}
