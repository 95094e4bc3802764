package apply

import (
	"bytes"
	"hash/maphash"

	"github.com/google/btree"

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
	indexed int // writes[:indexed] are in latest
	// latest maps the hash of a key to the newest write with that hash. Older writes, including
	// those of colliding keys, are chained through pending.older.
	latest  map[uint64]int32
	seed    maphash.Seed
	arena   []byte                // what was built during the run
	ordered *btree.BTreeG[placed] // see order
	placed  int                   // writes[:placed] are in ordered
	cleared clearedSpans
	// The engine's rows in these spans are deleted by the run: by a range tombstone, or by a deferred rule.
	removed, hidden []kv.Span
}

// pending is one write of the run. The slices alias the entry or the arena.
type pending struct {
	key []byte
	found
	gone  bool  // the write is a delete, and found is zero
	older int32 // previous write with the same hash, or none
}

const none = -1

// reset empties the overlay for the next run. The arena is reused, so all that keep has returned
// becomes invalid; outcomes must never alias it.
func (v *overlay) reset() {
	if cap(v.writes) > maxIdleWrites {
		v.writes, v.latest = nil, nil
	}
	if cap(v.arena) > maxIdleArena {
		v.arena = nil
	}
	clear(v.writes) // let go of the entries' bytes
	v.writes, v.arena, v.indexed = v.writes[:0], v.arena[:0], 0
	v.ordered, v.placed = nil, 0
	v.cleared.reset()
	v.removed, v.hidden = nil, nil
	clear(v.latest)
}

// keep returns what build appends. It lives until the run ends.
//
// build must only append. If the arena is reallocated, earlier results remain valid in the old
// array.
func (v *overlay) keep(build func([]byte) []byte) []byte {
	n := len(v.arena)
	v.arena = build(v.arena)
	return v.arena[n:len(v.arena):len(v.arena)]
}

// clone returns a copy of b that lives until the run ends.
func (v *overlay) clone(b []byte) []byte {
	return v.keep(func(dst []byte) []byte { return append(dst, b...) })
}

func (v *overlay) add(p pending) { v.writes = append(v.writes, p) }

// removeRange notes that all rows of a span are deleted, also those that the run has written so far. The
// bounds must stay unchanged until the run ends.
func (v *overlay) removeRange(s kv.Span) {
	v.order()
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

// find returns the latest write to key in this run, which may be a delete. The random hash seed
// cannot make replicas diverge, because keys are compared in full.
func (v *overlay) find(key []byte) (*pending, bool) {
	if len(v.writes) == 0 {
		return nil, false
	}
	v.index()
	i, ok := v.latest[maphash.Bytes(v.seed, key)]
	for ; ok && i != none; i = v.writes[i].older {
		if bytes.Equal(v.writes[i].key, key) {
			return &v.writes[i], true
		}
	}
	return nil, false
}

func (v *overlay) index() {
	if v.latest == nil {
		v.latest, v.seed = make(map[uint64]int32), maphash.MakeSeed()
	}
	for ; v.indexed < len(v.writes); v.indexed++ {
		p := &v.writes[v.indexed]
		h := maphash.Bytes(v.seed, p.key)
		p.older = none
		if i, ok := v.latest[h]; ok {
			p.older = i
		}
		v.latest[h] = int32(v.indexed)
	}
}
