package chaos

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// TestMetasRebuilt: all meta servers lose their disks. What docs/operating/recovery.md says brings the tables back as they were, from what
// the replica servers know: while they run, and when they were restarted and one of them comes later.
func TestMetasRebuilt(t *testing.T) {
	skip.IfShort(t)
	t.Run("one", func(t *testing.T) { metasRebuilt(t, 1, false) })
	t.Run("three, servers restarted", func(t *testing.T) { metasRebuilt(t, 3, true) })
}

func metasRebuilt(t *testing.T, metas int, restarted bool) {
	ctx := context.Background()
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Metas: metas})
	c := cluster.Connect(t, p.Metas())
	a := admin.New(c)
	ledger := NewLedger(makeTable(t, c, "first", partitions), 8)
	loadUntil(t, ledger, 300, nil)
	dropped := makeTable(t, c, "dropped", 2)
	require.NoError(t, dropped.Set(ctx, []byte("h"), []byte("s"), []byte("old")))
	require.NoError(t, a.DropTable(ctx, "dropped", admin.DropOptions{}))
	require.NoError(t, a.RenameTable(ctx, "first", "kept"))

	require.NoError(t, p.Kill(p.MetaNames()...))
	for _, name := range p.MetaNames() {
		require.NoError(t, os.RemoveAll(filepath.Join(p.Dir, name)))
	}
	back := make(chan error, 2)
	if restarted {
		require.NoError(t, p.Kill(p.Replicas()...))
		for _, name := range p.Replicas()[:2] {
			go func() { back <- p.Restart(name) }() // ready once there is a meta server
		}
	}
	settings := filepath.Join(p.Dir, "meta1.toml")
	said := ""
	cluster.Eventually(t, patience, "what the replica servers know", func() (err error) {
		said, err = runArion(t, "meta", "rebuild", "--config", settings)
		return err
	})
	for _, text := range []string{"kept", "dropped", "Nothing was changed"} {
		require.Contains(t, said, text)
	}
	said, err := runArion(t, "meta", "rebuild", "--config", settings, "--yes")
	require.NoError(t, err, said)
	require.NoError(t, p.Restart("meta1"))
	if restarted {
		require.Contains(t, said, p.Addr("replica3"), "it is missing")
		require.NoError(t, <-back)
		require.NoError(t, <-back)
	}

	c = cluster.Connect(t, []string{p.Addr("meta1")})
	ledger.table = c.Table("kept")
	require.NoError(t, ledger.Verify(ctx))
	loadUntil(t, ledger, 100, nil)
	if restarted {
		require.NoError(t, p.Restart("replica3"))
	}
	_, err = makeTable(t, c, "dropped", 2).Get(ctx, []byte("h"), []byte("s"))
	require.ErrorIs(t, err, client.ErrNotFound, "a new table has none of the old records")
	require.NoError(t, ledger.Verify(ctx))
	agreed(t, View{System: p, Admin: admin.New(c)})
}
