package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/cmd/arion/dirlock"
	"github.com/arionkv/arion/internal/identity"
)

// checkFile runs --check on a file whose node.dir is dir, followed by more.
func checkFile(t *testing.T, role, dir, more string) (string, error) {
	file := filepath.Join(t.TempDir(), "arion.toml")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "[node]\ndir = %q\n%s", dir, more), 0o600))
	root, _ := newRoot()
	var out strings.Builder
	root.SetOut(&out)
	root.SetArgs([]string{role, "--config", file, "--check"})
	err := root.Execute()
	return out.String(), err
}

func TestCheckChangesNothingAndRunsBesideTheServer(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a", "b")
	out, err := checkFile(t, "replica", dir, "")
	require.NoError(t, err)
	require.Equal(t, "the settings are valid for a replica server at 127.0.0.1:34801\n", out)
	require.NoDirExists(t, filepath.Dir(dir))
	require.True(t, neverUsed(dir))

	lock, err := dirlock.Acquire(dir)
	require.NoError(t, err)
	defer lock.Release()
	require.False(t, neverUsed(dir))
	out, err = checkFile(t, "replica", dir, "[raft]\nlog_shards = 4\n[tls]\nmode = 'only'\n[backup]\ndir = '/dev/null'")
	require.NoError(t, err)
	require.Contains(t, out, "warning: raft.log_shards")
	require.Contains(t, out, "warning: tls.mode has no effect without tls.certs")
	require.Contains(t, out, "warning: backup.dir: /dev/null is not a directory")
}

func TestCheckNamesWhatWouldStopTheServer(t *testing.T) {
	dir, used := t.TempDir(), t.TempDir()
	_, err := identity.Open(used, identity.RoleMeta, "arion")
	require.NoError(t, err)
	for _, tc := range []struct{ role, dir, more, want string }{
		{"replica", used, "", "belongs to a meta server"},
		{"meta", used, "cluster = 'other'\n[rpc]\nlisten = '127.0.0.1:34601'", `belongs to cluster "arion"`},
		{"replica", dir, "[raft]\nlisten = '127.0.0.1:34801'", "rpc.listen and raft.listen are both"},
		{"replica", dir, "zome = 'a'", "node.zome"},
		{"meta", dir, "", "this server's own address"},
		{"replica", dir, "[tls]\ncerts = '" + dir + "'", "tls.certs"},
		{"replica", dir, "[backup]\nkey_file = '" + dir + "/key'", dir + "/key"},
		{"replica", os.DevNull, "", "node.dir: /dev/null is not a directory"},
	} {
		_, err := checkFile(t, tc.role, tc.dir, tc.more)
		require.ErrorAs(t, err, new(usageError))
		require.ErrorContains(t, err, tc.want)
	}
}
