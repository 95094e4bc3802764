package reconcile

import (
	"context"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// StillNeeded reports whether a node must keep the data of a replica that has been closed and removed from its
// shard. The data may be the last readable copy of some records. It is therefore kept until the shard has its
// full number of replicas again and none of them reports an error.
//
// There is an exception for a node that has no room for both the old data and a new replica, because that node
// may be the only possible host for the replacement. Such a node keeps the data only while the shard has no
// leader or its leader is damaged.
//
// A recovery creates a new raft group from one surviving replica, which may be damaged. The other replicas of
// the former group are therefore kept until the surviving replica has been copied and no replica reports an
// error. See also AwaitsCheck.
func StillNeeded(s *catalog.State, v View, nodeID int64, r *arion.ReplicaReport) bool {
	p := s.Shard(r.TableID, r.Shard)
	if r.State != arion.ReplicaState_KEPT || p == nil {
		return false
	}
	t, formerGroup := s.Table(r.TableID), p.Group != r.Group
	if formerGroup && !leftByRecovery(s, r) {
		return false // its table was purged, or the new group has taken over its database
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

// leftByRecovery reports whether r is a removed replica of a shard's former raft group whose data is still
// kept. It returns false for the survivor, the replica from which a recovery formed the current group.
func leftByRecovery(s *catalog.State, r *arion.ReplicaReport) bool {
	p := s.Shard(r.TableID, r.Shard)
	if r.State != arion.ReplicaState_KEPT || p == nil || p.Group == r.Group {
		return false
	}
	return s.Table(r.TableID).Number == r.TableNumber && r.ReplicaID != p.FormedFrom
}

// AwaitsCheck reports whether r is a replica from before a recovery that cannot be deleted yet, because the
// shard's current leader has not verified all of its own data in this term. If so, AwaitsCheck requests that
// verification.
//
// A leader that reports no error may still be damaged: a restart clears a replica's damage report, and copies
// of a damaged replica inherit the damage. AwaitsCheck may be called from any goroutine.
func (l *Loop) AwaitsCheck(s *catalog.State, r *arion.ReplicaReport) bool {
	if !leftByRecovery(s, r) {
		return false
	}
	v := l.o.Tracker.Shard(s.Table(r.TableID), r.Shard)
	if !v.LeaderUp {
		return true
	}
	leader := source{shardID{r.TableID, r.Shard}, v.Term, s.AddressOf(v.Leader.NodeID), toTheEnd, 0}
	l.sources.mu.Lock()
	defer l.sources.mu.Unlock()
	result, asked := l.sources.recent[leader]
	if !asked {
		l.sources.wanted[leader] = true
	}
	return !result.readable
}

// checkRecovered starts the verifications that AwaitsCheck has requested. If a server is busy with another
// verification, AwaitsCheck repeats the request the next time that a node reports the old replica.
func (l *Loop) checkRecovered(ctx context.Context, s *catalog.State, now time.Time) {
	l.sources.mu.Lock()
	defer l.sources.mu.Unlock()
	for leader := range l.sources.wanted {
		if _, asked := l.sources.recent[leader]; !asked && s.Settings.Level > catalog.LevelFreezed {
			l.verify(ctx, leader, now)
		}
	}
	clear(l.sources.wanted)
}
