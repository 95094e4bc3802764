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
func StillNeeded(s *catalog.State, v View, nodeID int64, r *arion.ReplicaReport) bool {
	p := s.Shard(r.TableID, r.Shard)
	if r.State != arion.ReplicaState_KEPT || p == nil || p.Group != r.Group {
		return false
	}
	t := s.Table(r.TableID)
	shard, sound := v.Shard(t, r.Shard), int32(0)
	for _, other := range shard.Replicas {
		switch {
		case other.ID == shard.Leader.ID && other.Error != "":
			return true
		case other.Settled() && other.Error == "":
			sound++
		}
	}
	hasRoom := roomOn(v.Disk(nodeID)) >= shard.SizeBytes
	return !shard.LeaderUp || (sound < t.ReplicaCount && hasRoom)
}
