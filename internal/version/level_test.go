package version

import (
	"testing"

	"github.com/stretchr/testify/require"
)

type newer int32

func (n newer) ReleaseLevel() int32 { return int32(n) }

func TestCheck(t *testing.T) {
	require.NoError(t, Check(struct{}{}, 0))
	require.NoError(t, Check(newer(2), 2))
	require.ErrorContains(t, Check(newer(2), 1), "cluster finalize")
}
