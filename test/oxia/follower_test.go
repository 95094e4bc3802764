package oxia

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/test/skip"
)

// TestClientsDependOnTheLeaderAlone: all are sent to it, and when it has become a follower it sends
// them on.
func TestClientsDependOnTheLeaderAlone(t *testing.T) {
	skip.IfShort(t)
	c := start(t, 3, 1)
	place := placeOf(t, c, c.Replicas()[0])
	c.Eventually("all replicas are listed", func() error {
		s, err := wire.NewOxiaClientClient(dial(t, place.Leader, grpc.WithUserAgent("grpc-node-js/1"))).GetShardAssignments(bounded(t), &wire.ShardAssignmentsRequest{})
		require.NoError(t, err)
		told, err := s.Recv()
		require.NoError(t, err)
		target := told.Namespaces["default"].Assignments[0].Leader
		if !strings.HasPrefix(target, "ipv4:"+place.Leader+",") || strings.Count(target, ",") != 2 {
			return fmt.Errorf("the client is sent to %s", target)
		}
		return nil
	})

	k := wire.NewOxiaClientClient(dial(t, place.Leader))
	followed, err := k.GetNotifications(bounded(t), &wire.NotificationsRequest{Shard: place.Shard})
	require.NoError(t, err)
	_, err = followed.Recv() // says where the stream begins; a put before that would not be in it
	require.NoError(t, err)
	writes, err := k.WriteStream(metadata.AppendToOutgoingContext(bounded(t), "namespace", "default", "shard-id", fmt.Sprint(place.Shard)))
	require.NoError(t, err)
	require.NoError(t, writes.Send(&wire.WriteRequest{Puts: []*wire.PutRequest{put("a")}}))
	_, err = writes.Recv()
	require.NoError(t, err)
	_, err = followed.Recv()
	require.NoError(t, err)

	conn, err := client.Open(t.Context(), c.Metas())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	_, err = admin.New(conn).With(admin.Options{Timeout: patience}).DrainNode(t.Context(), place.Leader, true)
	require.NoError(t, err)
	_, err = followed.Recv()
	require.Equal(t, codes.Aborted, status.Code(err))
	_, err = writes.Recv()
	require.Equal(t, codes.Aborted, status.Code(err))
}
