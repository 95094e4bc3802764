package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/test/tier"
)

var versionFiles = []string{
	"internal/version/version.go", "clients/c/Makefile", "clients/python/arion/__init__.py",
	"clients/python-ikv/setup.py", "deploy/helm/arion/Chart.yaml",
	"clients/python-ikv/README.md", "docs/operating/kubernetes.md", "docs/start/install.md",
}

// fakeMakefile records its targets. A target also runs the command in the variable on_TARGET.
const fakeMakefile = `
CHAOS_RUN ?= .
CHAOS_SPLITS ?= 6
CHAOS_TIME ?= 10m
LAST_RELEASE ?= 7b290270
release-files:
	echo $@ >>.build/made
	mkdir -p bin/static bin/packages
	mktemp -u | tee bin/static/arion >bin/packages/arion.deb
	cd bin/packages && sha256sum arion.deb >SHA256SUMS
.DEFAULT:
	echo $@ >>.build/made
	$(on_$(subst -,_,$@))
`

// checkout is a git repository with the real scripts of a release, and fakeMakefile.
type checkout struct {
	t   *testing.T
	dir string
}

func newCheckout(t *testing.T) checkout {
	t.Parallel()
	c := checkout{t, t.TempDir()}
	files := map[string]string{"Makefile": fakeMakefile, "CHANGELOG.md": "## " + version.Release + "\nNews.\n"}
	copied := []string{
		".ci/run", ".gitignore", "scripts/record-tested.sh", "scripts/release.sh", "scripts/unprivileged.sh",
		"scripts/version.sh",
	}
	for _, name := range append(copied, versionFiles...) {
		text, err := os.ReadFile("../../" + name)
		require.NoError(t, err)
		files[name] = string(text)
	}
	for name, text := range files {
		require.NoError(t, os.MkdirAll(filepath.Join(c.dir, filepath.Dir(name)), 0o700))
		// A child writes it: a file that this process has open while another test forks could not be executed.
		write := exec.Command("sh", "-c", `cat >"$0" && chmod +x "$0"`, filepath.Join(c.dir, name))
		write.Stdin = strings.NewReader(text)
		require.NoError(t, write.Run())
	}
	c.passes("mkdir .build; git init; git config user.name test; git config user.email test@example.com")
	c.passes("git add .; git commit -m first")
	return c
}

