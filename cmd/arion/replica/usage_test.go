package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
)

func TestTheScarcerResourceLimitsShards(t *testing.T) {
	cfg := config.Default()
	cfg.Node.Memory = 320 * config.MB
	require.EqualValues(t, 320, maxShards(cfg, 1<<20))
	require.EqualValues(t, 64, maxShards(cfg, 1024))
	cfg.ShareProcess(4)
	require.EqualValues(t, 80, maxShards(cfg, 1<<20))
}
