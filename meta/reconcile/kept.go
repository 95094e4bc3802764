package reconcile

import (
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// StillNeeded reports whether a node is to keep the data of a removed replica, which it has closed. The data may be the
// last readable copy of some records until the shard has all its replicas again, and none of them reports an error.
//
// A node without room for a second copy may be the only place for the replacement. It keeps the data only while the
// shard has no leader or a damaged one.
//
// A recovery may have formed a new raft group from a damaged survivor. The other replicas of a former group are
// therefore kept until the survivor has been copied, which reads all its files, and while any replica reports an error.
func StillNeeded(s *catalog.State, v View, nodeID int64, r *arion.ReplicaReport) bool {
	p := s.Shard(r.TableID, r.Shard)
	if r.State != arion.ReplicaState_KEPT || p == nil {
		return false
	}
	t, formerGroup := s.Table(r.TableID), p.Group != r.Group
	if formerGroup && (t.Number != r.TableNumber || r.ReplicaID == p.FormedFrom) {
		return false // it belongs to a purged table, or its database has passed to the new group
	}
	shard, sound := v.Shard(t, r.Shard), int32(0)
	for _, other := range shard.Replicas {
		switch {
		case other.Error != "" && (formerGroup || other.ID == shard.Leader.ID):
			return true
		case other.Settled() && other.Error == "":
			sound++
		}
	}
	wanted := t.ReplicaCount
	if formerGroup {
		wanted = min(wanted, 2)
	}
	hasRoom := roomOn(v.Disk(nodeID)) >= shard.SizeBytes
	return !shard.LeaderUp || (sound < wanted && hasRoom)
}
