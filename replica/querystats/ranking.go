// Package querystats accumulates the cost of the queries on one server, and records which indexes they use.
// It stores nothing on disk.
package querystats

import (
	"math"
	"sync"
	"time"

	"github.com/arionkv/arion/ops"
)

// MaxKinds and MaxFilterLen keep a Ranking below 2 MB. They are documented in docs/reference/limits.md.
const (
	MaxKinds     = 1000
	MaxFilterLen = 1000
)

// A Ranking tracks the most expensive kinds of query. The zero value is ready to use, and it is safe for
// concurrent use.
//
// When it is full, a new kind replaces the kind with the lowest weight and inherits that weight, as in the
// Space-Saving algorithm. A kind that accounts for more than 1/MaxKinds of the total cost is therefore never
// evicted, however cheap each of its calls is.
type Ranking struct {
	mu     sync.Mutex
	kinds  []rankedKind
	places map[ops.QueryKind]int
}

type rankedKind struct {
	weight time.Duration
	last   time.Time
	sum    ops.QueryCost
}

// Add counts one request.
func (r *Ranking) Add(request *ops.QueryCost, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, known := r.places[request.QueryKind]
	if !known {
		at = r.makeRoomLocked()
		r.places[request.QueryKind] = at
		r.kinds[at].sum = ops.QueryCost{QueryKind: request.QueryKind}
	}
	kind := &r.kinds[at]
	kind.sum.Add(request, 1)
	kind.weight += request.Cost
	kind.last = now
}

func (r *Ranking) makeRoomLocked() (at int) {
	if r.places == nil {
		r.places = map[ops.QueryKind]int{}
	}
	if len(r.kinds) < MaxKinds {
		r.kinds = append(r.kinds, rankedKind{})
		return len(r.kinds) - 1
	}
	least := time.Duration(math.MaxInt64)
	for i := range r.kinds {
		if r.kinds[i].weight < least {
			at, least = i, r.kinds[i].weight
		}
	}
	delete(r.places, r.kinds[at].sum.QueryKind)
	return at
}

// Report returns the totals for each kind of query, in no particular order.
func (r *Ranking) Report(now time.Time) []ops.QueryCost {
	r.mu.Lock()
	defer r.mu.Unlock()
	sums := make([]ops.QueryCost, len(r.kinds))
	for i := range r.kinds {
		sums[i] = r.kinds[i].sum
		sums[i].Idle = now.Sub(r.kinds[i].last)
	}
	return sums
}
