package track

import (
	"cmp"
	"time"

	"github.com/arionkv/arion/idl/arion"
)

// A node is strained once it uses strainBegins of its processors, and until it uses less than strainEnds.
const (
	strainBegins = 0.65
	strainEnds   = 0.5
)

// Usage is how busy a node is.
type Usage struct {
	Processors  float64       // that it may use
	Utilisation float64       // the share of them that it has lately used
	Measured    bool          // false if the node does not tell its utilisation
	Confined    bool          // a quota keeps it from using all processors of its machine
	Strained    time.Duration // for how long it has been short of processors
	Unfit       bool          // it hands its leaders over by itself
	MaxShards   int           // that its memory and descriptors allow; 0 if it does not tell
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

// Usage returns what the node has reported last; zero if never.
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
		// Older servers do not say so, and their quota shows only if it has been rounded up.
		u.Confined = n.usage.Confined || n.usage.Capacity < float64(n.disk.Processors)
	}
	if !n.strained.IsZero() {
		u.Strained = t.now().Sub(n.strained)
	}
	return u
}

// Work is the estimated processor time that the requests of one second take.
type Work struct {
	Reads, Writes time.Duration // on the leader
	FollowerReads time.Duration // on all other replicas together
}

// plainWrite is the time of a write on a node whose release only counts them.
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
