package meta

import (
	"errors"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	pegasus "github.com/arionkv/arion/front/pegasus/admin"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/gossip"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/meta/track"
)

// Each of these troubles brings the earlier ones about, so the operator must be told the last.
func TestReadyNamesTheRootCause(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.leader = 2
		require.NoError(t, c.s.Ready(), "a follower forwards requests")
		for _, step := range []struct {
			happens func()
			want    string
		}{
			{func() { c.stuck = errors.New("disk hangs") }, "disk hangs"},
			{func() { c.leader = 0 }, "no meta server is the leader"},
			{func() { c.s.forms = true }, "after every server in meta.servers has responded"},
			{func() { c.failure = errors.New("entry 7") }, "entry 7; restart it"},
			{c.NoteRemoved, "removed from the group"},
			{func() { c.s.stepOut(errors.New("older copy")) }, "older copy"},
		} {
			step.happens()
			require.ErrorContains(t, c.s.Ready(), step.want)
		}
	})
}

func TestServerStartedByMistakeLeavesTheDiskAlone(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	for listed, want := range map[string]string{taken.Addr().String(): "rpc port", metaAt(1): "does not contain this server"} {
		cfg := config.Default()
		cfg.Node.Dir, cfg.RPC.Listen, cfg.Meta.Servers = filepath.Join(t.TempDir(), "data"), taken.Addr().String(), []string{listed}
		_, err := Open(t.Context(), cfg, Deps{Log: obs.Discard()}, pegasus.Serve)
		require.ErrorContains(t, err, want)
		require.NoDirExists(t, cfg.Node.Dir)
	}
}

func TestOnlyReplicaServersAreTracked(t *testing.T) {
	s := &Server{tracker: track.New(time.Hour, func() time.Time { return time.Unix(1, 0) })}
	s.heardMember(gossip.Member{Alive: true, Endpoint: &arion.NodeEndpoint{NodeID: 1, Role: arion.NodeRole_META}})
	require.False(t, s.tracker.Awaited(nil), "a meta server never syncs, and would delay the first table")
	s.heardMember(gossip.Member{Alive: true, Endpoint: &arion.NodeEndpoint{NodeID: 2, Role: arion.NodeRole_REPLICA}})
	require.True(t, s.tracker.Awaited(nil))
}
