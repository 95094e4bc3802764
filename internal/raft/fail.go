package raft

import (
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/obs"
)

// Fail stops one replica while the rest of the host keeps running. A state machine calls it instead
// of returning an error, on which dragonboat would stop the process. After Fail returns, no further
// entry is applied and no snapshot is saved, so the log cannot be truncated past what the replica
// really has.
func (h *Host) Fail(shardID, replicaID uint64, reason error) {
	h.failed.add(shardID, replicaID)
	log := h.log.WithFields(logrus.Fields{"group": fmt.Sprintf("%x", shardID), "replica": replicaID})
	log.WithError(reason).Error("replica stops, the rest of the server goes on")
	if f := h.hub.get(shardID, replicaID).Failed; f != nil {
		f(reason)
	}
	if err := h.Stop(shardID, replicaID); err != nil {
		log.WithError(err).Error("failed replica does not stop")
	}
}

// failed holds the replicas that have failed and not been started again, by the
// names of dragonboat's directories for their snapshots.
type failed struct{ dirs sync.Map }

func snapshotDir(shardID, replicaID uint64) string {
	return fmt.Sprintf("snapshot-%d-%d", shardID, replicaID)
}

func (f *failed) add(shardID, replicaID uint64)    { f.dirs.Store(snapshotDir(shardID, replicaID), nil) }
func (f *failed) remove(shardID, replicaID uint64) { f.dirs.Delete(snapshotDir(shardID, replicaID)) }

func (f *failed) owns(dir string) bool {
	_, found := f.dirs.Load(dir)
	return found
}

// refusals are messages that no correct peer sends: counted, and logged now and then.
type refusals struct {
	count    prometheus.Counter
	log      *logrus.Entry
	throttle *obs.Throttle
}

// refusalInterval is the pause between two lines about refused messages.
const refusalInterval = 10 * time.Second

func newRefusals(count prometheus.Counter, log *logrus.Entry) *refusals {
	return &refusals{count: count, log: log, throttle: obs.NewThrottle(refusalInterval)}
}

// note counts a message that was refused for err. peer may be nil.
func (r *refusals) note(m *raftpb.Message, peer net.Addr, err error) {
	r.count.Inc()
	suppressed, ok := r.throttle.Allow("refused")
	if !ok {
		return
	}
	log := r.log.WithError(err).WithFields(logrus.Fields{
		"type": m.Type.String(), "shard": m.ShardID, "from": m.From, "to": m.To, "suppressed": suppressed,
	})
	if peer != nil {
		log = log.WithField("peer", peer.String())
	}
	log.Warn("raft message refused: its sender is damaged, of a newer release, or no server of this cluster")
}
