package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/tier"
)

// pinned returns a variable of scripts/versions.sh.
func pinned(t *testing.T, name string) string {
	out, err := exec.Command("bash", "-euc", read(t, "../../scripts/versions.sh")+"echo $"+name).Output()
	require.NoError(t, err)
	return strings.TrimSpace(string(out))
}

func TestDockerfileBuildsWhatThePackagesHave(t *testing.T) {
	tier.NeverRace(t, "drives other processes")
	dockerfile := read(t, "../../deploy/docker/Dockerfile")
	require.Contains(t, dockerfile, "\nFROM golang:"+pinned(t, "go_release")+"-")
	require.Contains(t, dockerfile, "\nARG ROCKSDB\nRUN scripts/build-static.sh && scripts/notices.sh ")
}

func TestStaticBuildNeverFallsBackToAnotherEngine(t *testing.T) {
	tier.NeverRace(t, "drives other processes")
	// The machine has no micromamba. Its Go prints what it was told to build with.
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(dir, "scripts"), os.DirFS("../../scripts")))
	for name, script := range map[string]string{
		"go": `echo "built with $GOTOOLCHAIN$CGO_LDFLAGS"`, "scripts/bootstrap.sh": "", "scripts/fetch-lua.sh": "",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o700))
	}
	for _, name := range []string{"bash", "dirname", "uname"} {
		path, err := exec.LookPath(name)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(path, filepath.Join(dir, name)))
	}
	build := func(rocksdb string) (string, error) {
		cmd := exec.Command("bash", filepath.Join(dir, "scripts/build-static.sh"))
		cmd.Env = []string{"PATH=" + dir, "ROCKSDB=" + rocksdb}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}

	said, err := build("")
	require.Error(t, err)
	require.Contains(t, said, "RocksDB "+pinned(t, "rocksdb_release")+" comes from conda-forge: install micromamba")
	require.NotContains(t, said, "built")

	said, err = build("system")
	require.NoError(t, err, said)
	require.Equal(t, "built with go"+pinned(t, "go_release")+"\n", said)
}
