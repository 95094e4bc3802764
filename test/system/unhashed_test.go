package system

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// A change by filter sends a Txn for each record with an empty hash key. Unlike other Txns, it lies in the slot of its
// sort key, and so must the change that it leaves in the feed.
func TestTxnsOnTheEmptyHashKeyAreRestoredAndDuplicated(t *testing.T) {
	skip.IfShort(t)
	const records, deleted = 24, 8
	run(t, func(t *testing.T, s scene) {
		ctx := t.Context()
		other := s.world.Start(cluster.Options{Name: "other", Replicas: 1, Log: io.Discard})
		remote := scene{other, t, s.world, admin.New(other.Connect())}
		s.shell("table create users -r 1 --shards 4 -e changes.keep=600,changes.archive=file:x")
		remote.shell("table create users -r 1 --shards 2")
		for _, side := range []scene{s, remote} {
			require.NoError(t, side.admin.CreateIndex(ctx, "users", admin.Index{Name: "by_n", Paths: []string{"n"}}))
		}
		users := s.Connect().Table("users")
		for i := range records {
			require.NoError(t, users.Set(ctx, nil, fmt.Append(nil, i), fmt.Appendf(nil, `{"n":%d}`, i)))
		}
		s.shell("backup create file:x users --wait")
		s.shell("dup add users --to " + other.MetaList())
		time.Sleep(30 * time.Second) // of virtual time
		duplicate := other.Connect().Table("users")
		page, err := duplicate.Query(ctx, client.Query{Index: "by_n"})
		require.NoError(t, err)
		require.Len(t, page.Records, records, "the first copy has ended")

		_, err = users.DeleteWhere(ctx, client.Query{Where: "n < ?", Args: []any{deleted}}, client.BulkOptions{})
		require.NoError(t, err)
		_, err = users.UpdateWhere(ctx, client.Query{Where: "n > 0"}, client.Update{Set: "n += 100"}, client.BulkOptions{})
		require.NoError(t, err)
		moment := time.Now().Add(time.Second).UTC().Format(time.RFC3339Nano)
		time.Sleep(time.Minute)
		s.shell("backup restore file:x users --wait -r 1 --as restored --until " + moment)

		for _, table := range []*client.Table{users, duplicate, s.Connect().Table("restored")} {
			for _, q := range []client.Query{{Scan: true}, {Where: "n >= 100"}} {
				page, err := table.Query(ctx, q)
				require.NoError(t, err)
				require.Len(t, page.Records, records-deleted)
			}
			for i := deleted; i < records; i++ {
				value, err := table.Get(ctx, nil, fmt.Append(nil, i))
				require.NoError(t, err)
				require.JSONEq(t, fmt.Sprintf(`{"n":%d}`, i+100), string(value))
			}
		}
	})
}
