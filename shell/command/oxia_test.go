package command

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/bulk"
)

func TestForeignFileIsNoCursor(t *testing.T) {
	const foreign = `{"name":"a file of another program"}`
	simulate(t, func(t *testing.T, s *testShell) {
		s.feedOf("a")
		s.write("c", foreign)
		require.Contains(t, s.ends(ExitFailed, "changes -n 1 --cursor_file c"), "use another file")
		require.Equal(t, foreign, s.read("c"))
	})
}

// The records that are copied already would be missing from an index that is named later.
func TestResumedOxiaCopyKeepsItsIndexes(t *testing.T) {
	s := newShell(t)
	s.useOrdered()
	require.NoError(t, cli.WriteCursor("c", bulk.OxiaCursor{Copy: `namespace "default", indexes ["a" "b"], to "o"`}))
	const line = "copy_oxia 127.0.0.1:1 --cursor_file c --index b"
	s.rejects(map[string]string{line: "another copy", line + " --index a --index c": "another copy"})
	require.Contains(t, s.ends(ExitFailed, line+" --index a --index b"), "to resume from c")
}

// stillOxia serves the namespace shop, which has one shard with one record and never changes.
type stillOxia struct {
	oxia.UnimplementedOxiaClientServer
	addr string
}

func (o stillOxia) GetShardAssignments(_ *oxia.ShardAssignmentsRequest, out grpc.ServerStreamingServer[oxia.ShardAssignments]) error {
	return out.Send(&oxia.ShardAssignments{Namespaces: map[string]*oxia.NamespaceShardsAssignment{
		"shop": {KeySorting: oxia.KeySorting_KEY_SORTING_HIERARCHICAL, Assignments: []*oxia.ShardAssignment{{Leader: o.addr}}},
	}})
}

func (stillOxia) GetNotifications(_ *oxia.NotificationsRequest, out grpc.ServerStreamingServer[oxia.NotificationBatch]) error {
	return out.Send(&oxia.NotificationBatch{Offset: 7})
}

func (stillOxia) RangeScan(_ *oxia.RangeScanRequest, out grpc.ServerStreamingServer[oxia.RangeScanResponse]) error {
	return out.Send(&oxia.RangeScanResponse{Records: []*oxia.GetResponse{{Key: new("/a"), Value: []byte("v"), Version: &oxia.Version{VersionId: 7}}}})
}

// The cursor file outlives a successful copy, so that the run at the switch-over is short. The
// layout of the table is checked against the source before anything is copied.
func TestOxiaCopyFromTheShell(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	server := grpc.NewServer()
	oxia.RegisterOxiaClientServer(server, stillOxia{addr: l.Addr().String()})
	go func() { _ = server.Serve(l) }()
	defer server.Stop()
	s, line := newShell(t), "copy_oxia "+l.Addr().String()+" shop"
	table := s.kv.OrderedSteps("o")

	require.EqualValues(t, 1, s.object(line + " --table o --cursor_file c")["copied"])
	require.EqualValues(t, 0, s.object(line + " --table o --cursor_file c")["copied"])
	var acts []kv.Act
	for _, step := range table.Sent() {
		acts = append(acts, step.Act)
	}
	require.Equal(t, []kv.Act{kv.ActSkipVersions, kv.ActPut, kv.ActSkipVersions}, acts, "the second run writes no record")

	s.readsEachFlag(line+" --table o", map[string]string{"follow": "false"}, "index") // which the source cannot read

	s.ok("create natural -p 1 --model ordered --envs storage.key_order=natural")
	require.Contains(t, s.ends(ExitFailed, line+" --table natural"), "hierarchical order")
	s.kv.OrderedPartitions("two", 2)
	require.Contains(t, s.ends(ExitFailed, line+" --table two"), "as many partitions")
}
