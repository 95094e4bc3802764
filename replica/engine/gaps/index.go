package gaps

import (
	"bytes"
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/google/btree"

	"github.com/arionkv/arion/kv"
)

const (
	// minWeight is the minimum number of consecutive dead entries for which a seek is faster than stepping over
	// them.
	minWeight = 32
	// maxBytes limits the memory of one replica's gap index. It is enough for about 3,000 gaps with short keys.
	maxBytes = 512 << 10
	// gapBytes is the memory that a gap uses in addition to its keys.
	gapBytes = 112
	// maxSkipped is the maximum number of gaps passed to one iterator. Most iterations stop long before they
	// reach that many.
	maxSkipped = 128
	// settledMS is how long after their expiry all readers treat records as expired. Apply uses the timestamp
	// of its log entry, which is slightly earlier than the time that reads use.
	settledMS = 2000
	// slotGroups is the size of index.groups.
	slotGroups = 1024
	degree     = 16 // degree of the B-tree
)

// A gap is a key span in which every stored record is expired at any time later than lastMS. If lastMS is 0,
// the span contains no records at all. The key slices are immutable.
type gap struct {
	kv.Span
	lastMS uint64
	weight int           // estimated number of dead entries
	used   atomic.Uint64 // value of index.age when the gap was last used
}

func (g *gap) bytes() int { return gapBytes + len(g.Lower) + len(g.Upper) }

// joins reports whether g can be merged with the gap that follows it. Two gaps with different expiry times are
// not merged if either expired only recently. A reader whose time is slightly behind could not use the merged
// gap, but can still use the older of the two.
func (g *gap) joins(next *gap, nowMS uint64) bool {
	return bytes.Equal(g.Upper, next.Lower) && (g.lastMS/1000 == next.lastMS/1000 || max(g.lastMS, next.lastMS)+settledMS < nowMS)
}

// An index is a set of disjoint gaps. Its method index.within may be called concurrently, and index.empty may be
// called without a lock.
type index struct {
	tree  *btree.BTreeG[*gap] // ordered by Upper
	count atomic.Int32
	bytes int
	age   uint64 // number of calls of fill
	// groups counts the gaps in each group of slots, so that most puts can skip the tree search. Gaps that span
	// several slots are counted in wide instead.
	groups *[slotGroups]uint16
	wide   int
	pivot  gap // reusable search key, for use under the exclusive lock
	// lostMS is the highest lastMS of all gaps that were cut or evicted since the current survey started. The
	// survey may have skipped those gaps without seeing their records, so it must use lostMS as a lower bound
	// for its own lastMS.
	lostMS uint64
	frozen atomic.Pointer[index] // see Engine.frozenIndex; reset to nil by any change
	// cuts counts the gaps that were cut or discarded. If it changes while an iterator is being opened, the
	// iterator's view may contain a live record that one of those gaps would hide.
	cuts atomic.Uint64
}

func (x *index) empty() bool { return x.count.Load() == 0 }

func (x *index) clear() {
	x.tree, x.groups, x.bytes, x.wide = nil, nil, 0, 0
	x.count.Store(0)
	x.frozen.Store(nil)
	x.cuts.Add(1)
}

func groupOf(key []byte) int {
	if len(key) < 2 {
		return 0
	}
	return (int(key[0])<<8 | int(key[1])) % slotGroups
}

func (x *index) insert(g *gap) {
	if x.tree == nil {
		x.tree = btree.NewG(degree, func(a, b *gap) bool { return bytes.Compare(a.Upper, b.Upper) < 0 })
		x.groups = new([slotGroups]uint16)
	}
	g.used.Store(x.age)
	x.tree.ReplaceOrInsert(g)
	x.account(g, 1)
}

func (x *index) remove(g *gap) {
	x.tree.Delete(g)
	x.account(g, -1)
}

func (x *index) lose(g *gap) {
	x.remove(g)
	x.cuts.Add(1)
	x.lostMS = max(x.lostMS, g.lastMS)
}

func (x *index) account(g *gap, sign int) {
	x.frozen.Store(nil)
	x.count.Add(int32(sign))
	x.bytes += sign * g.bytes()
	if len(g.Lower) >= 2 && bytes.HasPrefix(g.Upper, g.Lower[:2]) {
		x.groups[groupOf(g.Lower)] += uint16(sign)
	} else {
		x.wide += sign
	}
}

