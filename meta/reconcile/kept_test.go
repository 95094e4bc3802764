package reconcile

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

func TestFormerGroupsReplicaIsNeededUntilTheSurvivorHasBeenCopied(t *testing.T) {
	f := restingFleet(t, 3, 1)
	former := f.w.s.Shard(1, 0).Group
	f.w.must(&catalog.ReformShard{TableID: 1, ReplicaID: 2, Number: catalog.DrawNumber()})
	for name, c := range map[string]struct {
		errors []string // of the new group's replicas, the leader first
		kept   int64
		needed bool
	}{
		"the survivor is alone":          {[]string{""}, 3, true},
		"it has been copied":             {[]string{"", ""}, 3, false},
		"it is damaged":                  {[]string{"damaged", "", ""}, 3, true},
		"it is damaged, and has yielded": {[]string{"", "damaged", ""}, 3, true},
		"its own former directory":       {[]string{"damaged"}, 2, false},
	} {
		v := oneShard{disk: arion.DiskStat{CapacityBytes: 100, AvailableBytes: 50}}
		for i, text := range c.errors {
			r := track.Replica{Replica: catalog.Replica{ID: int64(4 + i), Voting: true}, Error: text}
			v.shard.Replicas = append(v.shard.Replicas, r)
		}
		v.shard.Leader, v.shard.LeaderUp = v.shard.Replicas[0].Replica, true
		r := &arion.ReplicaReport{
			TableID: 1, TableNumber: f.w.s.Table(1).Number, Group: former, ReplicaID: c.kept,
			State: arion.ReplicaState_KEPT,
		}
		require.Equal(t, c.needed, StillNeeded(f.w.s, v, 3, r), name)
	}
}
