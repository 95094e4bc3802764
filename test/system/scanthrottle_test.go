package system

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
)

func TestScansGetTheWholeThrottle(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users -r 1 --partitions 8 --shards 8")
		tr := &trial{scene: s}
		users := cluster.Connect(t, s.Metas(), tr.clientOptions()...).Table("users")
		for i := range 50 {
			require.NoError(t, users.Set(t.Context(), fmt.Append(nil, i), nil, []byte("v")))
		}
		q := client.Query{Scan: true, Limit: 1}
		want, err := users.Query(t.Context(), q)
		require.NoError(t, err)

		const queries = 200
		rateAfter := func(command string) float64 {
			s.shell(command + " --table users")
			time.Sleep(5 * time.Second) // of virtual time, in which all servers learn the setting
			tr.requests.Store(0)
			began := time.Now()
			for range queries {
				page, err := users.Query(t.Context(), q)
				require.NoError(t, err)
				require.Equal(t, want.Records, page.Records)
			}
			return queries / time.Since(began).Seconds()
		}
		require.InDelta(t, 20, rateAfter("envs set replica.read_throttling 20*delay*0"), 4)
		require.InDelta(t, 20, rateAfter("envs set replica.read_throttling 20*reject*0"), 4)
		require.Less(t, rateAfter("envs set replica.read_throttling_by_size 100M"), 16.0, "the reading server counts")
		rateAfter("envs del replica.read_throttling replica.read_throttling_by_size")
		require.EqualValues(t, queries, tr.requests.Load(), "without a throttle there is no extra request")

		costs, err := s.admin.HotQueries(t.Context())
		require.NoError(t, err)
		require.Len(t, costs, 1)
		require.EqualValues(t, 1+4*queries, costs[0].Calls)
		require.Equal(t, costs[0].Calls, costs[0].Returned)
	})
}
