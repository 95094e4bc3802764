package host

import (
	"slices"
	"time"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/table"
)

// tenureMemory is for how long a tenure is remembered once its replica has left the node. Busy
// clients have new routes within seconds, and the table may be renamed unheard of.
const tenureMemory = time.Minute

// pastTenureMemory is the same for scans. Their clients cannot be told of a move, so they keep coming
// until they have read the whole table; and the leader checks the table's name for them.
const pastTenureMemory = 24 * time.Hour

// Tenure says that this node has led a shard, so that clients may still come here for it.
//
// The router uses it to forward the requests of clients whose routes are out of date; see
// route.Router.Moved.
type Tenure struct {
	Table   *table.Table
	Route   Route // under the id that was asked for; without replicas
	Slots   key.Slots
	Until   time.Time
	Leading bool // still, though it may be handing over
}

func (r *Replica) tenure() (t Tenure, ok bool) {
	t = Tenure{Table: r.Table(), Slots: r.Slots(), Until: r.LedUntil(), Leading: r.Leading()}
	return t, !t.Until.IsZero() && t.Table != nil && !t.Table.Dropped
}

// Tenures returns those of a table, by one of the ids under which clients know it.
func (h *Host) Tenures(id int32) []Tenure { return h.tenures(id, tenureMemory) }

// PastTenures is Tenures with those of replicas that have left the node up to a day ago.
func (h *Host) PastTenures(id int32) []Tenure { return h.tenures(id, pastTenureMemory) }

func (h *Host) tenures(id int32, memory time.Duration) (all []Tenure) {
	s := h.serving.Load()
	add := func(t Tenure, ok bool) {
		for i := 0; ok && i < len(t.Table.Routes); i++ {
			if r := t.Table.Routes[i]; r.ID == id {
				t.Route.Partitions = r.PartitionCount
				all = append(all, t)
			}
		}
	}
	if route := s.routes[id]; route != nil {
		for _, r := range route.shards {
			add(r.tenure())
		}
	}
	for _, t := range s.departed {
		add(t, time.Since(t.Until) <= memory)
	}
	return all
}

func (t Tenure) forgotten() bool { return time.Since(t.Until) > pastTenureMemory }

// departures computes next.departed: the tenures of the replicas that requests reach in s but not
// in next, and those of s.departed that have not expired. A Tenure is a copy, and does not keep the
// closed replica in memory.
func (s *serving) departures(next *serving) (all []Tenure) {
	if s == nil {
		return nil
	}
	for id, r := range s.replicas {
		if !s.reaches(id, r) || next.reaches(id, r) {
			continue
		}
		if t, ok := r.tenure(); ok {
			t.Leading = false
			all = append(all, t)
		}
	}
	return slices.DeleteFunc(append(all, s.departed...), Tenure.forgotten)
}

// reaches reports whether requests find a replica. Its table may leave before it does.
func (s *serving) reaches(id shardID, r *Replica) bool {
	return s.replicas[id] == r && s.routes[id.table] != nil
}
