package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// runOn runs a command line with the Makefile and the scripts, as a user who is not root. The made-up Linux system has
// all that the build needs, and no package manager. programs adds stand-ins to it, or replaces them.
func runOn(t *testing.T, programs map[string]string, line string) (string, error) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(dir, "scripts"), os.DirFS("../../scripts")))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "Makefile"), []byte(read(t, "../../Makefile")), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "state"), []byte("rocksdb liblua5.4\n"), 0o600))
	defaults := map[string]string{
		"uname": "echo Linux", "go": fakeGo, "git": "", "gcc": "", "clang": "",
		"g++": fakeCompiler, "clang++": fakeCompiler, "scripts/build.sh": "echo BUILT",
	}
	for _, set := range []map[string]string{defaults, programs} {
		for name, script := range set {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o700))
		}
	}
	for name := range strings.FieldsSeq("bash cat cp dirname env grep make mkdir rm sed sort tee tr") {
		path, err := exec.LookPath(name)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(path, filepath.Join(dir, name)))
	}
	cmd := exec.CommandContext(t.Context(), "bash", "-c", line)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + dir, "STATE=" + filepath.Join(dir, "state"), "ROCKSDB=7 . 8", "EUID=1000"}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestMacIsSentToAContainerBeforeTheBuild(t *testing.T) {
	mac := map[string]string{"uname": "echo Darwin"}
	for _, line := range []string{"make test", "make -j4 -k test", "make check", "scripts/cluster.sh start --dir d"} {
		said, err := runOn(t, mac, line)
		require.Error(t, err, line)
		require.Contains(t, said, "needs Linux")
		require.NotContains(t, said, "BUILT")
		commands := regexp.MustCompile(`(docker run|git config) .*`).FindAllString(said, -1)
		require.Len(t, commands, 2)
		for _, command := range commands {
			require.Contains(t, read(t, "../../docs/start/install.md"), command)
		}
	}
	said, err := runOn(t, mac, "make build")
	require.NoError(t, err, said)
	require.Contains(t, said, "BUILT")
}

func TestToolsOfTheTestsAreCheckedBeforeTheBuild(t *testing.T) {
	fedora := map[string]string{"dnf": fakeManager, "curl": ""}
	said, err := runOn(t, fedora, "make test")
	require.Error(t, err)
	require.Regexp(t, `(?s)needs the equivalents of the Debian packages iproute2 .*thrift-compiler.*container`, said)
	require.NotContains(t, said, "BUILT")

	said, err = runOn(t, fedora, "scripts/bootstrap.sh curl fio")
	require.NoError(t, err, said)
	require.Contains(t, said, "also needs the equivalents of the Debian packages fio;")
}

func TestSetUpWithoutRoot(t *testing.T) {
	for _, debian := range []map[string]string{{"apt-get": fakeManager}, {"apt-get": fakeManager, "sudo": "exit 1"}} {
		said, err := runOn(t, debian, "scripts/bootstrap.sh curl")
		require.Error(t, err)
		require.Regexp(t, `(?s)apt install curl.*Building without root`, said)
		require.NotContains(t, said, "universe")

		debian["curl"] = ""
		said, err = runOn(t, debian, "scripts/bootstrap.sh curl && scripts/bootstrap.sh --optional ccache")
		require.NoError(t, err, said)
		require.Empty(t, said)
	}
}

func TestOptionalPackageIsTriedAndMayFail(t *testing.T) {
	debian := map[string]string{"apt-get": `echo "$@"; [ "$1" = update ]`, "sudo": `[ "$1" = -n ] || "$@"`}
	said, err := runOn(t, debian, "scripts/bootstrap.sh --optional ccache")
	require.NoError(t, err, said)
	require.Regexp(t, "install -y .* ccache\nnote: going on without ccache", said)
}

func TestSetUpOffersANewerRocksDB(t *testing.T) {
	said, _, ok := system(t, "Linux", "6 . 11", "apt-get")
	require.False(t, ok)
	require.Regexp(t, `(?s)fetch-rocksdb.sh.*platforms.md, Building without root`, said)
	require.Contains(t, read(t, "../../docs/reference/platforms.md"), "\n## Building without root\n")
}

