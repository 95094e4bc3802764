// Package released checks the two promises of docs/operating/upgrading.md: the commands and examples in the last
// release's manual still run, and the data that any release has stored still opens.
//
// The tests in this package replay the manual's commands. Those in test/docs run its Go and Python examples.
package released

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// checkout is the directory of the module, relative to any package directly below test.
const checkout = "../.."

// Last returns the commit of the last release, which scripts/versions.sh defines.
func Last(t *testing.T) string {
	t.Helper()
	versions := readFile(t, checkout, "scripts/versions.sh")
	found := regexp.MustCompile(`(?m)^last_release=(\w+)$`).FindStringSubmatch(versions)
	require.NotNil(t, found, "scripts/versions.sh does not define last_release")
	return found[1]
}

// Page returns a page of the last release's manual, with the upgrade steps applied to its examples. It needs a clone
// with the full history.
func Page(t *testing.T, path string) string {
	t.Helper()
	text, err := exec.CommandContext(t.Context(), "git", "show", Last(t)+":"+path).CombinedOutput()
	require.NoError(t, err, "%s", text)
	return upgraded(string(text))
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(text)
}
