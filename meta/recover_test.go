package meta

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/ports"
)

// loneConfig is that of the only meta server of a cluster, which has never run.
func loneConfig(t *testing.T) *config.Config {
	cfg := config.Default()
	cfg.Node.Dir, cfg.Node.Cluster = t.TempDir(), "test"
	cfg.RPC.Listen = ports.Address(t)
	cfg.Meta.Servers, cfg.Raft.Tick = []string{cfg.RPC.Listen}, 10*time.Millisecond
	return cfg
}

func TestRebuildWithAMistypedClusterNameMakesNoCatalog(t *testing.T) {
	cfg := loneConfig(t)
	cfg.Node.Cluster = "tset"
	_, err := Rebuild(t.Context(), cfg, Deps{Log: testLog(t)}, []string{answering(t, frame.RPCArionHoldings, holdingsOf(1))}, true)
	require.ErrorContains(t, err, `"test"`)
	require.NoFileExists(t, filepath.Join(cfg.Node.Dir, memberFileName))
}

func TestRecoverNeedsTheLogOfAMetaServer(t *testing.T) {
	cfg := loneConfig(t)
	_, err := Recover(t.Context(), cfg, Deps{Log: testLog(t)}, true)
	require.ErrorContains(t, err, "no meta server has run in this directory")

	_, err = identity.Open(cfg.Node.Dir, identity.RoleMeta, cfg.Node.Cluster)
	require.NoError(t, err)
	require.NoError(t, memberFile{ReplicaID: 1, Started: true}.write(cfg.Node.Dir))
	_, err = Recover(t.Context(), cfg, Deps{Log: testLog(t)}, true)
	require.ErrorContains(t, err, "contains no raft log of the meta group")
}

// Beside a damaged meta.json there may be the only log of the catalog.
func TestRebuildKeepsOutOfADamagedDirectory(t *testing.T) {
	cfg := loneConfig(t)
	require.NoError(t, os.WriteFile(filepath.Join(cfg.Node.Dir, memberFileName), []byte("{"), 0o600))
	_, err := Rebuild(t.Context(), cfg, Deps{Log: testLog(t)}, nil, true)
	require.ErrorContains(t, err, "already belongs to a meta server")
}

func TestInterruptedRecoveryChangesNothingAndCanBeRepeated(t *testing.T) {
	cfg, old := loneConfig(t), memberFile{Format: memberFormat, ReplicaID: 2, Joined: true, Started: true}
	id, err := identity.Open(cfg.Node.Dir, identity.RoleMeta, cfg.Node.Cluster)
	require.NoError(t, err)
	state, _ := catalog.New().Apply(1, &catalog.RecordMeta{ReplicaID: 6, NodeID: 6, Address: "lost:1"})
	attempt := func(s *catalog.State) (memberFile, error) {
		require.NoError(t, old.write(cfg.Node.Dir))
		failure := reform(t.Context(), cfg, Deps{Log: testLog(t)}, old, id, Survivor{State: s})
		p, err := readMemberFile(cfg.Node.Dir)
		require.NoError(t, err)
		return p, failure
	}
	malformed := state.Draft()
	malformed.Tables[1] = &catalog.Table{ID: 1}
	p, err := attempt(malformed.State())
	require.ErrorContains(t, err, "malformed")
	require.Equal(t, old, p)

	for range 2 { // the second finds a complete log, as after a crash just before meta.json was replaced
		p, err = attempt(state)
		require.NoError(t, err)
		require.Equal(t, memberFile{Format: memberFormat, ReplicaID: 7, Started: true, Raft: "raft-7"}, p)
	}
}

func TestOneServingPeerForbidsARecovery(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.peer(1).hangs, c.peer(2).report.State = true, arion.ReplicaState_CLOSING
		require.ErrorContains(t, noneAnswers(t.Context(), c, c.s.cfg.Meta.Servers), metaAt(3)+
			" is running (catalog index 1000)")
		c.stop(3)
		require.NoError(t, noneAnswers(t.Context(), c, c.s.cfg.Meta.Servers))
	})
}
