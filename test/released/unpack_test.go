package released

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// unpack extracts a fixture into a directory.
func unpack(t *testing.T, archive, dir string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "tar", "-xzf", archive, "--no-same-owner", "-C", dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
}
