package track

import (
	"cmp"
	"time"

	"github.com/arionkv/arion/idl/arion"
)

// A node counts as strained (short of CPU) once its CPU utilisation reaches strainBegins, and until it drops
// to strainEnds.
const (
	strainBegins = 0.65
	strainEnds   = 0.5
)

// Usage describes a node's CPU load and capacity.
type Usage struct {
	Processors  float64       // number of processors that the node may use
	Utilisation float64       // fraction of those processors used recently
	Measured    bool          // false if the node does not report its utilisation
	Confined    bool          // a CPU quota limits it to part of its machine
	Strained    time.Duration // how long it has been short of CPU
	Unfit       bool          // it transfers its leaders away on its own
	MaxShards   int           // shard limit from its memory and file descriptors; 0 if not reported
}

func (n *node) noteUsage(u *arion.NodeUsage, now time.Time) {
	n.usage = *cmp.Or(u, &arion.NodeUsage{})
	switch {
	case n.usage.Used <= strainEnds*n.usage.Capacity:
		n.strained = time.Time{}
	case n.usage.Used >= strainBegins*n.usage.Capacity && n.strained.IsZero():
		n.strained = now
	}
}

// Usage returns the usage that the node last reported, or the zero value if it has never reported.
func (t *Tracker) Usage(id int64) Usage {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := t.nodes[id]
	if n == nil {
		return Usage{}
	}
	u := Usage{Processors: float64(n.disk.Processors), Unfit: n.usage.Unfit, MaxShards: int(n.usage.MaxShards)}
	if n.usage.Capacity > 0 {
		u.Processors, u.Utilisation, u.Measured = n.usage.Capacity, n.usage.Used/n.usage.Capacity, true
		u.Confined = n.usage.Confined
	}
	if !n.strained.IsZero() {
		u.Strained = t.now().Sub(n.strained)
	}
	return u
}

// Work is the estimated CPU time per second that a shard's requests take.
type Work struct {
	Reads, Writes time.Duration // on the leader
	FollowerReads time.Duration // on all other replicas together
}

// plainWrite is the assumed CPU time of one write, for nodes whose release reports only the number of writes.
const plainWrite = 12 * time.Microsecond

func (w *Work) add(r *arion.ReplicaReport, leads bool) {
	reads := time.Duration(r.ReadMs) * time.Millisecond
	if !leads {
		w.FollowerReads += reads
		return
	}
	counted := (time.Duration(r.WritesPerSec) * plainWrite).Truncate(time.Millisecond)
	w.Reads, w.Writes = reads, cmp.Or(time.Duration(r.WriteMs)*time.Millisecond, counted)
}
