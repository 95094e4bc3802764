package deploy

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// pinned returns a variable of scripts/versions.sh.
func pinned(t *testing.T, name string) string {
	out, err := exec.Command("bash", "-euc", read(t, "../../scripts/versions.sh")+"echo $"+name).Output()
	require.NoError(t, err)
	return strings.TrimSpace(string(out))
}

func TestDockerfileBuildsWhatThePackagesHave(t *testing.T) {
	dockerfile := read(t, "../../deploy/docker/Dockerfile")
	require.Contains(t, dockerfile, "\nFROM golang:"+pinned(t, "go_release")+"-")
	require.Contains(t, dockerfile, "\nARG ROCKSDB\nRUN scripts/build-static.sh && scripts/release/notices.sh ")
}

func TestStaticBuildNeverFallsBackToAnotherEngine(t *testing.T) {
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

func TestOutdatedVersionsStopARelease(t *testing.T) {
	current := map[string]string{
		"go": "echo " + pinned(t, "go_release"), "apt-get": "", "apt-cache": "echo '  Candidate: 2'",
		"dpkg-query": "printf 2", "dpkg": `[ "$2" -lt "$4" ]`,
	}
	for name, tc := range map[string]struct {
		programs      map[string]string
		env, want     string
		wantToSucceed bool
	}{
		"current":     {nil, "", "^$", true},
		"newer Go":    {map[string]string{"go": "echo 1.99.100"}, "", "error: Go .* older than 1.99.100", false},
		"older Go":    {map[string]string{"go": "echo 1.26.9"}, "", "^$", true},
		"newer glibc": {map[string]string{"dpkg-query": "printf 1"}, "", "--only-upgrade libc6-dev", false},
		"override":    {map[string]string{"dpkg-query": "printf 1"}, "ALLOW_OUTDATED=1", "warning: zlib1g-dev", true},
		"offline": {
			map[string]string{"go": "exit 1", "apt-get": "exit 100"}, "", "^(warning: cannot look up .*\n){2}$", true,
		},
	} {
		programs := maps.Clone(current)
		maps.Copy(programs, tc.programs)
		said, err := runOn(t, programs, tc.env+" scripts/release/check-updates.sh")
		require.Equal(t, tc.wantToSucceed, err == nil, "%s: %s", name, said)
		require.Regexp(t, tc.want, said, name)
	}
}