// touching returns the gaps that overlap s or are adjacent to it, in key order.
func (x *index) touching(s kv.Span) (gaps []*gap) {
	if x.empty() {
		return nil
	}
	x.tree.AscendGreaterOrEqual(&gap{Span: kv.Span{Upper: s.Lower}}, func(g *gap) bool {
		near := bytes.Compare(g.Lower, s.Upper) <= 0
		if near {
			gaps = append(gaps, g)
		}
		return near
	})
	return gaps
}

// within returns the first gaps that an iteration over s would encounter. It includes only gaps whose records
// have all expired by goneAtMS.
func (x *index) within(s kv.Span, reverse bool, goneAtMS uint64) (spans []kv.Span) {
	if x.empty() {
		return nil
	}
	seen := 0
	take := func(g *gap) bool {
		if g.And(s).Empty() { // only the first gap can lie before the start of the iteration
			seen++
			return seen == 1
		}
		if g.lastMS == 0 || g.lastMS < goneAtMS {
			spans = append(spans, g.Span)
			g.used.Store(x.age)
		}
		seen++
		return seen < maxSkipped
	}
	if !reverse {
		x.tree.AscendGreaterOrEqual(&gap{Span: kv.Span{Upper: s.Lower}}, take)
		return spans
	}
	from := &gap{Span: kv.Span{Upper: s.Upper}}
	x.tree.AscendGreaterOrEqual(from, func(g *gap) bool {
		from = g
		return false
	})
	x.tree.DescendLessOrEqual(from, take)
	return spans
}

// cut removes key from the gap that contains it, splitting the gap in two. The distribution of the dead
// entries is unknown, so each piece gets half of the weight. Halving also limits the number of pieces that a
// series of puts can create.
func (x *index) cut(key []byte) {
	if x.empty() || x.wide == 0 && x.groups[groupOf(key)] == 0 {
		return
	}
	var hit *gap
	x.pivot.Upper = key
	x.tree.AscendGreaterOrEqual(&x.pivot, func(g *gap) bool {
		if g.Has(key) {
			hit = g
		}
		return bytes.Equal(g.Upper, key)
	})
	if x.pivot.Upper = nil; hit == nil {
		return
	}
	x.lose(hit)
	behind := after(key)
	for _, s := range [...]kv.Span{{Lower: hit.Lower, Upper: behind[:len(key)]}, {Lower: behind, Upper: hit.Upper}} {
		if !s.Empty() && hit.weight/2 >= minWeight {
			x.insert(&gap{Span: s, lastMS: hit.lastMS, weight: hit.weight / 2})
		}
	}
	x.trim()
}

// after returns the smallest key greater than key, in a newly allocated slice.
func after(key []byte) []byte { return append(append(make([]byte, 0, len(key)+1), key...), 0) }

// fill adds gaps for the parts of the span s that no existing gap covers, and merges adjacent gaps where
// possible. The weight argument is the total number of deleted or expired entries in those parts. The lastMS
// argument is the latest expiry time among those entries.
func (x *index) fill(s kv.Span, lastMS uint64, weight int, nowMS uint64) {
	known := x.touching(s)
	if s.Empty() || len(known) == 0 && weight < minWeight {
		return
	}
	x.age++
	rest := kv.Span{Lower: bytes.Clone(s.Lower), Upper: bytes.Clone(s.Upper)}
	var all []*gap
	add := func(g *gap) {
		switch n := len(all); {
		case g.Empty():
		case n > 0 && all[n-1].joins(g, nowMS):
			last := all[n-1]
			all[n-1] = &gap{Span: kv.Span{Lower: last.Lower, Upper: g.Upper}, lastMS: max(last.lastMS, g.lastMS), weight: last.weight + g.weight}
		default:
			all = append(all, g)
		}
	}
	for _, g := range known {
		x.remove(g)
		add(&gap{Span: kv.Span{Lower: rest.Lower, Upper: g.Lower}, lastMS: lastMS})
		add(g)
		rest.Lower = g.Upper
	}
	add(&gap{Span: rest, lastMS: lastMS})
	for _, g := range all {
		if !slices.Contains(known, g) {
			g.weight += weight
		}
		x.insert(g)
	}
	x.trim()
}

// trim evicts the least recently used gaps if the index exceeds maxBytes.
func (x *index) trim() {
	if x.bytes <= maxBytes {
		return
	}
	var all []*gap
	x.tree.Ascend(func(g *gap) bool {
		all = append(all, g)
		return true
	})
	slices.SortFunc(all, func(a, b *gap) int { return cmp.Compare(a.used.Load(), b.used.Load()) })
	for i := 0; x.bytes > maxBytes*3/4; i++ {
		x.lose(all[i])
	}
}
