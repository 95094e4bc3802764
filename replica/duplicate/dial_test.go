package duplicate

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSendersOpenNoSocket(t *testing.T) {
	_, err := new(Runner).dial(t.Context(), "unix", filepath.Join(t.TempDir(), "socket"))
	require.ErrorContains(t, err, "cannot duplicate to the local socket")
}
