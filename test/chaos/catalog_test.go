package chaos

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// drawers keeps directories of servers that do not run.
type drawers struct {
	t   *testing.T
	p   *cluster.Processes
	dir string
}

// copy puts copies of servers' directories into a drawer.
func (d drawers) copy(drawer string, names ...string) {
	for _, name := range names {
		require.NoError(d.t, os.CopyFS(filepath.Join(d.dir, drawer, name), os.DirFS(filepath.Join(d.p.Dir, name))))
	}
}

// put makes what is in a drawer, which may be nothing, the directories of servers.
func (d drawers) put(drawer string, names ...string) {
	for _, name := range names {
		to, from := filepath.Join(d.p.Dir, name), filepath.Join(d.dir, drawer, name)
		require.NoError(d.t, os.RemoveAll(to))
		if _, err := os.Stat(from); err == nil {
			require.NoError(d.t, os.CopyFS(to, os.DirFS(from)))
		}
	}
}

// TestForeignCatalogs: replica servers with data meet meta servers that have lost
// theirs, or have an older copy. They keep everything and say so, no table takes the
// name of another, and with the right meta servers back all goes on.
func TestForeignCatalogs(t *testing.T) {
	skip.IfShort(t)
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Metas: 3})
	d := drawers{t, p, t.TempDir()}
	everybody := append(p.MetaNames(), p.Replicas()...)
	c := cluster.Connect(t, p.Metas())
	v := View{System: p, Admin: admin.New(c)}
	one := NewLedger(makeTable(t, c, "one", partitions), 4)
	loadUntil(t, one, 100, func() { require.NoError(t, p.Kill(everybody...)) })
	d.copy("older", p.MetaNames()...)
	require.NoError(t, p.StartAll())
	loadUntil(t, one, 100, func() { require.NoError(t, p.Kill(everybody...)) })
	d.put("older", p.MetaNames()...) // still as good: the catalog has not changed
	require.NoError(t, p.StartAll())
	require.NoError(t, one.Verify(context.Background()))
	two := NewLedger(makeTable(t, c, "two", partitions), 4)
	loadUntil(t, two, 100, func() { require.NoError(t, p.Kill(everybody...)) })
	d.copy("right", p.MetaNames()...)

	for drawer, says := range map[string]string{"none": "a different cluster with the same name",
		"older": "this catalog is an older copy"} {
		d.put(drawer, p.MetaNames()...)
		require.NoError(t, p.Launch())
		for _, name := range p.Replicas() {
			cluster.Eventually(t, patience, "refusal by "+name, func() error { return expect(p.Ready(name), says) })
			require.ErrorContains(t, p.Ready(name), "bring the right meta servers back")
		}
		reopened := admin.New(cluster.Connect(t, p.Metas())) // c sends nothing to another cluster
		_, err := reopened.CreateTable(context.Background(), "three", admin.CreateOptions{
			Partitions: partitions, Replicas: copies, Envs: map[string]string{setting.Shards: strconv.Itoa(partitions)},
		})
		require.ErrorContains(t, err, "cannot create tables while", drawer)
		require.NoError(t, p.Kill(everybody...))
	}

	d.put("right", p.MetaNames()...)
	require.NoError(t, p.StartAll())
	require.NoError(t, one.Verify(context.Background()))
	require.NoError(t, two.Verify(context.Background()))
	makeTable(t, c, "three", partitions)
	loadUntil(t, one, 100, nil)
	require.NoError(t, one.Verify(context.Background()))
	agreed(t, v)

	// What is given up by a decision still goes.
	require.NoError(t, v.Admin.DropTable(context.Background(), "two", admin.DropOptions{Reserve: time.Second}))
	for _, name := range p.Replicas() {
		cluster.Eventually(t, patience, "the trash of "+name, func() error {
			left, err := filepath.Glob(filepath.Join(p.Dir, name, "shards", "2.*"))
			if err == nil && len(left) > 0 {
				err = fmt.Errorf("%v are there", left)
			}
			return err
		})
	}
	require.NoError(t, one.Verify(context.Background()))
}

// expect turns an error that says the right thing into none.
func expect(err error, text string) error {
	if err != nil && strings.Contains(err.Error(), text) {
		return nil
	}
	return fmt.Errorf("not %q but %w", text, err)
}
