package apply

import (
	"bytes"

	"github.com/google/btree"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
)

// maxWalkCost bounds the work that the start of a walk counts for in a metered step. It decides outcomes, so it must never change.
const maxWalkCost = 1 << 10

// Walk merges the stored records with those of the effects. It steps over a removed range at once. visit must not write.
func (s *stage) Walk(from []byte, _ bool, visit func([]byte, object.Record) bool) error {
	cost := overhead * len(s.effects)
	if s.metered {
		cost = min(cost, maxWalkCost)
	}
	if s.work += cost; s.exhausted() {
		return nil // the part fails, whatever it is shown
	}
	own, more := s.firstPut(from), true
	// visitOwn goes on among the puts, to the end if below is nil.
	visitOwn := func(below []byte) {
		for more && own != none && (below == nil || bytes.Compare(s.effects[own].SortKey, below) < 0) {
			name := s.effects[own].SortKey
			if rec, ok := s.shows(own); ok {
				more = visit(name, objectRecord(&rec))
			} else {
				more = s.stepOver()
			}
			if more {
				own = s.nextPut(name, own)
			}
		}
	}
	at := sight{ms: s.o.stampMS, vacant: &s.vacant} // stepOver also counts what has expired within this second
	for again := true; again; {
		span := kv.ObjectSpan(s.hashKey, from)
		nameAt := len(span.Lower) - len(from)
		again = false
		err := s.o.walkAt(at, span, func(k []byte, rec object.Record) bool {
			name := k[nameAt:]
			if r := s.lastRange(name); r != none {
				from = s.effects[r].Value
				again = len(from) > 0
				return false
			}
			switch visitOwn(name); {
			case !more:
			case s.lastEffect(name) == none:
				rec.Expiry = s.expiryOf(name, rec.Expiry)
				more = visit(name, rec)
			default:
				more = s.stepOver()
			}
			return more
		})
		if err != nil {
			return err
		}
	}
	visitOwn(nil)
	return nil
}

// firstPut returns the first put in force from a sort key on, or none. Most walks end at their first record, and so
// need not have the puts sorted.
func (s *stage) firstPut(from []byte) int {
	if s.lowest == none {
		return none
	}
	if name := s.effects[s.lowest].SortKey; bytes.Compare(from, name) <= 0 && s.lastEffect(name) == s.lowest {
		return s.lowest
	}
	return s.nextPut(from, none)
}

// nextPut is firstPut among all but one.
func (s *stage) nextPut(from []byte, except int) int {
	next := none
	s.putsInForce().AscendGreaterOrEqual(placed{key: from}, func(p placed) bool {
		if int(p.write) != except {
			next = int(p.write)
		}
		return next == none
	})
	return next
}

// stepOver counts a record that a walk does not show, and reports whether the walk may go on.
func (s *stage) stepOver() bool {
	if !s.metered {
		return true
	}
	s.work += overhead
	return !s.exhausted()
}

// putsInForce returns the puts that no later effect has undone.
func (s *stage) putsInForce() *btree.BTreeG[placed] {
	if s.puts == nil {
		s.puts = btree.NewG(placedDegree, placed.before)
	}
	for ; s.ordered < len(s.effects); s.ordered++ {
		switch e := &s.effects[s.ordered]; e.Kind {
		case kv.KindPut:
			s.puts.ReplaceOrInsert(placed{e.SortKey, int32(s.ordered)})
		case kv.KindRemove:
			s.puts.Delete(placed{key: e.SortKey})
		default:
			s.removePuts(e.SortKey, e.Value)
		}
	}
	return s.puts
}

// removePuts forgets those in a range of sort keys, which has no end if upper is empty.
func (s *stage) removePuts(lower, upper []byte) {
	s.puts.Clone().AscendGreaterOrEqual(placed{key: lower}, func(p placed) bool {
		inside := len(upper) == 0 || bytes.Compare(p.key, upper) < 0
		if inside {
			s.puts.Delete(p)
		}
		return inside
	})
}
