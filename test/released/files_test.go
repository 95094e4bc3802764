package released

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// checkout is the directory of the module, relative to this package.
const checkout = "../.."

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(text)
}

// missing returns the wanted words that are not present.
func missing(wanted, present []string) []string {
	return slices.DeleteFunc(slices.Clone(wanted), func(word string) bool { return slices.Contains(present, word) })
}

// unpack extracts a fixture into a directory.
func unpack(t *testing.T, archive, dir string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "tar", "-xzf", archive, "--no-same-owner", "-C", dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
}
