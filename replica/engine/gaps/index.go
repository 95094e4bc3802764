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
	// minWeight is the number of dead entries from which a seek is quicker than stepping over them.
	minWeight = 32
	// maxBytes bounds the memory of a replica's index. It holds about 3,000 gaps between short keys.
	maxBytes = 512 << 10
	// gapBytes is the memory of a gap beside its keys.
	gapBytes = 112
	// maxSkipped bounds the gaps that one iterator is told of. Most walks end long before.
	maxSkipped = 128
	// settledMS is how long records must have been expired until every reader agrees. Apply goes by the
	// stamp of an entry, which is a little earlier than the time of a read.
	settledMS = 2000
	// slotGroups is the size of index.groups.
	slotGroups = 1024
	degree     = 16 // of the tree
)

// gap is a span in which every stored record has expired after lastMS. With a lastMS of 0 it has none. The
// bytes of its keys never change.
type gap struct {
	kv.Span
	lastMS uint64
	weight int           // an estimate of its dead entries
	used   atomic.Uint64 // index.age when it last served
}

func (g *gap) bytes() int { return gapBytes + len(g.Lower) + len(g.Upper) }

// joins reports whether g and the gap that follows it can be one. A long gap must not take on a recent
// expiry, or readers whose time is slightly behind could not use it.
func (g *gap) joins(next *gap, nowMS uint64) bool {
	return bytes.Equal(g.Upper, next.Lower) && (g.lastMS/1000 == next.lastMS/1000 || max(g.lastMS, next.lastMS)+settledMS < nowMS)
}

// index is a set of disjoint gaps. Calls of within may run side by side, and empty needs no lock.
type index struct {
	tree  *btree.BTreeG[*gap] // by Upper
	count atomic.Int32
	bytes int
	age   uint64 // counts the calls of fill
	// groups counts the gaps by their slots, so that most puts need no search. One across slots counts as wide.
	groups *[slotGroups]uint16
	wide   int
	pivot  gap // for searches under the exclusive lock
	// lostMS is the latest lastMS of the gaps that were cut or evicted since a survey has reset it. The
	// survey may have skipped those, and has then not seen their records.
	lostMS uint64
	frozen atomic.Pointer[index] // see Engine.frozenIndex; nil after a change
	// cuts counts the gaps that were cut or forgotten. An iterator that was opened meanwhile may have a record in
	// its view that they would hide.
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

// touching returns the gaps that overlap s or adjoin it, in order.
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

// within returns the first gaps that a walk over s meets, of those whose records are gone at a time.
func (x *index) within(s kv.Span, reverse bool, goneAtMS uint64) (spans []kv.Span) {
	if x.empty() {
		return nil
	}
	seen := 0
	take := func(g *gap) bool {
		if g.And(s).Empty() { // only the first may lie on the near side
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

// cut takes a key out of the gap that has it. Nobody knows on which
// side the dead entries are, so each gets half of the weight. That also bounds the pieces that a row of
// puts leaves behind.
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

// after returns the least key above key, in memory of its own.
func after(key []byte) []byte { return append(append(make([]byte, 0, len(key)+1), key...), 0) }

// fill makes gaps of the parts of s that are in none yet, and joins all that it can. Together these parts
// have weight dead entries, of which none lives beyond lastMS.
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

// trim keeps the index within its memory, at the cost of the gaps that have not served for longest.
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
