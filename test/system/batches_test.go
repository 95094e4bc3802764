package system

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/skip"
)

func TestBatchedChangesCountExactlyThroughFailoversAndThrottles(t *testing.T) {
	skip.IfShort(t)
	const records = 1200
	run(t, func(t *testing.T, s scene) {
		ctx := t.Context()
		s.shell("table create users --shards 4")
		users := s.Connect().Table("users")
		for i := range records {
			require.NoError(t, users.Set(ctx, fmt.Append(nil, i), nil, []byte(`{"n":0}`)))
		}
		all, raise := client.Query{Where: "n >= 0", Scan: true}, client.Update{Set: "n += 1"}
		want := client.BulkResult{Matched: records, Changed: records}
		for round, victim := range s.Replicas() {
			o := client.BulkOptions{Batch: 400, Progress: func(r client.BulkResult) error {
				if r.Matched == 400 { // the server dies among the disk operations for the next batches
					s.KillAfter(victim, 1+round)
				}
				return nil
			}}
			r, err := users.UpdateWhere(ctx, all, raise, o)
			require.NoError(t, err)
			require.Equal(t, want, r)
			s.Kill(victim)
			s.Restart(victim)
			s.WaitReady()
		}
		s.shell("envs set replica.write_throttling 500*delay*10 --table users")
		r, err := users.DeleteWhere(ctx, client.Query{Where: "n = ?", Args: []any{len(s.Replicas())}, Scan: true},
			client.BulkOptions{})
		require.NoError(t, err)
		require.Equal(t, want, r)
	})
}
