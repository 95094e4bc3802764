package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Stand-ins for a system's programs. They share the file $STATE, which lists the installed packages.
const (
	fakeManager  = `echo "${0##*/} $*" | tee -a "$STATE"`
	fakeGo       = `echo go1.26.3`
	fakeCompiler = `has() { grep -q -- "$1" "$STATE"; }
case "$* $(cat)" in
  *rocksdb/version.h*) has rocksdb && echo "VALUE $ROCKSDB" ;;
  *LUA_VERSION_RELEASE*) echo 'VALUE "8"' ;;
  *lua.h*) has lua && echo VALUE 504 ;;
  *-llua5.4*) has lua@5.4 || has liblua5.4 || test -L .build/lib/liblua5.4.so ;;
  *-print-file-name=liblua-5.4.so*) echo /usr/lib64/liblua-5.4.so ;;
esac`
)

// system runs the set-up twice on a made-up system that has Go, a compiler and these further
// programs. It returns what each run has printed, and whether the last has succeeded.
func system(t *testing.T, kernel, rocksdb string, managers ...string) (first, second string, ok bool) {
	return systemWithGo(t, fakeGo, kernel, rocksdb, managers...)
}

func systemWithGo(t *testing.T, fakeGo, kernel, rocksdb string, managers ...string) (first, second string, ok bool) {
	dir := t.TempDir()
	programs := map[string]string{"uname": "echo " + kernel, "sudo": `"$@"`, "go": fakeGo, "git": "", "make": "", "gcc": "", "clang": "", "g++": fakeCompiler, "clang++": fakeCompiler}
	for _, name := range managers {
		programs[name] = fakeManager
	}
	for name, script := range programs {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o700))
	}
	for _, name := range []string{"cat", "dirname", "env", "grep", "ln", "mkdir", "rm", "sed", "sort", "tee", "tr"} {
		path, err := exec.LookPath(name)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(path, filepath.Join(dir, name)))
	}
	require.NoError(t, os.CopyFS(filepath.Join(dir, "scripts"), os.DirFS("../../scripts")))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "state"), nil, 0o600))
	run := func() string {
		cmd := exec.Command("bash", filepath.Join(dir, "scripts/bootstrap.sh"))
		cmd.Env = []string{"PATH=" + dir, "STATE=" + filepath.Join(dir, "state"), "ROCKSDB=" + rocksdb}
		out, err := cmd.CombinedOutput()
		ok = err == nil
		return string(out)
	}
	first, second = run(), run()
	return first, second, ok
}

func TestSetUpInstallsWhatIsMissingOnce(t *testing.T) {
	for _, tc := range []struct{ kernel, manager, rocksdb, want string }{
		{"Linux", "apt-get", "7 . 8", "apt-get install -y -q --no-install-recommends librocksdb-dev liblua5.4-dev\n"},
		{"Linux", "dnf", "10 . 2", "dnf install -y rocksdb-devel lua-devel\n"},
		{"Darwin", "brew", "7 . 10", "brew install rocksdb lua@5.4\n"},
	} {
		first, second, ok := system(t, tc.kernel, tc.rocksdb, tc.manager)
		require.Contains(t, first, tc.want)
		require.NotContains(t, first, "error")
		require.Empty(t, second)
		require.True(t, ok)
	}
}

func TestSetUpNamesWhatItCannotInstall(t *testing.T) {
	said, _, ok := system(t, "Linux", "6 . 11", "apt-get")
	require.False(t, ok)
	require.Contains(t, said, "RocksDB 7.8 or newer, headers and library (headers found: 6.11)")
	require.NotContains(t, said, "Lua 5.4")

	said, _, ok = system(t, "Linux", "9 . 1")
	require.False(t, ok)
	require.Regexp(t, `(?s)nothing was installed.*RocksDB 7.8.*Lua 5.4`, said)
}

func TestSetUpReplacesAnUntestedGo(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(root, "bin"), 0o700))
	run := func(fetching, fetchedSays string) (first, second string) {
		require.NoError(t, os.WriteFile(filepath.Join(root, "bin/go"), []byte("#!/bin/sh\necho "+fetchedSays), 0o700))
		newer := `if [ -z "$GOTOOLCHAIN" ]; then echo go1.99rc1; else ` + fetching + "; fi"
		first, second, ok := systemWithGo(t, newer, "Linux", "7 . 8", "apt-get")
		require.True(t, ok, first)
		return first, second
	}
	first, second := run("echo "+root, "go1.27.9")
	require.Regexp(t, "Go 1.99 is newer .* so the build takes Go 1", first)
	require.Empty(t, second)

	first, _ = run("echo no network >&2; exit 1", "")
	require.Regexp(t, "warning: Go 1.99 is newer .* cannot be used instead:\nno network", first)

	first, _ = run("echo "+root, "go1.99.0")
	require.Contains(t, first, "GOTOOLCHAIN or GOROOT selects the newer Go")
}
