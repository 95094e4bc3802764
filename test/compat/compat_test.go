// Package compat opens data directories of newer releases, which are refused.
package compat

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
)

// made makes a directory of a onebox with a table, once, and gives copies of it.
func made(t *testing.T) func() string {
	t.Helper()
	dir := t.TempDir()
	args := launch.OneboxArgs(dir, ports.Reserve(t, 4), "--table", "kept:2")
	launch.Ready(t, exec.Command(cluster.Binary(t), args...)).End(syscall.SIGKILL)
	return func() string {
		to := filepath.Join(t.TempDir(), "onebox")
		require.NoError(t, os.CopyFS(to, os.DirFS(dir)))
		return to
	}
}

const newerFormat = 99

// TestNewerRefused: a file of a newer format is named with what it has, what this
// build knows, and what to do.
func TestNewerRefused(t *testing.T) {
	another := made(t)
	for _, file := range []string{
		"onebox.json",
		"meta1/node.json", "meta1/meta.json", "meta1/raft/settings.json",
		"replica1/node.json", "replica1/obeyed.json", "replica1/raft/settings.json", "replica1/shards/1.0.*/replica.json",
	} {
		t.Run(file, func(t *testing.T) {
			dir := another()
			found, err := filepath.Glob(filepath.Join(dir, filepath.FromSlash(file)))
			require.NoError(t, err)
			require.Len(t, found, 1)
			path := found[0]
			raise(t, path)
			before, err := os.ReadFile(path)
			require.NoError(t, err)
			// A server that cannot open one replica goes on with the others, so it need not end.
			box := launch.Start(t, exec.Command(cluster.Binary(t), "onebox", "--dir", dir, "--table", "kept:2"))
			line := box.Await(regexp.QuoteMeta(path) + " has format 99")
			require.Contains(t, line, "this build supports")
			require.Contains(t, line, "release")
			after, err := os.ReadFile(path)
			require.NoError(t, err)
			require.Equal(t, string(before), string(after), "it stays as it is")
		})
	}
}

// raise gives a file of JSON a format of the future.
func raise(t *testing.T, path string) {
	raw, err := os.ReadFile(path)
	require.NoError(t, err)
	fields := map[string]any{}
	require.NoError(t, json.Unmarshal(raw, &fields))
	require.Contains(t, fields, "format")
	fields["format"] = newerFormat
	raw, err = json.Marshal(fields)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, raw, 0o644))
}
