package released

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

// TestSeparateServersConvertOnlyWhenTold takes the steps of docs/operating/upgrading.md with a killed
// cluster of the first release.
func TestSeparateServersConvertOnlyWhenTold(t *testing.T) {
	skip.IfShort(t)
	inOwnNetwork(t, func() { checkConversion(t) })
}

func checkConversion(t *testing.T) {
	s, want := unpackFixture(t, "testdata/0b606ae2/killed.tar.gz")
	s.writeSettings("onebox")
	require.NoError(t, os.RemoveAll(s.path("onebox/replica1/LOCK")))
	before := s.fingerprint("onebox")
	for _, line := range []string{
		"meta --config meta.toml", "meta --config meta.toml --check", "meta recover --config meta.toml --yes", "meta rebuild --config meta.toml --yes",
		"replica --config replica.toml", "replica --config replica.toml --check",
	} {
		_, err := s.try(strings.Fields(line)...)
		var exit *exec.ExitError
		require.ErrorAs(t, err, &exit, line)
		require.Equal(t, 2, exit.ExitCode(), line)
		require.Regexp(t, `must be converted\. Nothing was changed\..* --convert.* docs/operating/upgrading\.md`, err.Error(), line)
	}
	require.Contains(t, s.run("replica", "--config", "replica.toml", "--check", "--convert"), "the settings are valid")
	require.Equal(t, before, s.fingerprint("onebox"))

	stop := s.startServers("--convert")
	got := s.contents(s.connect())
	for part, lines := range want.AtEnd {
		require.Equal(t, lines, got[part], part)
	}
	stop()
	for _, node := range []string{"meta1", "replica1", "replica2", "replica3"} {
		require.Contains(t, readFile(t, s.path("onebox/"+node+".log")), "converted the raft log")
		require.Contains(t, s.run("offline", "verify", "onebox/"+node), " 0 problems")
	}
	require.Contains(t, s.run("meta", "--config", "meta.toml", "--check"), "the settings are valid")
}
