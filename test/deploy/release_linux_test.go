package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/test/cluster"
)

var versionFiles = []string{
	"internal/version/version.go", "clients/c/Makefile", "clients/python/arion/__init__.py",
	"clients/python-ikv/setup.py", "deploy/helm/arion/Chart.yaml",
	"clients/python-ikv/README.md", "docs/operating/kubernetes.md", "docs/start/install.md",
}

// recorder stands in for a script. It records the name that the script gives it, and runs the command in the variable
// on_NAME.
const recorder = `#!/bin/bash
record() {
	echo "$1" >>.build/made
	local hook=on_${1//-/_}
	eval "${!hook}"
}
`

const fakeStages = recorder + `
if [[ $1 == build ]]; then
	mkdir -p bin/static bin/packages
	mktemp -u | tee bin/static/arion >bin/packages/arion.deb
	echo "glibc ${GLIBC:-1}" >bin/packages/THIRD-PARTY-NOTICES.txt
	(cd bin/packages && sha256sum arion.deb >SHA256SUMS)
fi
record "$1"
`

// checkout is a git repository with the real scripts of a release, except for those that build or test something.
type checkout struct {
	t   *testing.T
	dir string
}

func newCheckout(t *testing.T) checkout {
	cluster.DependOnCheckout()
	t.Parallel()
	c := checkout{t, t.TempDir()}
	c.copy(".ci/run", ".gitignore", "scripts/release.sh", "scripts/test-full.sh", "scripts/versions.sh",
		"scripts/release/inputs.sh", "scripts/release/version.sh", "scripts/test/packages.sh")
	c.copy(versionFiles...)
	c.write(map[string]string{
		"CHANGELOG.md":                     "## " + version.Release + "\nNews.\n",
		"Makefile":                         ".PHONY: test\ntest .DEFAULT:\n\t@scripts/record $@\n",
		"go.mod":                           "module example.com/m\n",
		"scripts/record":                   recorder + `record "$1"`,
		"scripts/release/check-updates.sh": recorder + "record check-updates",
		"scripts/release/stages.sh":        fakeStages,
		"scripts/setup/tests.sh":           "#!/bin/sh",
		"test/helm/helm_test.go":           "package helm\nimport _ \"example.com/m/test/launch\"\n",
		"test/launch/launch.go":            "package launch\n",
	})
	c.passes("mkdir .build; git init; git config user.name test; git config user.email test@example.com")
	c.passes("git add .; git commit -m first")
	return c
}

func (c checkout) copy(names ...string) {
	for _, name := range names {
		c.write(map[string]string{name: read(c.t, "../../"+name)})
	}
}

func (c checkout) write(files map[string]string) {
	for name, text := range files {
		require.NoError(c.t, os.MkdirAll(filepath.Join(c.dir, filepath.Dir(name)), 0o700))
		// A child writes it: a file that this process has open while another test forks could not be executed.
		write := exec.Command("sh", "-c", `cat >"$0" && chmod +x "$0"`, filepath.Join(c.dir, name))
		write.Stdin = strings.NewReader(text)
		require.NoError(c.t, write.Run())
	}
}

func (c checkout) run(script string) (string, error) {
	cmd := exec.Command("bash", "-ec", script)
	cmd.Dir = c.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1", "HOME=" + c.t.TempDir()}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (c checkout) passes(script string) string {
	c.t.Helper()
	out, err := c.run(script)
	require.NoError(c.t, err, out)
	return out
}

func (c checkout) fails(script, message string) {
	c.t.Helper()
	out, err := c.run(script)
	require.Error(c.t, err, out)
	require.Contains(c.t, out, message)
	require.NotContains(c.t, out, "To release")
}

// made returns the names that were recorded since the last call.
func (c checkout) made() []string { return strings.Fields(c.passes("cat .build/made; : >.build/made")) }

func TestReleaseContinuesAtTheFailedStage(t *testing.T) {
	c := newCheckout(t)
	c.fails("on_units=false scripts/release.sh", "the stage units has failed")
	require.Equal(t, []string{"check-updates", "build", "ci", "units"}, c.made())

	c.fails("scripts/release.sh", "write the cause into .build/release/units.cause")
	require.Empty(t, c.made())

	c.passes("echo it had to do with a full disk >.build/release/units.cause")
	require.Contains(t, c.passes("scripts/release.sh"), "To release")
	after := c.made()
	require.Equal(t, "units", after[0])
	require.Equal(t, "source", after[len(after)-1])
	functions := read(t, "../../scripts/test-full.sh") + read(t, "../../scripts/release/stages.sh")
	for _, stage := range after {
		require.Regexp(t, `\n(part|stage)_`+stage+`\(\) `, functions)
	}

	summary := c.passes("scripts/release.sh")
	require.Regexp(t, `chaos +passed +\d+ s on \w{12}\n`, summary)
	require.Contains(t, summary, "units: it had to do with a full disk\n")
	require.Empty(t, c.made())
	c.fails("echo >bin/packages/arion.deb; scripts/release.sh", "bin/packages has changed")
}

