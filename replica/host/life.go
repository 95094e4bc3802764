package host

import (
	"errors"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/replica/shard"
)

// Life lets the metas tell this node from an older copy of its directory, or from a second process
// that runs on a copy. Each start of the node is a new life, and every SYNC reports the recent
// lives together with the position of the raft log.
type Life struct {
	Lives identity.Lives
	// Log is the position up to which the node's raft log is durable.
	Log func() uint64
	// Accepted is called once, when the metas have recorded the present life.
	Accepted func() error
}

func (l Life) reported() []*arion.NodeLife {
	out := make([]*arion.NodeLife, 0, len(l.Lives))
	for _, x := range l.Lives {
		out = append(out, &arion.NodeLife{Number: x.Number, Log: int64(x.Log)})
	}
	return out
}

// errOutdated is why a replica in an older copy of the node's directory stays closed.
var errOutdated = errors.New("permanently closed: the replica is in an older copy of the node's directory or raft " +
	"log, and may have lost votes and acknowledged writes; it will be rebuilt from the other replicas, or `shard " +
	"recover` can rebuild the shard from it")

// noteLife calls Life.Accepted after the first answer that was obeyed. Until then the node has to
// remember its earlier lives, because it does not know which of them the metas have recorded last.
func (h *Host) noteLife() {
	h.mu.Lock()
	due := h.synced && !h.noted
	h.noted = h.noted || due
	h.mu.Unlock()
	if !due {
		return
	}
	if err := h.o.Life.Accepted(); err != nil {
		h.log.WithError(err).Warn("cannot record on disk that the meta servers have accepted this start of the node")
	}
}

// expelLocked closes every replica, because another process runs under this node's id. Two
// processes must not vote as one member. A replica that is being opened is closed by a later round.
func (h *Host) expelLocked() {
	for _, s := range h.slots {
		if s.replica != nil && !s.busy {
			h.startLocked(s, h.close)
		}
	}
}

// reportOutdated adds how far the log of the replica goes, by which the best of
// several copies is chosen.
func (h *Host) reportOutdated(s *slot, r *arion.ReplicaReport) {
	if s.end == nil {
		end, err := h.o.LogEnd(s.assignment.Group, s.assignment.ReplicaID)
		if err != nil {
			h.log.WithError(err).WithField("shard",
				s.id.String()).Warn("cannot read the log of a replica in an older copy of the node's directory")
		}
		s.end = &end
	}
	r.State, r.Error = arion.ReplicaState_LOST, errOutdated.Error()
	r.Term, r.AppliedIndex, r.WrittenUnixMs = int64(s.end.Term), int64(s.end.Index), int64(s.end.WrittenMS)
	if s.end.Index == 0 && shard.HasData(h.DirOf(s.assignment)) {
		r.AppliedIndex = withoutLog
	}
}

// withoutLog is the index reported for a replica that has data but no log. Its true index is
// unknown without opening it. This value ranks it above a replica that has nothing, and not above
// any other.
const withoutLog = 1

// LogPosition is up to where the node's raft log is durable.
func (h *Host) LogPosition() int64 { return int64(h.o.Life.Log()) }
