package service

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
)

// demandLife is how long a question for routes counts. Clients that wait ask more often.
const demandLife = 10 * time.Second

// demand remembers which tables clients have asked for. A server with a thousand replicas
// takes many seconds to open them, and begins with these.
type demand struct {
	mu    sync.Mutex
	asked map[int32]time.Time
}

func (d *demand) note(table int32, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.asked == nil {
		d.asked = map[int32]time.Time{}
	}
	d.asked[table] = now
}

// among returns, in ascending order, the tables in demand for which replicas has one that is not
// open yet. It also forgets the demand that has expired.
func (d *demand) among(replicas []*arion.ReplicaReport, now time.Time) (tables []int32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.asked, func(_ int32, at time.Time) bool { return now.Sub(at) > demandLife })
	for _, r := range replicas {
		if _, asked := d.asked[r.TableID]; asked && (r.State == arion.ReplicaState_OPENING || r.State == arion.ReplicaState_KEPT) {
			tables = append(tables, r.TableID)
		}
	}
	slices.Sort(tables)
	return slices.Compact(tables)
}
