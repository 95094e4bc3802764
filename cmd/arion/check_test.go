package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/cmd/arion/dirlock"
	"github.com/arionkv/arion/internal/disks"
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
	out, err = checkFile(t, "replica", dir, "[backup]\ndir = '/dev/null'")
	require.NoError(t, err)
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
		{"replica", dir, "[tls]\nmode = 'only'", `"only" needs tls.certs`},
		{"replica", dir, "zome = 'a'", "node.zome"},
		{"meta", dir, "", "this server's own address"},
		{"replica", dir, "[tls]\ncerts = '" + dir + "'", "tls.certs"},
		{"replica", dir, "[backup]\nkey_file = '" + dir + "/key'", dir + "/key"},
		{"replica", dir, "[replica]\ndata_dirs = ['a:" + dir + "/typo']", "typo does not exist"},
		{"replica", dir, "[replica]\ndata_dirs = ['a:" + t.TempDir() + "', 'a:" + t.TempDir() + "']",
			"the tag a is already used by another disk"},
		{"replica", dir, "[replica]\ndata_dirs = ['" + used + "']", "is not empty"},
		{"replica", dir, "[replica]\nlog_dir = '" + dir + "/typo'", "replica.log_dir"},
		{"replica", dir, "memory = '4000000GB'", "lower node.memory"},
		{"replica", os.DevNull, "", "node.dir: /dev/null is not a directory"},
	} {
		_, err := checkFile(t, tc.role, tc.dir, tc.more)
		require.ErrorAs(t, err, new(usageError))
		require.ErrorContains(t, err, tc.want)
	}
}

func TestOpenServerStartsOnlyIfAllowed(t *testing.T) {
	const open = "[rpc]\nlisten = '0.0.0.0:34601'\nadvertise = 'db1:34601'\n[meta]\nservers = ['db1:34601']\n"
	for _, role := range []string{"meta", "replica"} {
		dir := filepath.Join(t.TempDir(), "data")
		_, refusal := checkFile(t, role, dir, open+"[tls]\nmode = 'require'")
		require.ErrorAs(t, refusal, new(usageError))
		require.ErrorContains(t, refusal, "set tls.certs")
		require.ErrorContains(t, refusal, `tls.mode = "accept"`)

		file := filepath.Join(t.TempDir(), "arion.toml")
		// A server that passed the check would fail at this directory, before it opens a port.
		require.NoError(t, os.WriteFile(file, []byte("[node]\ndir = '/dev/null/data'\n"+open), 0o600))
		root, _ := newRoot()
		root.SetArgs([]string{role, "--config", file})
		require.EqualError(t, root.Execute(), refusal.Error())

		out, err := checkFile(t, role, dir, open+"[tls]\nmode = 'accept'")
		require.NoError(t, err)
		require.Contains(t, out, `warning: tls.mode is "accept", so this server asks for no login`)
	}
}

func TestCheckAcceptsTheDisksThatAServerStartsWith(t *testing.T) {
	home, disk := filepath.Join(t.TempDir(), "new"), t.TempDir()
	settings := fmt.Sprintf("[replica]\ndata_dirs = [%q, %q]\nlog_dir = %[1]q", home, disk)
	_, err := checkFile(t, "replica", home, settings)
	require.NoError(t, err, "the node's own directory is created at the start")
	require.NoFileExists(t, filepath.Join(disk, "disk.json"))

	id, err := identity.Open(home, identity.RoleReplica, "arion")
	require.NoError(t, err)
	_, err = disks.Open(home, id.NodeID, []string{home, disk})
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(disk))
	_, err = checkFile(t, "replica", home, settings)
	require.NoError(t, err, "a server starts without a known disk")
}

func TestCheckWarnsOfAnotherServersCertificate(t *testing.T) {
	isolate(t)
	expect(t, "cert init", 0, "certs/ca.key")
	for hosts, warns := range map[string]bool{"10.0.0.2": true, "10.0.0.2 127.0.0.1": false, "n2.example.org": false, "": false} {
		expect(t, "cert node n2 "+hosts, 0, "certs/nodes/n2")
		out, err := checkFile(t, "replica", t.TempDir(), "[tls]\ncerts = 'certs/nodes/n2'")
		require.NoError(t, err)
		require.Equal(t, warns,
			strings.Contains(out, `certificate of "n2", which was not issued for the address 127.0.0.1`), hosts)
	}
}

func TestCheckWarnsOfAMissingBackupDirectory(t *testing.T) {
	shared := filepath.Join(t.TempDir(), "nfs")
	settings := fmt.Sprintf("[backup]\ndir = %q", shared)
	out, err := checkFile(t, "replica", t.TempDir(), settings)
	require.NoError(t, err)
	require.Contains(t, out, "warning: backup.dir: "+shared+" does not exist")

	require.NoError(t, os.Mkdir(shared, 0o700))
	out, err = checkFile(t, "replica", t.TempDir(), settings)
	require.NoError(t, err)
	require.NotContains(t, out, "warning")
}

func TestCheckWarnsOfMemory(t *testing.T) {
	out, err := checkFile(t, "replica", t.TempDir(), "memory = '1GB'\n[replica]\nblock_cache = '700MB'")
	require.NoError(t, err)
	require.Contains(t, out, "warning: replica.block_cache is 409MB instead of the configured 700MB")

	out, err = checkFile(t, "meta", t.TempDir(), "memory = '4000000GB'\n[rpc]\nlisten = '127.0.0.1:34601'")
	require.NoError(t, err)
	require.Contains(t, out, "the system may kill this process")
}
