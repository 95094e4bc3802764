package backup_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/repl"
)

// shell runs a script that is to end with the status, and gives what it printed.
func (f *fixture) shell(status int, script string) string {
	f.Helper()
	var out bytes.Buffer
	s := &command.Session{Metas: f.c.Metas(), Timeout: 30 * time.Second, Yes: true, Printer: &render.Printer{Out: &out, Err: &out, Format: render.Table}}
	defer s.Close()
	got := repl.Script(f.ctx, s, repl.Options{Name: "script"}, strings.NewReader(script))
	require.Equal(f, status, got, out.String())
	return out.String()
}

// await repeats a script until its output matches, and gives the submatches.
func (f *fixture) await(script, pattern string) (found []string) {
	f.Helper()
	f.c.Eventually(pattern, func() error {
		out := f.shell(0, script)
		if found = regexp.MustCompile(pattern).FindStringSubmatch(out); found == nil {
			return errors.New(out)
		}
		return nil
	})
	return found[1:]
}

// TestAccidents: a table with shards of unequal sizes is cleared, and then dropped. The preview
// names both moments, and each is restored with the last write before it.
func TestAccidents(t *testing.T) {
	t.Parallel()
	f := start(t)
	table := f.create("users", "1")
	f.shell(0, "use users; set_app_envs changes.keep 600; set_app_envs changes.archive file:x; shard split users.0 3000")
	f.await("shard list users", `(?s)serving.*serving`)
	f.c.Eventually("kept changes", func() error {
		follower, err := table.Changes(f.ctx, client.ChangesOptions{})
		if err != nil {
			return err
		}
		return follower.Close()
	})
	f.fill(table, 40, "old")
	f.shell(0, "backup create all --to file:x --wait")
	var before []map[string]string
	for i, accident := range []string{"use users; clear_data", "drop users"} {
		f.fill(table, 20+i, accident)
		before = append(before, f.records(table))
		f.shell(0, accident)
	}
	moments := f.await("backup restore file:x users --dry-run", `clear_data at .* --until (\S+)\n.*table dropped at .* --until (\S+)`)
	f.c.Eventually("the archive of both shards", func() error {
		reach, _ := time.Parse(time.RFC3339, f.await("backup restore file:x users --dry-run", `up to (\S+)`)[0])
		if drop, err := time.Parse(time.RFC3339, moments[1]); err != nil || reach.Before(drop) {
			return errors.New(reach.String())
		}
		return nil
	})
	for i, name := range []string{"uncleared", "undropped"} {
		f.shell(0, "backup restore file:x users --wait -r 1 --as "+name+" --until "+moments[i])
		require.Equal(t, before[i], f.records(f.admin.Client().Table(name)), name)
	}
	require.Contains(t, f.shell(1, "backup restore file:x users --as uncleared"), "already")

	files, err := filepath.Glob(filepath.Join(f.c.BackupDir(), "x", "files", "*", "*"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(files[0], []byte("foreign"), 0o600))
	require.Contains(t, f.shell(1, "backup restore file:x users --as half --wait"), filepath.Base(files[0]))
	require.NotContains(t, f.shell(0, "job list; ls"), "half")
	require.NoError(t, os.Remove(files[0]))
	require.Contains(t, f.shell(1, "backup restore file:x users --dry-run"), filepath.Base(files[0]))
}
