package main

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/cmd/arion/dirlock"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/listing"
)

// lostMetas writes m.toml, the settings of one of three meta servers on ports where nobody listens.
func lostMetas(t *testing.T) {
	isolate(t)
	require.NoError(t, os.WriteFile("m.toml", []byte(`
node = {dir = "data", cluster = "prod"}
rpc.listen = "127.0.0.1:2"
meta.servers = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"]
`), 0o600))
}

// holder is the address of a replica server of a cluster that knows of one table.
func holder(t *testing.T, cluster string, id int64, table string) string {
	c := fakekv.Start(t, fakekv.Options{Nodes: 1})
	c.Script(fakekv.Match{RPC: frame.RPCArionHoldings}, 0, fakekv.Action{Reply: &arion.HoldingsResponse{
		Err: base.ErrorCodeOf(code.OK), ClusterName: cluster, Obeyed: &arion.CatalogPosition{ClusterID: id},
		Node:   &arion.NodeEndpoint{NodeID: id, RPCAddress: c.Node(0).Addr()},
		Tables: []*arion.TableConfig{{TableID: 4, Name: table, PartitionCount: 8, ReplicaCount: 1, Number: id}},
	}})
	return c.Node(0).Addr()
}

func requireUntouched(t *testing.T, dir string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	require.NoError(t, err)
	require.Equal(t, []string{filepath.Join(dir, dirlock.FileName)}, files)
	require.False(t, locked(dir))
}

func TestRebuildOnlyShowsWithoutYes(t *testing.T) {
	lostMetas(t)
	ours, foreign := holder(t, "prod", 1, "users"), holder(t, "staging", 2, "secrets")
	// The --yes in front is that of the shell, which an alias may add.
	status, printed := runLine(t, "--yes meta rebuild --config m.toml --from "+ours+","+foreign)
	require.Zero(t, status, printed)
	for _, want := range []string{
		`cluster "prod"`, "1 replica servers", "! server " + foreign + " belongs to another cluster",
		"Nothing was changed", "--yes, which makes 127.0.0.1:2 the only meta server",
	} {
		require.Contains(t, printed, want)
	}
	require.NotContains(t, printed, "secrets")
	requireUntouched(t, "data")
}

func TestRescueRefusesWhereItWouldDoHarm(t *testing.T) {
	lostMetas(t)
	const recovery, rebuilding = "meta recover --config m.toml --yes", "meta rebuild --config m.toml --yes --from 127.0.0.1:4"
	expect(t, recovery, statusFailed, "no meta server has run in this directory")
	expect(t, rebuilding, statusFailed, "no replica server was found")
	requireUntouched(t, "data")

	require.NoError(t, os.WriteFile("data/meta.json", []byte("damaged"), 0o600))
	expect(t, rebuilding, statusFailed, "data already belongs to a meta server")
	running, err := dirlock.Acquire("data")
	require.NoError(t, err)
	defer running.Release()
	expect(t, recovery, statusFailed, "in use by process")
	expect(t, rebuilding, statusFailed, "in use by process")
}

// What an operator is told to type in an emergency must be commands that exist.
func TestNextStepsAfterARescue(t *testing.T) {
	isolate(t)
	cfg := config.Default()
	cfg.RPC.Listen, cfg.RPC.Advertise, cfg.Meta.Servers = "0.0.0.0:1", "b:1", []string{"a:1", "b:1", "c:1"}
	var out strings.Builder
	printNextSteps(&out, cfg)
	lines := regexp.MustCompile(`--meta .*`).FindAllString(out.String(), -1)
	require.Equal(t, []string{"--meta b:1 doctor", "--meta b:1 cluster add_meta a:1", "--meta b:1 cluster add_meta c:1"}, lines)
	expect(t, "help doctor", 0, "doctor")
	expect(t, "help cluster add_meta", 0, "add_meta")

	out.Reset()
	cfg.Meta.Servers = cfg.Meta.Servers[1:2]
	printNextSteps(&out, cfg)
	require.NotContains(t, out.String(), "2.")
}

// commandsTo answers the text commands to a server with text, and returns those that arrive.
func commandsTo(t *testing.T, c *fakekv.Cluster, server *fakekv.Node, text string) <-chan string {
	lines := make(chan string, 8)
	c.Script(fakekv.Match{RPC: frame.RPCCLICall, Node: server}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		var q admin.Command
		assert.NoError(t, frame.Decode(args, &q))
		lines <- q.Cmd + " " + strings.Join(q.Arguments, " ")
		return &base.String{V: listing.Typed(q.Cmd, text)}
	}})
	return lines
}

// A second group beside a running one would give the cluster two catalogs.
func TestRebuildMergesIntoTheLeaderIfMetaServersRun(t *testing.T) {
	c, cfg := fakekv.Start(t, fakekv.Options{Metas: 3}), config.Default()
	cfg.Node.Dir, cfg.Meta.Servers = filepath.Join(t.TempDir(), "data"), c.Metas()
	for i := range 3 {
		c.Script(fakekv.Match{RPC: frame.RPCArionStatus, Node: c.Meta(i)}, 0, fakekv.Action{Reply: &arion.StatusResponse{
			Err: base.ErrorCodeOf(code.OK), Node: &arion.NodeEndpoint{},
			Replicas: []*arion.ReplicaReport{{ReplicaID: int64(i + 1), LeaderReplicaID: 2}},
		}})
	}
	got := commandsTo(t, c, c.Meta(1), "1 table")
	for yes, want := range map[bool]string{false: "catalog.merge r:1 r:2", true: "catalog.merge r:1 r:2 yes"} {
		var out strings.Builder
		require.NoError(t, rebuildMeta(t.Context(), &out, cfg, []string{"r:1", "r:2"}, yes))
		require.Equal(t, want, <-got)
		require.Equal(t, "1 table\n", out.String())
	}
	commandsTo(t, c, c.Meta(1), "error: no majority")
	require.ErrorContains(t, rebuildMeta(t.Context(), io.Discard, cfg, nil, true), "no majority")
	require.NoDirExists(t, cfg.Node.Dir)
}

func TestRescueListsTheTablesWhileItHoldsTheLock(t *testing.T) {
	cfg, left := config.Default(), catalog.New().Draft()
	cfg.Node.Dir, left.Settings.ClusterName = t.TempDir(), "prod"
	left.Tables[4] = &catalog.Table{ID: 4, Name: "users", PartitionCount: 8, Status: catalog.StatusAvailable}
	left.Tables[2] = &catalog.Table{ID: 2, Name: "old", PartitionCount: 2, Status: catalog.StatusDropped}
	var out strings.Builder
	_, err := rescue(&out, cfg, func(meta.Deps) (meta.Survivor, error) {
		require.True(t, locked(cfg.Node.Dir))
		return meta.Survivor{State: left.State()}, nil
	})
	require.NoError(t, err)
	require.Regexp(t, `"prod".*: 2 tables, 0 replica servers\n  table 2 old, 2 partitions, dropped.*\n  table 4 users, 8 partitions`, out.String())
	requireUntouched(t, cfg.Node.Dir)
}
