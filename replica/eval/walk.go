package eval

import (
	"bytes"

	"github.com/google/btree"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
)

// placed is an entry in the Buffer's sorted index of puts.
type placed struct {
	key   []byte
	write int32
}

func (p placed) before(other placed) bool { return bytes.Compare(p.key, other.key) < 0 }

const placedDegree = 16

// Walk implements object.Source. It skips a removed range with a single seek. visit must not write to the
// Buffer.
func (b *Buffer) Walk(from []byte, values bool, visit func([]byte, object.Record) bool) error {
	cost := itemCost * len(b.effects)
	if b.rules.Has(MeteredWalks) {
		cost = min(cost, maxWalkCost)
	}
	if !b.meter.spend(cost) {
		return nil // the part will fail regardless of the result
	}
	m := merge{Buffer: b, visit: visit, own: b.firstPut(from), more: true}
	m.leading = b.meter == nil && bytes.Compare(from, firstField) <= 0
	for {
		if err := b.base.Walk(from, values, m.visitStored); err != nil {
			return err
		}
		if len(m.resume) == 0 {
			break
		}
		from, m.resume = m.resume, nil
	}
	m.visitOwn(nil)
	return nil
}

// A merge iterates over the stored records and the buffered puts together.
type merge struct {
	*Buffer
	visit  func([]byte, object.Record) bool
	own    int // index of the next buffered put, or none
	more   bool
	resume []byte // the stored key at which to resume after a skipped range
	// leading is set until the first stored field has been visited. While it is set, Buffer.floor can be raised
	// past deleted fields; otherwise deleting the fields one by one would take quadratic time. It is not used
	// with a Meter, which charges for each skipped field instead.
	leading bool
}

func (m *merge) visitStored(name []byte, r object.Record) bool {
	if i := m.lastRange(name); i != none {
		m.resume = m.effects[i].Value
		return false
	}
	if len(name) > 0 && bytes.Compare(name, m.floor) < 0 {
		m.resume = m.floor
		return false
	}
	if len(name) > 0 {
		m.visitOwn(name)
	}
	switch i := m.lastEffect(name); {
	case !m.more:
	case i == none:
		m.leading = m.leading && len(name) == 0
		m.more = m.visit(name, m.stored(name, r))
	case m.leading && len(name) > 0:
		m.floor = m.effects[i].SortKey
	default:
		m.more = m.stepOver()
	}
	return m.more
}

// visitOwn visits the buffered puts whose sort keys are less than the given bound. If the bound is nil, it
// visits all remaining puts.
func (m *merge) visitOwn(below []byte) {
	for m.more && m.own != none && (below == nil || bytes.Compare(m.effects[m.own].SortKey, below) < 0) {
		name := m.effects[m.own].SortKey
		if r, found := m.shows(m.own); found {
			m.more = m.visit(name, r)
		} else {
			m.more = m.stepOver()
		}
		if m.more {
			m.own = m.nextPut(name, m.own)
		}
	}
}

// firstPut returns the index of the first put at or after the given sort key, ignoring puts that a later change
// has superseded. If there is no such put, it returns the constant none. It avoids sorting the puts if it can,
// because most iterations stop at their first record.
func (b *Buffer) firstPut(from []byte) int {
	if b.lowest == none {
		return none
	}
	if name := b.effects[b.lowest].SortKey; bytes.Compare(from, name) <= 0 && b.lastEffect(name) == b.lowest {
		return b.lowest
	}
	return b.nextPut(from, none)
}

// nextPut is like firstPut, but ignores the put with the given index.
func (b *Buffer) nextPut(from []byte, except int) int {
	next := none
	b.putsInForce().AscendGreaterOrEqual(placed{key: from}, func(p placed) bool {
		if int(p.write) != except {
			next = int(p.write)
		}
		return next == none
	})
	return next
}

// stepOver charges for a record that an iteration skips, and reports whether the iteration may continue.
func (b *Buffer) stepOver() bool { return !b.rules.Has(MeteredWalks) || b.meter.spend(itemCost) }

// putsInForce returns the puts that no later effect has superseded, sorted by key.
func (b *Buffer) putsInForce() *btree.BTreeG[placed] {
	if b.puts == nil {
		b.puts = btree.NewG(placedDegree, placed.before)
	}
	for ; b.ordered < len(b.effects); b.ordered++ {
		switch e := &b.effects[b.ordered]; e.Kind {
		case kv.KindPut:
			b.puts.ReplaceOrInsert(placed{e.SortKey, int32(b.ordered)})
		case kv.KindRemove:
			b.puts.Delete(placed{key: e.SortKey})
		default:
			b.removePuts(e.SortKey, e.Value)
		}
	}
	return b.puts
}

// removePuts removes the puts in the sort key range [lower, upper) from the index. An empty upper means no
// upper bound.
func (b *Buffer) removePuts(lower, upper []byte) {
	b.puts.Clone().AscendGreaterOrEqual(placed{key: lower}, func(p placed) bool {
		inside := len(upper) == 0 || bytes.Compare(p.key, upper) < 0
		if inside {
			b.puts.Delete(p)
		}
		return inside
	})
}
