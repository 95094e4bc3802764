package querystats

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

// Indexes counts the reads of each secondary index. It starts tracking an index when a method call first lists
// that index among the table's declared indexes. The zero value is ready to use, and it is safe for concurrent
// use.
type Indexes struct {
	mu     sync.Mutex
	tables map[int32][]watchedIndex
}

type watchedIndex struct {
	ops.IndexUse
	id    uint64
	since time.Time
}

func isSame(w watchedIndex, declared setting.Index) bool {
	return w.Index == declared.Name && w.id == declared.ID()
}

// watchLocked returns the counters for a table's declared indexes, and discards the counters of dropped
// indexes.
func (x *Indexes) watchLocked(table int32, declared []setting.Index, now time.Time) []watchedIndex {
	known := x.tables[table]
	if slices.EqualFunc(known, declared, isSame) {
		return known
	}
	watched := make([]watchedIndex, len(declared))
	for i, index := range declared {
		watched[i] = watchedIndex{ops.IndexUse{TableID: table, Index: index.Name}, index.ID(), now}
		if at := slices.IndexFunc(known, func(w watchedIndex) bool { return isSame(w, index) }); at >= 0 {
			watched[i] = known[at]
		}
	}
	if x.tables == nil {
		x.tables = map[int32][]watchedIndex{}
	}
	x.tables[table] = watched
	return watched
}

// Add counts one request. The caller passes in the indexes that the request's table declares. Add reports
// whether it has just started tracking that table.
func (x *Indexes) Add(request *ops.QueryCost, declared []setting.Index, now time.Time) (isNew bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	before := len(x.tables)
	watched := x.watchLocked(request.TableID, declared, now)
	for i := range watched {
		if watched[i].Index == request.Index {
			watched[i].Reads++
		} else {
			watched[i].OtherQueries += request.Calls
		}
	}
	return len(x.tables) > before
}

// Report returns the usage of the declared indexes of all tables on this server. It stops tracking any table
// that is not in declared.
func (x *Indexes) Report(declared map[int32][]setting.Index, now time.Time) []ops.IndexUse {
	x.mu.Lock()
	defer x.mu.Unlock()
	maps.DeleteFunc(x.tables, func(table int32, _ []watchedIndex) bool { return len(declared[table]) == 0 })
	uses := []ops.IndexUse{}
	for table, indexes := range declared {
		for _, w := range x.watchLocked(table, indexes, now) {
			w.Watched = now.Sub(w.since)
			uses = append(uses, w.IndexUse)
		}
	}
	return uses
}
