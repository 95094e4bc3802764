package chaos

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// While a table is dropped, the directories of all servers are replaced by older copies,
// one after the other, and then a server goes for good. All of its records are there when
// it is recalled.
func TestDroppedTableIsLookedAfter(t *testing.T) {
	skip.IfShort(t)
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Replicas: 4, Env: []string{giveUp}})
	c := cluster.Connect(t, p.Metas())
	v, ctx := View{System: p, Admin: admin.New(c)}, context.Background()
	ledger := NewLedger(makeTable(t, c, "dropped", partitions), 16)
	loadUntil(t, ledger, 300, nil)
	copied := t.TempDir()
	for _, name := range p.Replicas() {
		copyTree(t, filepath.Join(p.Dir, name), filepath.Join(copied, name))
	}
	loadUntil(t, ledger, 300, nil)
	require.NoError(t, v.Admin.DropTable(ctx, "dropped", admin.DropOptions{}))

	whole := func() error { return v.command("repair.status", "every shard has all") }
	for _, name := range p.Replicas() {
		require.NoError(t, p.Stop(name))
		putBack(t, filepath.Join(copied, name), filepath.Join(p.Dir, name))
		require.NoError(t, p.Restart(name))
		cluster.Eventually(t, patience, "the older copy to be seen", func() error {
			if !strings.Contains(p.Log(name), "replica stays closed") {
				return errors.New(name + " has not heard of it")
			}
			return nil
		})
		cluster.Eventually(t, patience, "repair", whole)
	}

	const gone = "replica1"
	require.NoError(t, v.command("node.drain", "is draining", p.Addr(gone)))
	cluster.Eventually(t, patience, "the drain", func() error { return v.command("node.drain-status", "drained", p.Addr(gone)) })
	require.NoError(t, p.Stop(gone))
	cluster.Eventually(t, patience, "the node to be forgotten", func() error { return v.command("node.forget", "is forgotten", p.Addr(gone)) })

	tables, err := v.Admin.ListTables(ctx, admin.StatusDropped)
	require.NoError(t, err)
	require.Len(t, tables, 1)
	_, err = v.Admin.RecallTable(ctx, tables[0].ID, "")
	require.NoError(t, err)
	require.NoError(t, ledger.Verify(ctx))
}
