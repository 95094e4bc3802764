package ops

import (
	"testing"

	"github.com/stretchr/testify/require"

	backups "github.com/arionkv/arion/backup/plan"
)

func TestJobs(t *testing.T) {
	for text, job := range map[string]Job{
		"split:1.0: splits":        Splits([]Shard{{Name: "1.1", State: "serves"}, {Name: "1.0", State: "splits"}})[0],
		"compact:t: running, 40 %": Compaction("t", 40),
	} {
		require.Equal(t, text, job.String())
	}
}

func TestDrains(t *testing.T) {
	jobs := Drains("n1:1  draining  leaders=2  replicas=8  copies=0  stuck=0  moving\nn2:1  relieved  leaders=0  replicas=0  copies=0  stuck=0  relieved\n" +
		"n3:1  active  leaders=2  replicas=8  copies=0  stuck=0  active")
	require.Len(t, jobs, 2)
	require.Equal(t, "drain:n1:1: moving, left: 2 leaders, 8 replicas", jobs[0].String())
	require.Equal(t, "drain:n2:1: relieved", jobs[1].String())
	for _, none := range []string{"", "no node is being drained", "n3:1 is draining"} {
		require.Empty(t, Drains(none))
	}
}

func TestRefusals(t *testing.T) {
	require.Equal(t, RefusalList{{"n1:1", "refused, keeps 8 replicas", "the catalog is older: it ends earlier"}, {"n2:1", "waits", "it is empty"}},
		Refusals("n1:1  refused, keeps 8 replicas: the catalog is older: it ends earlier\nn2:1  waits: it is empty"))
	require.Empty(t, Refusals("no replica server is refused"))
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

// The console reads these inside a server, from servers of any release.
func FuzzTextsOfMetaServers(f *testing.F) {
	for _, text := range []string{"", "\n\n", "=", " : ", "h\n1.0 0000-ffff 4 1 - - serves", "h\nx 1-2 y z , , s", "a:1 draining leaders=2 moving"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		now := healthy(t, end)
		now.Shards, now.Drains, now.Refusals = Shards(text), Drains(text), Refusals(text)
		now.Tables[0].Places = PlacementsOf(&now.Tables[0], now.Shards)
		require.NotEmpty(t, Summary(now, Findings(now, now)))
	})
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
