package ops

import (
	"testing"

	"github.com/stretchr/testify/require"

	backups "github.com/arionkv/arion/backup/plan"
)

func TestJobs(t *testing.T) {
	splitting := Shard{Name: "1.0", State: "splits", Condition: ShardCondition{Phase: ShardSplitting}}
	for text, job := range map[string]Job{
		"split:1.0: splits":        Splits([]Shard{{Name: "1.1", State: "serves"}, splitting})[0],
		"compact:t: running, 40 %": Compaction("t", 40),
	} {
		require.Equal(t, text, job.String())
	}
}

func TestDrains(t *testing.T) {
	jobs := DrainList{
		{Addr: "n1:1", State: "draining", Leaders: 2, Replicas: 8, Progress: "moving"},
		{Addr: "n2:1", State: "relieved", Progress: "relieved"},
		{Addr: "n3:1", State: "active", Leaders: 2, Replicas: 8, Progress: "active"},
	}.Jobs()
	require.Len(t, jobs, 2)
	require.Equal(t, "drain:n1:1: moving, left: 2 leaders, 8 replicas", jobs[0].String())
	require.Equal(t, "drain:n2:1: relieved", jobs[1].String())
}

func TestJobsOfBackups(t *testing.T) {
	jobs := Backups([]backups.Status{
		{Plan: backups.Plan{Name: "idle"}},
		{Plan: backups.Plan{Name: "new", Run: "b1"}, Now: &backups.Progress{Shards: 4}},
		{Plan: backups.Plan{Name: "slow", Run: "b2"}, Now: &backups.Progress{Shards: 4, Finished: 1, Done: 1, Total: 2, Trouble: "store is full"}},
	})
	require.Len(t, jobs, 2)
	require.Equal(t, Unknown, jobs[0].Percent, "no size is known yet")
	require.Equal(t, "backup:slow: running, 50 %, left: 3 of 4 shards; store is full", jobs[1].String())
}

// The shell abandons a stuck restore and its table. Trouble that may pass must not count as that.
func TestOnlyDamageMakesARestoreStuck(t *testing.T) {
	r := backups.Restore{Table: "t", Replicas: 6, Opened: 2, Notes: []string{"store is away", "still away"}}
	require.Equal(t, "restore:t: running, left: 4 of 6 replicas; store is away", Restores([]backups.Restore{r})[0].String())
	r.Damage = "wrong checksum"
	require.Equal(t, "restore:t: stuck, left: wrong checksum", Restores([]backups.Restore{r})[0].String())
}

// An incremental backup that takes as long as a full one says why.
func TestBackupExplainsFullCopies(t *testing.T) {
	status := backups.Status{Plan: backups.Plan{Run: "b2"}, Now: &backups.Progress{Shards: 4, Moved: 3}}
	require.Contains(t, Backups([]backups.Status{status})[0].Left, "3 copied in full")
}
