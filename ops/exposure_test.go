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
	made := func(name string, ago time.Duration, tables ...string) plan.Status {
		return plan.Status{Plan: plan.Plan{Name: name, To: "file:" + name, Tables: tables, Last: plan.Result{Whole: at.Add(-ago).Unix()}}}
	}
	now := &Cluster{
		At: at, Nodes: []*Node{{Alive: true, Server: Server{Metrics: metrics.Set{At: at}}}},
		Backups: []plan.Status{{Plan: plan.Plan{Name: "failed"}}, made("all", 5*time.Hour), made("some", time.Hour, "users")},
	}
	require.Equal(t, Backed{Plan: "some", Age: time.Hour}, BackupOf(now, &Table{Name: "users"}))
	require.Equal(t, Backed{Plan: "all", Age: 5 * time.Hour}, BackupOf(now, &Table{Name: "other"}))
	require.Zero(t, BackupOf(now, &Table{Name: "users", Created: at.Add(-time.Minute)}), "it is newer than its backups")

	archived := &Table{Name: "other", Archive: "file:all"}
	require.Equal(t, Backed{Plan: "all", Archived: true, Age: time.Second}, BackupOf(now, archived))
	now.Unprotected = []plan.Unprotected{{Table: "other"}}
	require.False(t, BackupOf(now, archived).Archived)
	now.Unprotected, now.Nodes[0].Metrics = nil, metrics.Set{}
	require.False(t, BackupOf(now, archived).Archived, "a silent node may be far behind")
}
