package api_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

// A serverState is the build of a server, and whether it responds.
type serverState struct {
	level int32
	dead  bool
}

var (
	thisBuild     = serverState{level: release.Latest}
	lastRelease   = serverState{level: release.Minimum}
	olderBuild    = serverState{level: release.Minimum - 1}
	deadOlder     = serverState{level: release.Minimum - 1, dead: true}
	deadLastBuild = serverState{level: release.Minimum, dead: true}
)

// oldCluster returns the leader of a cluster at level 0. It runs this build, and has one other meta server and
// one node.
func oldCluster(t *testing.T, meta, node serverState) *metatest.Fake {
	l := metatest.New(t, 1)
	l.RecordMetas(2)
	l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: 1, RPCAddress: metatest.Address(1), ReleaseLevel: node.level}})
	if node.dead {
		l.Silence(1)
	}
	l.Answer = func(addr, _ string, _, result frame.Message) error {
		server := meta
		if addr == l.Address(1) {
			server = thisBuild
		}
		if server.dead {
			return rpc.ErrUnreachable
		}
		*result.(*arion.StatusResponse) = arion.StatusResponse{Node: &arion.NodeEndpoint{ReleaseLevel: server.level}}
		return nil
	}
	return l
}

func TestRaiseIgnoresOnlyDeadServers(t *testing.T) {
	const meta, node = "meta server 10.0.1.2:9000", "replica server 10.0.0.1:9001"
	for name, c := range map[string]struct {
		meta, node serverState
		atOnce     bool
		obstacle   string
	}{
		"all upgraded":                       {thisBuild, thisBuild, true, ""},
		"rolling upgrade":                    {lastRelease, lastRelease, true, ""},
		"rolling upgrade with a dead node":   {lastRelease, deadLastBuild, true, ""},
		"dead meta server":                   {deadOlder, thisBuild, false, ""},
		"dead older node":                    {thisBuild, deadOlder, false, ""},
		"older node":                         {thisBuild, olderBuild, false, node + " runs an older build"},
		"older meta server":                  {olderBuild, thisBuild, false, meta + " runs an older build"},
		"last release and a dead older node": {lastRelease, deadOlder, false, ""},
		"dead meta server and dead node":     {deadOlder, deadOlder, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := oldCluster(t, c.meta, c.node)
			raised := func() bool { return l.Catalog.Settings.ReleaseLevel == release.Minimum }
			require.Empty(t, l.RaiseToMinimum(l.Context(), l.Catalog, false))
			require.Equal(t, c.atOnce, raised())

			obstacle := l.RaiseToMinimum(l.Context(), l.Catalog, true)
			require.Contains(t, obstacle, c.obstacle)
			require.Equal(t, c.obstacle == "", raised(), obstacle)
		})
	}
}

func TestRaiseDoesNotIgnoreANodeThatHasJustReturned(t *testing.T) {
	l := oldCluster(t, thisBuild, deadOlder)
	l.BeforeNextProposal(func() {
		l.Must(&catalog.RegisterNode{Node: catalog.Node{
			ID: 1, RPCAddress: metatest.Address(1), Position: identity.Position{Life: 2},
		}})
	})
	l.RaiseToMinimum(l.Context(), l.Catalog, true)
	require.Zero(t, l.Catalog.Settings.ReleaseLevel)
}
