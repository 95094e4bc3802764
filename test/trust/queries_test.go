package trust

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	pegasus "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/test/cluster"
)

func (s *secured) connectAs(t *testing.T, user string) *client.Client {
	return cluster.Connect(t, s.Metas(), append(s.ClientOptions(), client.WithCertificate(s.issue(t, user, false)))...)
}

// withShards runs a test on a cluster with the table "temp" of eight shards.
func withShards(t *testing.T, metas int, test func(t *testing.T, s *secured, root *client.Client)) {
	virtual(t, cluster.Options{Metas: metas, Replicas: 1, Log: io.Discard}, func(t *testing.T, s *secured) {
		root := s.connectAs(t, cert.Root)
		o := admin.CreateOptions{Partitions: 8, Replicas: 1, Envs: map[string]string{"storage.shards": "8"}}
		_, err := admin.New(root).CreateTable(t.Context(), "temp", o)
		require.NoError(t, err)
		test(t, s, root)
	})
}

func TestOnlyReadersOfTheWholeTableShareASealKey(t *testing.T) {
	withShards(t, 3, func(t *testing.T, s *secured, root *client.Client) {
		for user, part := range map[string]string{"ada": "eu:*", "bob": "us:*", "cy": ""} {
			change(t, root, s.Metas()[0], grant(user, "reader", "temp", part))
		}
		time.Sleep(3 * time.Second) // in virtual time, for the rules to spread
		keyOf := func(user string) string {
			c, keys := s.connectAs(t, user), map[string]bool{}
			var r pegasus.QueryCfgResponse
			for _, meta := range s.Metas() {
				q := &pegasus.QueryCfgRequest{AppName: "temp", WantsSealKey: new(true)}
				require.NoError(t, toolapi.Of(c).NodeCall(t.Context(), meta, frame.RPCQueryConfig, q, &r))
				require.Len(t, r.SealKey, 32)
				keys[string(r.SealKey)] = true
			}
			require.Len(t, keys, 1, "all meta servers tell the same key")
			return string(r.SealKey)
		}
		whole := keyOf(cert.Root)
		require.Equal(t, whole, keyOf("cy"))
		require.Len(t, map[string]bool{whole: true, keyOf("ada"): true, keyOf("bob"): true}, 3)
	})
}

func TestQueryCountsOnceAgainstAQuota(t *testing.T) {
	withShards(t, 1, func(t *testing.T, s *secured, root *client.Client) {
		quota := acl.QuotaChange{Reads: new(uint32(4))}
		change(t, root, s.Metas()[0], acl.Change{Do: acl.DoCreateRole, Role: "slow", Rights: acl.Read, Quota: quota})
		change(t, root, s.Metas()[0], grant("ada", "slow", "temp", ""))
		time.Sleep(3 * time.Second) // in virtual time, for the rules to spread
		table, began := s.connectAs(t, "ada").Table("temp"), time.Now()
		for range 12 {
			_, err := table.QueryCount(t.Context(), client.Query{Scan: true})
			require.NoError(t, err)
		}
		require.InDelta(t, 2, time.Since(began).Seconds(), 0.6, "four at once, and then four a second")
	})
}

func TestUpdateByFilterReachesRecordsWithoutAHashKey(t *testing.T) {
	withShards(t, 1, func(t *testing.T, _ *secured, root *client.Client) {
		ctx, table := t.Context(), root.Table("temp")
		require.NoError(t, admin.New(root).CreateIndex(ctx, "temp", admin.Index{Name: "by_n", Paths: []string{"n"}}))
		for i := range 20 {
			require.NoError(t, table.Set(ctx, nil, fmt.Append(nil, i), []byte(valueOf(i))))
		}
		raise := client.Update{Set: "n += 100"}
		done, err := table.UpdateWhere(ctx, client.Query{Where: "n >= 5"}, raise, client.BulkOptions{})
		require.NoError(t, err)
		require.EqualValues(t, 15, done.Changed)
		raised, err := table.QueryCount(ctx, client.Query{Where: "n between 105 and 119"})
		require.NoError(t, err)
		require.EqualValues(t, 15, raised)
	})
}
