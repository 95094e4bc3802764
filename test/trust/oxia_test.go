package trust

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client/admin"
	oxia "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// TestTokensOfOxiasClients: who has a token or a password may do what he was granted, at
// every server; others hear of nothing, not even of what there is.
func TestTokensOfOxiasClients(t *testing.T) {
	virtual(t, cluster.Options{Metas: 1, Replicas: 3}, func(t *testing.T, s *secured) {
		root := s.as(t, cert.Root)
		_, err := admin.New(root).CreateTable(t.Context(), "default", admin.CreateOptions{
			Partitions: 1, Replicas: 3, Envs: map[string]string{setting.ModelName: "ordered"},
		})
		require.NoError(t, err)
		require.NoError(t, admin.New(root).WaitReady(t.Context(), "default"))
		token := users(t, root, s.Metas()[0], "default", "default")

		store, err := cert.Open(s.issue(t, "stranger", false))
		require.NoError(t, err)
		encrypted := store.Client()
		encrypted.GetClientCertificate = nil
		for _, server := range s.Replicas() {
			cc, err := grpc.NewClient("passthrough:///"+s.Addr(server), grpc.WithContextDialer(s.Dial), grpc.WithTransportCredentials(credentials.NewTLS(encrypted)))
			require.NoError(t, err)
			defer func() { _ = cc.Close() }()
			k := oxia.NewOxiaClientClient(cc)
			shards := func(header string) (*oxia.ShardAssignments, error) {
				a, err := k.GetShardAssignments(as(t, header), &oxia.ShardAssignmentsRequest{})
				require.NoError(t, err)
				return a.Recv()
			}
			var told *oxia.ShardAssignments
			s.Eventually("the server knows the token", func() error {
				told, err = shards("Bearer " + token)
				return err
			})
			shard := told.Namespaces["default"].Assignments[0].Shard
			put := func(header string) codes.Code {
				_, err := k.Write(as(t, header), &oxia.WriteRequest{Shard: &shard, Puts: []*oxia.PutRequest{{Key: "k"}}})
				return status.Code(err)
			}
			require.Equal(t, codes.OK, put("Bearer "+token))
			require.Equal(t, codes.PermissionDenied, put("Basic YWRhOnNlY3JldA=="), "ada may only read")
			for _, header := range []string{"", "Bearer arion_wrong", "Basic YWRhOndyb25n", "Nonsense"} {
				require.Equal(t, codes.Unauthenticated, put(header), "%q at %s", header, server)
				_, err := shards(header)
				require.Equal(t, codes.Unauthenticated, status.Code(err), "%q at %s: %v", header, server, err)
			}
		}
	})
}

func as(t *testing.T, header string) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	if header == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, "authorization", header)
}