func TestReleaseRefusesToShortenAStage(t *testing.T) {
	c := newCheckout(t)
	for _, name := range []string{"CHAOS_RUN", "CHAOS_TIME", "SIM_TIME", "PACKAGES"} {
		c.fails(name+"=1 scripts/release.sh", "unset "+name)
	}
	c.passes("ARION_SEED=7 scripts/release.sh --check")
}

func TestReleaseRepeatsAStageOnlyIfItsInputsChange(t *testing.T) {
	c := newCheckout(t)
	const release = "; scripts/release.sh kubernetes engine units"
	commit := func(file string) string {
		return "mkdir -p " + filepath.Dir(file) + "; echo >>" + file + "; git add .; git commit -m next"
	}
	for _, tc := range []struct{ change, repeated string }{
		{":", "kubernetes engine units"},
		{"echo >bin/static/arion", ""},
		{"rm -r bin/packages", ""},
		{"git commit --amend -m reworded", ""},
		{commit("docs/guides/go.md"), "units"},
		{commit("kv/key_test.go"), "units"},
		{commit("test/sim/sim.go"), "units"},
		{commit("test/launch/testdata/file"), "kubernetes units"},
		{commit("test/launch/launch.go"), "kubernetes units"},
		{commit("test/helm/helm_test.go"), "kubernetes units"},
		{commit("docs/operating/kubernetes.md"), "kubernetes units"},
		{commit("replica/engine/rocks/store_test.go"), "engine units"},
		{commit("kv/key.go"), "kubernetes engine units"},
		{commit("deploy/helm/arion/values.yaml"), "kubernetes engine units"},
		{"rm -r bin; export GLIBC=2", "kubernetes engine units"},
	} {
		require.NotContains(t, c.passes(tc.change+release), "To release")
		require.Equal(t, strings.Fields("check-updates build "+tc.repeated), c.made(), tc.change)
	}
	for _, change := range []string{"echo >bin/static/arion", "git commit --amend -m newer", "touch stray"} {
		c.fails("on_asan='"+change+"' scripts/release.sh asan", "its result does not count")
	}
}

func TestInputsOfTheStagesExist(t *testing.T) {
	c := checkout{t, "../.."}
	paths := c.passes(`source scripts/release/inputs.sh; echo "${reads[*]}"`)
	for path := range strings.FieldsSeq(paths) {
		if !strings.HasPrefix(path, "*") {
			_, err := os.Stat("../../" + path)
			require.NoError(t, err)
		}
	}
}

func TestReleaseGivesItsProgramToStagesAndRunsCIOnce(t *testing.T) {
	c := newCheckout(t)
	c.copy("scripts/release/stages.sh")
	c.write(map[string]string{"scripts/test-full.sh": recorder + `record "$1"`})
	c.passes("git commit -am real")
	c.passes(`on_upgrade='[[ $CI && $ARION_BIN == $PWD/bin/static/arion ]]' scripts/release/stages.sh upgrade`)
	require.Equal(t, []string{"upgrade"}, c.made())

	gate := []string{"setup", "test", "lint", "test-cluster"}
	c.fails("on_lint=false scripts/release/stages.sh ci", "FAILED")
	require.Equal(t, gate, c.made(), "a failure must not stop the later steps")
	c.passes(".ci/run")
	require.Equal(t, gate, c.made())
	c.passes("scripts/release/stages.sh ci")
	require.Empty(t, c.made())
}

func TestReleaseFromTwoTerminals(t *testing.T) {
	c := newCheckout(t)
	// Each of these two stages can end only while the other runs.
	c.passes(`mkfifo .build/meeting
		on_kubernetes='timeout 120 cat .build/meeting' scripts/release.sh kubernetes &
		on_asan='timeout 120 tee .build/meeting' scripts/release.sh asan
		wait $!`)
	require.ElementsMatch(t, []string{"check-updates", "build", "kubernetes", "asan"}, c.made())
	c.passes("on_failover='! flock --shared --nonblock .build/release/lock true' scripts/release.sh failover")
}

func TestReleaseRefusesATreeThatIsNotReady(t *testing.T) {
	c := newCheckout(t)
	c.passes("scripts/release.sh --check")
	c.fails("scripts/release.sh all", "one of the stages: build")
	c.fails("ROCKSDB=system scripts/release.sh", "unset ROCKSDB")
	c.fails("GOFLAGS='-trimpath -short' scripts/release.sh", "would leave out tests")
	for _, name := range versionFiles {
		c.fails("sed -i 's/"+version.Release+"/&1/' "+name+"; scripts/release.sh --check", name)
		c.passes("git checkout .")
	}
	c.passes("touch stray")
	c.fails("scripts/release.sh --check", "the tree has changes")
}