func TestClusterScriptRefusesABadNumber(t *testing.T) {
	for _, flag := range []string{"--metas", "--replicas", "--meta-port", "--replica-port"} {
		// sed ends a script that repeats its message.
		said, err := runOn(t, nil, "set -o pipefail; scripts/cluster.sh start --dir d "+flag+" x 2>&1 | sed 2q")
		require.Error(t, err)
		require.Equal(t, "error: "+flag+" needs a number, not 'x'\n", said)
	}
}

func TestMissingRootIsReportedBeforeTheBuild(t *testing.T) {
	said, err := runOn(t, map[string]string{"apt-get": fakeManager}, "make test")
	require.Error(t, err)
	require.Contains(t, said, "installing needs root")
	require.NotContains(t, said, "BUILT")
}

func TestUnusablePathIsReportedBeforeTheBuild(t *testing.T) {
	for name, usable := range map[string]bool{
		"arion (1)": false, "Ada's": false, "a&b": false, "my code": true, "José_1.3-rc+2": true,
	} {
		dir := filepath.Join(t.TempDir(), name)
		require.NoError(t, os.Mkdir(dir, 0o700))
		said, err := runOn(t, nil, fmt.Sprintf("cp -r Makefile scripts %q && make -C %[1]q build", dir))
		require.Equal(t, usable, err == nil, said)
		require.Equal(t, usable, strings.Contains(said, "BUILT"), said)
		require.Equal(t, !usable, strings.Contains(said, "Rename or move the directory"), said)
	}
}

func TestToolsAreRemovedFromAMovedCheckout(t *testing.T) {
	dir := t.TempDir()
	said, err := runOn(t, nil, fmt.Sprintf(`set -e
		cp -r Makefile scripts %q && cd %[1]q && mkdir old && cp -r Makefile scripts old
		make -C old build
		mkdir old/.build/{servers,tools,lua}
		cp -r old new
		make -C old build
		make -C new build`, dir))
	require.NoError(t, err, said)
	for _, name := range []string{"servers", "tools"} {
		require.DirExists(t, filepath.Join(dir, "old/.build", name))
		require.NoDirExists(t, filepath.Join(dir, "new/.build", name))
	}
	require.DirExists(t, filepath.Join(dir, "new/.build/lua"))
}

func TestLowLimitOnOpenFilesStopsOnlyTheTests(t *testing.T) {
	said, err := runOn(t, nil, "ulimit -n 1024; make test")
	require.Error(t, err)
	require.Contains(t, said, "the hard limit is 1024")
	require.NotContains(t, said, "BUILT")

	said, err = runOn(t, nil, "ulimit -n 1024; make build")
	require.NoError(t, err, said)
}

func TestEnvironmentOfTheTestsIsKnown(t *testing.T) {
	cmd := exec.Command("bash", "-ec", "source scripts/test/env.sh; env")
	cmd.Dir = t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(cmd.Dir, "scripts"), os.DirFS("../../scripts")))
	removed := []string{
		"ARION_CERT=/c", "ARION_META=db:1", "AWS_PROFILE=p", "NO_COLOR=1", "LC_ALL=xx_XX.UTF-8",
		"GOWORK=off", "GOMAXPROCS=auto", "OMP_NUM_THREADS=1", "FORCE_COLOR=1", "PYTHONSAFEPATH=1",
		"TMPDIR=" + cmd.Dir, // too long
	}
	kept := []string{"ARION_SEED=7", "GOFLAGS=-p=1", "GOTMPDIR=/tmp", "PYTHONPATH=/p"}
	cmd.Env = slices.Concat(removed, kept, []string{"TZ=Asia/Kathmandu", "PATH=" + os.Getenv("PATH")})
	out, err := cmd.Output()
	require.NoError(t, err)
	variables := strings.Split(string(out), "\n")
	require.Subset(t, variables, append(kept, "TZ=UTC"))
	for _, variable := range removed {
		require.NotContains(t, variables, variable)
	}
}
