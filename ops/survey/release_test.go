package survey

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReleaseOfAMetaServer(t *testing.T) {
	require.Equal(t, "0.1.0", releaseOf("Arion meta 0.1.0 (unknown), go1.26.8, started at 2026-12-26 08:45:11"))
	require.Empty(t, releaseOf("Pegasus Server 2.5.0 (1a2b3c) Release"))
}
