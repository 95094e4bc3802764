package ops

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/ops/metrics"
)

func TestBackupOf(t *testing.T) {
	at := time.Unix(1_800_000_000, 0)
	held := func(table int32, name string, ago time.Duration) plan.Held {
		id := plan.Plan{Name: name}.ID(at.Add(-ago))
		return plan.Held{TableID: table, Plan: name, Backup: id, Archived: table == 2}
	}
	now := &Cluster{At: at, Nodes: []*Node{{Alive: true, Server: Server{Metrics: metrics.Set{At: at}}}}}
	require.Equal(t, Backed{Unknown: true}, BackupOf(now, &Table{ID: 1}), "the caller may not ask")
	now.Coverage = &plan.Coverage{
		Tables: []plan.Held{held(1, "all", 5*time.Hour), held(2, "all", 5*time.Hour), held(1, "some", time.Hour)},
	}
	require.Equal(t, Backed{Plan: "some", Age: time.Hour}, BackupOf(now, &Table{ID: 1}))
	require.Equal(t, Backed{Plan: "all", Age: 5 * time.Hour}, BackupOf(now, &Table{ID: 2}))
	require.Zero(t, BackupOf(now, &Table{ID: 3}))
	now.Coverage.Incomplete = true
	require.Equal(t, Backed{Unknown: true}, BackupOf(now, &Table{ID: 3}))

	archived := &Table{ID: 2, Name: "other", Archive: "file:all"}
	require.Equal(t, Backed{Plan: "all", Archived: true, Age: time.Second}, BackupOf(now, archived))
	now.Unprotected = []plan.Unprotected{{Table: "other"}}
	require.False(t, BackupOf(now, archived).Archived)
	now.Unprotected, now.Nodes[0].Metrics = nil, metrics.Set{}
	require.False(t, BackupOf(now, archived).Archived, "a silent node may be far behind")
}
