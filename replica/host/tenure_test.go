package host

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/table"
)

func TestTenuresOfDepartedReplicasEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Host
		left := Tenure{Table: &table.Table{Routes: []*arion.TableRoute{{ID: 1, PartitionCount: 2}}}, Until: time.Now()}
		h.serving.Store(&serving{departed: []Tenure{left}})
		time.Sleep(tenureMemory)
		h.publishLocked()
		require.Len(t, h.Tenures(1), 1)
		require.Empty(t, h.Tenures(2))
		time.Sleep(time.Second)
		require.Empty(t, h.Tenures(1), "though nothing was published since")
		h.publishLocked()
		require.Len(t, h.PastTenures(1), 1)
		time.Sleep(pastTenureMemory)
		require.Empty(t, h.PastTenures(1))
		h.publishLocked()
		require.Empty(t, h.serving.Load().departed)
	})
}

// Clients keep coming to the server that led, also when its replica has been moved away.
func TestOnlyLeadersLeaveATenure(t *testing.T) {
	n := startNode(t)
	leader, _ := n.leaderAndFollower()
	leading := func() map[key.Slots]bool {
		all := map[key.Slots]bool{}
		for _, tenure := range n.Tenures(1) {
			require.EqualValues(t, 8, tenure.Route.Partitions)
			require.NotContains(t, all, tenure.Slots)
			all[tenure.Slots] = tenure.Leading
		}
		return all
	}
	require.Equal(t, map[key.Slots]bool{key.AllSlots: false, leader.Slots(): true}, leading())
	n.tell(func(r *arion.SyncResponse) { r.Tables = nil })
	n.assign()
	require.Equal(t, map[key.Slots]bool{key.AllSlots: false, leader.Slots(): false}, leading())
}
