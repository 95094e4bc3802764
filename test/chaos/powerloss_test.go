package chaos

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// A server whose log is synced at intervals loses power: the end of its log is
// gone, on which leaders count. The others have everything, and replace its
// replicas by themselves.
func TestPowerLossBetweenSyncs(t *testing.T) {
	skip.IfShort(t)
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Env: []string{"ARION_RAFT_SYNC_INTERVAL=10s"}})
	c := cluster.Connect(t, p.Metas())
	v := View{System: p, Admin: admin.New(c)}
	ledger := NewLedger(makeTable(t, c, "power", partitions), 16)
	loadUntil(t, ledger, 300, nil)
	agreed(t, v)
	dir, synced := filepath.Join(p.Dir, "replica1"), filepath.Join(t.TempDir(), "copy")
	copyTree(t, dir, synced)
	log := raftLogOf(t, dir)

	loadUntil(t, ledger, 300, nil)
	require.NoError(t, p.Kill("replica1"))
	require.NoError(t, os.RemoveAll(log))
	require.NoError(t, os.CopyFS(log, os.DirFS(raftLogOf(t, synced))))
	require.NoError(t, p.Restart("replica1"))
	require.NoError(t, ledger.Verify(context.Background()))
	loadUntil(t, ledger, 100, nil)
	whole(t, v)
	agreed(t, v)
	require.NoError(t, p.Kill("replica2"))
	require.NoError(t, ledger.Verify(context.Background()))
}

// One server is down, and another forgets a write. When these two elect a leader, the third has the only copy.
// doctor says where that is, and the steps of docs/operating/recovery.md read it.
func TestDoctorNamesTheCopyWithLostWrites(t *testing.T) {
	skip.IfShort(t)
	onlyLong(t)
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Env: []string{"ARION_META_REPLACE_AFTER=20s"}})
	table := makeTable(t, cluster.Connect(t, p.Metas()), "power", 2)
	require.NoError(t, p.Kill("replica2"))
	// A large entry always tells its follower that the entries before it are committed. A small one may not.
	value := make([]byte, 64<<10)
	write := func(key string) {
		set := func() error { return table.Set(t.Context(), []byte("h"), []byte(key), value) }
		cluster.Eventually(t, patience, "a write", set)
	}
	write("kept")
	require.NoError(t, p.Kill("meta1")) // it would recognise the older log
	dir, older := filepath.Join(p.Dir, "replica1"), filepath.Join(t.TempDir(), "copy")
	copyTree(t, dir, older)
	write("forgotten")
	write("last")
	require.NoError(t, p.Kill("replica1"))
	require.NoError(t, p.Stop("replica3"))
	require.NoError(t, os.RemoveAll(dir))
	copyTree(t, older, dir)
	require.NoError(t, p.Restart("meta1"))
	started := make(chan error, 1)
	go func() { started <- p.Restart("replica1") }() // neither is ready without the other
	require.NoError(t, errors.Join(p.Restart("replica2"), <-started))
	write("later")
	require.NoError(t, p.Launch())

	var disputed string
	doctor := func() string {
		said, _ := exec.Command(cluster.Binary(t), "doctor", "-o", "json", "--meta", p.Metas()[0]).CombinedOutput()
		return string(said)
	}
	cluster.Eventually(t, patience, "doctor to name a copy in the trash", func() error {
		said := doctor()
		disputed = regexp.MustCompile(`\S+/replica3/trash/\S+`).FindString(said)
		if disputed == "" {
			return errors.New(said)
		}
		return nil
	})
	saved := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(saved, "shards", filepath.Base(disputed)), os.DirFS(disputed)))
	for _, name := range []string{"node.json", "obeyed.json"} {
		require.NoError(t, os.Link(filepath.Join(p.Dir, "replica3", name), filepath.Join(saved, name)))
	}
	records, err := exec.Command(cluster.Binary(t), "offline", "records", saved).CombinedOutput()
	require.NoError(t, err, "%s", records)
	require.Contains(t, string(records), "forgotten")
	require.Contains(t, doctor(), "writes may be lost")
	require.NoError(t, os.Remove(filepath.Join(disputed, "DISPUTED")))
	require.NotContains(t, doctor(), "writes may be lost")
}

func whole(t *testing.T, v View) {
	t.Helper()
	cluster.Eventually(t, patience, "all replicas to vote", func() error { return v.Whole(context.Background(), partitions, copies) })
}
