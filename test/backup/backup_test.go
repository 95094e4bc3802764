// Package backup_test makes backups of real clusters and restores them.
package backup_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

type fixture struct {
	*testing.T
	ctx   context.Context
	c     *cluster.Cluster
	admin *admin.Admin
}

func start(t *testing.T) *fixture {
	c := cluster.Start(t, cluster.Options{})
	f := &fixture{T: t, ctx: t.Context(), c: c, admin: admin.New(cluster.Connect(t, c.Metas()))}
	return f
}

func (f *fixture) create(name string, shards string) *client.Table {
	f.Helper()
	_, err := f.admin.CreateTable(f.ctx, name, admin.CreateOptions{Partitions: 16, Replicas: 3, Envs: map[string]string{setting.Shards: shards}})
	require.NoError(f, err)
	require.NoError(f, f.admin.WaitReady(f.ctx, name))
	return f.admin.Client().Table(name)
}

// command carries one out on the leading meta server.
func (f *fixture) command(name string, args ...string) (string, error) {
	text, err := f.admin.RemoteCommand(f.ctx, f.c.Metas()[0], name, args...)
	if why, failed := strings.CutPrefix(text, "error: "); err == nil && failed {
		err = errors.New(why)
	}
	return text, err
}

// backup makes one and waits for its end.
func (f *fixture) backup(name, to string, tables ...string) plan.Status {
	f.Helper()
	_, err := f.command("backup.create", append([]string{name, to, "every=-", "keep=-"}, tables...)...)
	require.NoError(f, err)
	var ended plan.Status
	f.c.Eventually("end of the backup", func() error {
		text, err := f.command("backup.plans")
		if err != nil {
			return err
		}
		var plans []plan.Status
		if err := json.Unmarshal([]byte(text), &plans); err != nil {
			return err
		}
		for _, p := range plans {
			if p.Name == name && p.Run == "" {
				ended = p
				return nil
			}
		}
		return errors.New(text)
	})
	return ended
}

func (f *fixture) restore(from, id, table, name string) {
	f.Helper()
	_, err := f.command("backup.restore", from, id, table, name, "until=-", "replicas=-")
	require.NoError(f, err)
	f.c.Eventually("restored table", func() error { return f.admin.WaitReady(f.ctx, name) })
}

// reach is how far the archive of a table goes at present.
func (f *fixture) reach(from, id, table string) (r plan.Reach) {
	f.Helper()
	text, err := f.command("backup.check", from, id, table, "copy", "until=-", "replicas=1")
	require.NoError(f, err)
	require.NoError(f, json.Unmarshal([]byte(text), &r))
	return r
}

func (f *fixture) records(t *client.Table) map[string]string {
	f.Helper()
	all := map[string]string{}
	scanners, err := t.UnorderedScanners(f.ctx, 1, client.ScanOptions{})
	require.NoError(f, err)
	for row, err := range scanners[0].Rows(f.ctx) {
		require.NoError(f, err)
		all[string(row.HashKey)+"/"+string(row.SortKey)] = string(row.Value)
	}
	return all
}

func (f *fixture) fill(t *client.Table, n int, value string) {
	f.Helper()
	for i := range n {
		require.NoError(f, t.Set(f.ctx, fmt.Appendf(nil, "key%d", i), []byte("s"), []byte(value)))
	}
}

func TestBackupAndRestore(t *testing.T) {
	f := start(t)
	table := f.create("users", "2")
	f.fill(table, 300, "old")
	_, err := table.Incr(f.ctx, []byte("visits"), nil, 7)
	require.NoError(t, err)
	old := f.records(table)

	first := f.backup("first", "file:nightly", "users")
	require.Empty(t, first.Last.Error)
	require.Positive(t, first.Last.Bytes)
	f.fill(table, 200, "new")
	f.create("empty", "1") // nothing was ever applied there
	again := f.backup("again", "file:nightly")
	require.Empty(t, again.Last.Error)
	third := f.backup("third", "file:nightly")
	require.Empty(t, third.Last.Error)
	require.Less(t, third.Last.Sent, third.Last.Bytes/2, "files that are there already stay where they are")
	text, err := f.command("backup.list", "file:nightly")
	require.NoError(t, err)
	var list []plan.Summary
	require.NoError(t, json.Unmarshal([]byte(text), &list))
	require.Len(t, list, 3)

	f.restore("file:nightly", first.Last.ID, "users", "then")
	then := f.admin.Client().Table("then")
	require.Equal(t, old, f.records(then))
	sum, err := then.Incr(f.ctx, []byte("visits"), nil, 1)
	require.NoError(t, err)
	require.EqualValues(t, 8, sum)
	f.restore("file:nightly", again.Last.ID, "users", "now")
	require.Equal(t, f.records(table), f.records(f.admin.Client().Table("now")))
	for _, name := range f.c.Replicas() { // what was restored is there again after a restart
		f.c.Stop(name)
		f.c.Restart(name)
	}
	f.c.Eventually("records after a restart", func() error {
		_, err := then.Get(f.ctx, []byte("key1"), []byte("s"))
		return err
	})
	require.Len(t, f.records(then), len(old))
}