func (c checkout) run(script string) (string, error) {
	cmd := exec.Command("bash", "-ec", script)
	cmd.Dir = c.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1"}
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

// made returns the targets that were made since the last call.
func (c checkout) made() []string { return strings.Fields(c.passes("cat .build/made; : >.build/made")) }

func TestReleaseContinuesAtTheFailedStage(t *testing.T) {
	tier.NeverRace(t, "drives other processes")
	c := newCheckout(t)
	c.fails("on_test_upgrade=false scripts/release.sh", "the stage upgrade has failed")
	before := c.made()
	require.Equal(t, []string{"check-updates", "release-files", "test-failover", "test-upgrade"}, before)

	c.fails("scripts/release.sh", "write the cause into .build/release/upgrade.cause")
	require.Empty(t, c.made())

	c.passes("echo it had to do with a full disk >.build/release/upgrade.cause")
	require.Contains(t, c.passes("CHAOS_TIME=1h scripts/release.sh"), "To release")
	after := c.made()
	require.Equal(t, "test-upgrade", after[0])
	require.Equal(t, "test-deep", after[len(after)-1])
	makefile, err := os.ReadFile("../../Makefile")
	require.NoError(t, err)
	for _, target := range append(before, after...) {
		require.Contains(t, string(makefile), "\n"+target+":")
	}

	summary := c.passes("scripts/release.sh")
	require.Regexp(t, `faults +passed +\d+ s CHAOS_TIME=1h\n`, summary)
	require.Contains(t, summary, "upgrade: it had to do with a full disk\n")
	require.Empty(t, c.made())
	c.fails("echo >bin/packages/arion.deb; scripts/release.sh", "bin/packages has changed")
}

func TestAShortenedStageIsStillToDo(t *testing.T) {
	tier.NeverRace(t, "drives other processes")
	c := newCheckout(t)
	require.NotContains(t, c.passes("CHAOS_RUN=None LAST_RELEASE=27172dca scripts/release.sh"), "To release")
	for variable, stage := range map[string]string{
		"CHAOS_TIME=599s": "faults", "CHAOS_TIME=900ms": "faults", "CHAOS_SPLITS=5": "splits",
	} {
		require.Regexp(t, stage+` +to do; shortened +\d+ s `+variable, c.passes(variable+" scripts/release.sh "+stage))
	}
	c.made()
	const whole = "CHAOS_TIME=9m60s CHAOS_SPLITS=10 CHAOS_RUN=. ARION_SEED=7"
	require.Contains(t, c.passes(whole+" scripts/release.sh"), "To release")
	require.Equal(t, []string{"test-upgrade", "test-kubernetes", "chaos-faults", "chaos-splits"}, c.made())
}

func TestReleaseStampsHoldForOneProgramAndCommit(t *testing.T) {
	tier.NeverRace(t, "drives other processes")
	c := newCheckout(t)
	for _, change := range []string{":", "echo >bin/static/arion", "rm -r bin/packages", "git commit --amend -m new"} {
		require.NotContains(t, c.passes(change+"; scripts/release.sh kubernetes"), "To release")
		require.Equal(t, []string{"check-updates", "release-files", "test-kubernetes"}, c.made(), change)
	}
	for _, change := range []string{"echo >bin/static/arion", "git commit --amend -m newer", "touch stray"} {
		c.fails("on_test_asan='"+change+"' scripts/release.sh asan", "its result does not count")
	}
}

func TestReleaseGivesItsProgramToStagesAndRunsCIOnce(t *testing.T) {
	tier.NeverRace(t, "drives other processes")
	c := newCheckout(t)
	c.passes(`on_test_kubernetes='test $$SKIPS = release && cmp $$ARION_BIN bin/static/arion' scripts/release.sh kubernetes`)
	c.fails("on_test=false scripts/release.sh ci", "the stage ci has failed")
	c.passes(".ci/run; echo a full disk >.build/release/ci.cause")
	c.passes("on_test=false scripts/release.sh ci")
}

func TestReleaseFromTwoTerminals(t *testing.T) {
	tier.NeverRace(t, "drives other processes")
	c := newCheckout(t)
	// Each of these two stages can end only while the other runs.
	c.passes(`mkfifo .build/meeting
		on_test_kubernetes='timeout 120 cat .build/meeting' scripts/release.sh kubernetes &
		on_test_asan='timeout 120 tee .build/meeting' scripts/release.sh asan
		wait $!`)
	want := []string{"check-updates", "release-files", "test-kubernetes", "test-asan"}
	require.ElementsMatch(t, want, c.made())
	c.passes("on_test_failover='! flock --shared --nonblock .build/release/lock true' scripts/release.sh failover")
}

func TestChecksBesideTheTestsCount(t *testing.T) {
	tier.NeverRace(t, "drives other processes")
	c := checkout{t, "../.."}
	require.Regexp(t, `(?s)\ntested\n.*\n42\n$`, c.passes("scripts/beside.sh 'expr 40 + 2' echo tested"))
	c.fails("scripts/beside.sh 'ls absent' true", "No such file")
	c.fails("scripts/beside.sh 'expr 40 + 2' false", "\n42\n")
}

func TestReleaseRefusesATreeThatIsNotReady(t *testing.T) {
	tier.NeverRace(t, "drives other processes")
	c := newCheckout(t)
	c.passes("scripts/release.sh --check")
	c.fails("scripts/release.sh chaos", "one of the stages: build")
	c.fails("ROCKSDB=system scripts/release.sh", "unset ROCKSDB")
	c.fails("GOFLAGS='-trimpath -short' scripts/release.sh", "would leave out tests")
	for _, name := range versionFiles {
		c.fails("sed -i 's/"+version.Release+"/&1/' "+name+"; scripts/release.sh --check", name)
		c.passes("git checkout .")
	}
	c.passes("touch stray")
	c.fails("scripts/release.sh --check", "the tree has changes")
}
