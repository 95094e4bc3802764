package apply

import (
	"slices"

	"github.com/google/btree"

	"github.com/arionkv/arion/internal/keyindex"
	"github.com/arionkv/arion/kv"
)

// maxIdleWrites and maxIdleArena bound the memory an Applier keeps between
// runs; a node has one Applier per shard. Usual runs stay far below.
const (
	maxIdleWrites = 1 << 10
	maxIdleArena  = 64 << 10
)

// overlay holds the writes of the current run, which the engine does not have yet, so that later
// operations of the run can read them. Most runs never read, so writes are only appended to a list
// and indexed by the first lookup.
type overlay struct {
	writes  []pending
	latest  keyindex.Index
	arena   []byte                // what was built during the run
	ordered *btree.BTreeG[placed] // see order
	placed  int                   // writes[:placed] are in ordered
	glances int                   // see maxGlances
	cleared clearedSpans          // by range deletes of model ordered
	vacant  clearedSpans          // see op.walkAt
	// The engine's rows in these spans are deleted by the run: by a range tombstone, or by a deferred rule.
	removed, hidden []kv.Span
}

// pending is one write of the run. The slices alias the entry or the arena.
type pending struct {
	key []byte
	found
	gone bool // the write is a delete, and found is zero
}

const none = keyindex.None

// reset empties the overlay for the next run. The arena is reused, so all that keep has returned
// becomes invalid; outcomes must never alias it.
func (v *overlay) reset() {
	if cap(v.writes) > maxIdleWrites {
		v.writes, v.latest = nil, keyindex.Index{}
	}
	if cap(v.arena) > maxIdleArena {
		v.arena = nil
	}
	clear(v.writes) // let go of the entries' bytes
	v.writes, v.arena = v.writes[:0], v.arena[:0]
	v.ordered, v.placed, v.glances = nil, 0, 0
	v.vacant.reset()
	v.cleared.reset()
	v.removed, v.hidden = nil, nil
	v.latest.Reset()
}

// arenaFull is the length at which an arena is followed by a new one. It leaves room for a usual key.
const arenaFull = maxIdleArena - 1<<10

// keep returns what build appends. It lives until the run ends.
//
// build must only append. If the arena is reallocated, earlier results remain valid in the old
// array.
func (v *overlay) keep(build func([]byte) []byte) []byte {
	if len(v.arena) > arenaFull { // to grow it would copy all of it
		v.arena = make([]byte, 0, maxIdleArena)
	}
	n := len(v.arena)
	v.arena = build(v.arena)
	return v.arena[n:len(v.arena):len(v.arena)]
}

// keepSized is keep for a result of about size bytes. A large one gets its own array, because an arena that has grown
// keeps both of its arrays alive.
func (v *overlay) keepSized(size int, build func([]byte) []byte) []byte {
	if size > maxIdleArena-arenaFull {
		return slices.Clip(build(make([]byte, 0, size)))
	}
	return v.keep(build)
}

// clone returns a copy of b that lives until the run ends.
func (v *overlay) clone(b []byte) []byte {
	return v.keepSized(len(b), func(dst []byte) []byte { return append(dst, b...) })
}

func (v *overlay) add(p pending) { v.writes = keyindex.Append(v.writes, p) }

// removeRange notes that all rows of a span are deleted, also those that the run has written so far. The
// bounds must stay unchanged until the run ends.
func (v *overlay) removeRange(s kv.Span) {
	v.order(s)
	v.ordered.AscendRange(placed{key: s.Lower}, placed{key: s.Upper}, func(p placed) bool {
		v.writes[p.write].found, v.writes[p.write].gone = found{}, true
		return true
	})
	v.removed = append(v.removed, s)
}

func (v *overlay) inRemovedRange(key []byte) bool {
	for _, s := range v.removed {
		if s.Has(key) {
			return true
		}
	}
	return false
}

// find returns the latest write to key in this run, which may be a delete.
func (v *overlay) find(key []byte) (*pending, bool) {
	if len(v.writes) == 0 {
		return nil, false
	}
	i := v.latest.Last(key, len(v.writes), func(i int) ([]byte, bool) { return v.writes[i].key, true })
	if i == none {
		return nil, false
	}
	return &v.writes[i], true
}