// TestDamagedBackup: it is refused by the name of what is wrong, and never half restored.
func TestDamagedBackup(t *testing.T) {
	f := start(t)
	f.fill(f.create("users", "1"), 100, "value")
	_, err := f.command("backup.create", "p", "file:../elsewhere", "every=-", "keep=-")
	require.ErrorContains(t, err, "backup.dir")
	_, err = f.command("backup.create", "p", "file:x", "every=-", "keep=-", "nosuch")
	require.ErrorContains(t, err, "nosuch")
	done := f.backup("p", "file:x", "users")
	require.Empty(t, done.Last.Error)

	largest, size := "", int64(0)
	require.NoError(t, filepath.WalkDir(f.c.BackupDir(), func(path string, e fs.DirEntry, err error) error {
		if info, _ := e.Info(); err == nil && info.Mode().IsRegular() && info.Size() > size {
			largest, size = path, info.Size()
		}
		return err
	}))
	content, err := os.ReadFile(largest)
	require.NoError(t, err)
	content[len(content)/2] ^= 1
	require.NoError(t, os.WriteFile(largest, content, 0o600))
	_, err = f.command("backup.restore", "file:x", done.Last.ID, "users", "copy", "until=-", "replicas=-")
	require.NoError(t, err)
	f.c.Eventually("refusal", func() error {
		text, err := f.command("backup.restores")
		if err == nil && !strings.Contains(text, "does not match the manifest") {
			err = errors.New(text)
		}
		return err
	})
	_, err = f.command("backup.abandon", "copy")
	require.NoError(t, err)
	_, err = f.command("backup.restore", "file:x", "20200101-000000", "users", "copy", "until=-", "replicas=-")
	require.ErrorContains(t, err, "20200101-000000")
}

// TestPointInTime: a backup and the changes since make the table as it was at any moment,
// also if its shards were split in between.
func TestPointInTime(t *testing.T) {
	f := start(t)
	table := f.create("users", "1")
	require.NoError(t, f.admin.SetEnvs(f.ctx, "users", map[string]string{setting.KeepChanges: "600", "changes.archive": "file:pit"}))
	f.fill(table, 100, "old")
	f.c.Eventually("an archive", func() error {
		follower, err := table.Changes(f.ctx, client.ChangesOptions{})
		if err != nil {
			return err
		}
		return follower.Close()
	})
	base := f.backup("base", "file:pit", "users")
	require.Empty(t, base.Last.Error)
	until := func() time.Time { return time.UnixMilli(f.reach("file:pit", base.Last.ID, "users").UntilMS) }
	type moment struct {
		at      time.Time
		records map[string]string
	}
	var moments []moment
	for i := range 3 {
		f.fill(table, 50+i, fmt.Sprint("new", i))
		require.NoError(t, table.Del(f.ctx, fmt.Appendf(nil, "key%d", 60+i), []byte("s")))
		_, err := table.Incr(f.ctx, []byte("visits"), nil, 1)
		require.NoError(t, err)
		if i == 1 {
			_, err := f.command("shard.split", "users.0")
			require.NoError(t, err)
			f.c.Eventually("split", func() error {
				text, err := f.command("shard.list", "users")
				if err == nil && strings.Count(text, "serves") != 2 {
					err = errors.New(text)
				}
				return err
			})
		}
		written, err := table.GetRecord(f.ctx, []byte("visits"), nil)
		require.NoError(t, err)
		moments = append(moments, moment{written.Written, f.records(table)})
		time.Sleep(20 * time.Millisecond) // the next writes have later times
	}
	f.fill(table, 100, "newest")
	f.c.Eventually("archived changes", func() error {
		if at := until(); !at.After(moments[2].at) {
			return fmt.Errorf("up to %v", at)
		}
		return nil
	})
	_, err := f.command("backup.restore", "file:pit", base.Last.ID, "users", "x", fmt.Sprintf("until=%d", time.Now().Add(time.Hour).UnixMilli()), "replicas=-")
	require.ErrorContains(t, err, "archived up to")
	for i, m := range moments {
		name := fmt.Sprint("then", i)
		_, err := f.command("backup.restore", "file:pit", base.Last.ID, "users", name, fmt.Sprintf("until=%d", m.at.UnixMilli()), "replicas=-")
		require.NoError(t, err)
		f.c.Eventually("restored table", func() error { return f.admin.WaitReady(f.ctx, name) })
		require.Equal(t, m.records, f.records(f.admin.Client().Table(name)), name)
	}
}
