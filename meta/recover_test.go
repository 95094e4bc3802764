package meta

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// loneConfig is that of the only meta server of a cluster, which has never run.
func loneConfig(t *testing.T) *config.Config {
	cfg := config.Default()
	cfg.Node.Dir, cfg.Node.Cluster = t.TempDir(), "test"
	cfg.RPC.Listen = fmt.Sprint("127.0.0.1:", freePort(t))
	cfg.Meta.Servers, cfg.Raft.Tick = []string{cfg.RPC.Listen}, 10*time.Millisecond
	return cfg
}

func TestRebuildWithAMistypedClusterNameMakesNoCatalog(t *testing.T) {
	cfg := loneConfig(t)
	cfg.Node.Cluster = "tset"
	_, err := Rebuild(t.Context(), cfg, Deps{Log: testLog(t)}, []string{answering(t, frame.RPCArionHoldings, holdingsOf(1))}, true)
	require.ErrorContains(t, err, `"test"`)
	require.NoFileExists(t, filepath.Join(cfg.Node.Dir, placeFile))
}
