package route

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

func refreshed(t *testing.T, table *Table) *Snapshot {
	told := make(waiter, 1)
	require.True(t, table.Refresh(table.Current(), told))
	require.NoError(t, <-told)
	return table.Current()
}

func TestRoutingByShards(t *testing.T) {
	r := routing(code.OK, 2, "10.0.0.1:1")
	r.Partitions[1].Primary = routing(code.OK, 1, "10.0.0.2:1").Partitions[0].Primary
	r.PartitionCount, r.EntryOf = 4, []int32{0, 1, 1, 0}
	table, _ := newTable(t, always(code.OK, r))
	var leaders []string
	for _, p := range refreshed(t, table).Partitions {
		leaders = append(leaders, p.Leader.Addr())
	}
	require.Equal(t, []string{"10.0.0.1:1", "10.0.0.2:1", "10.0.0.2:1", "10.0.0.1:1"}, leaders)
}

func TestVerifyFetchesTheWholeRoutingOnlyAfterAChange(t *testing.T) {
	before := routing(code.OK, 4, "10.0.0.1:1")
	recreated := routing(code.OK, 4, "10.0.0.1:1")
	recreated.AppID++
	for name, tc := range map[string]struct {
		now       *admin.QueryCfgResponse
		questions int
	}{
		"the same leader": {before, 1},
		"another leader":  {routing(code.OK, 4, "10.0.0.2:1"), 2},
		"no leader":       {routing(code.OK, 4, ""), 2},
		"more partitions": {routing(code.OK, 8, "10.0.0.1:1"), 2},
		"another table":   {recreated, 2},
	} {
		t.Run(name, func(t *testing.T) {
			table, m := newTable(t, func(n int) (code.Code, frame.Message) {
				switch n {
				case 1:
					return code.OK, before
				case 2:
					part := *tc.now
					part.Partitions = part.Partitions[2:3]
					return code.OK, &part
				}
				return code.OK, tc.now
			})
			known, told := refreshed(t, table), make(waiter, 1)
			reports := 0
			table.o.OnRefresh = func(string, time.Duration, error) { reports++ }
			require.True(t, table.Verify(known, 2, told))
			require.NoError(t, <-told)
			require.Equal(t, 1, reports)
			require.Equal(t, tc.questions, m.questions()-1)
			require.Equal(t, tc.questions == 1, table.Current() == known)
			require.Equal(t, tc.now.PartitionCount, table.Current().Count)
			require.Equal(t, tc.now.Partitions[0].Primary.IsZero(), table.Current().Partitions[0].Leader == nil, "a part is never taken for the whole")
		})
	}
}

func TestRefreshDuringVerifyGetsNewRouting(t *testing.T) {
	asked, answer := make(chan struct{}), make(chan struct{})
	table, _ := newTable(t, func(n int) (code.Code, frame.Message) {
		if n == 2 {
			close(asked)
			<-answer
		}
		return code.OK, routing(code.OK, 4, "10.0.0.1:1")
	})
	known, told := refreshed(t, table), make(waiter, 1)
	require.True(t, table.Verify(known, 2, nil))
	<-asked
	require.True(t, table.Refresh(known, told))
	close(answer)
	require.NoError(t, <-told)
	require.NotSame(t, known, table.Current())
}
