package apply

import (
	"bytes"

	"github.com/google/btree"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
)

// maxWalkCost bounds the work that the start of a walk counts for in a metered step. It decides outcomes, so it must never change.
const maxWalkCost = 1 << 10

// Walk merges the stored records with those of the effects. It steps over a removed range at once.
func (s *stage) Walk(from []byte, _ bool, visit func([]byte, object.Record) bool) error {
	cost := overhead * len(s.effects)
	if s.metered {
		cost = min(cost, maxWalkCost)
	}
	if s.work += cost; s.exhausted() {
		return nil // the part fails, whatever it is shown
	}
	own, ownFrom, more := s.putsInForce(), from, true
	// visitOwn goes on among the puts, to the end if below is nil.
	visitOwn := func(below []byte) {
		own.AscendGreaterOrEqual(placed{key: ownFrom}, func(p placed) bool {
			if !more || below != nil && bytes.Compare(p.key, below) >= 0 {
				return false
			}
			if rec, ok := s.shows(int(p.write)); ok {
				more = visit(p.key, objectRecord(&rec))
			} else {
				more = s.stepOver()
			}
			return true
		})
		ownFrom = append(ownFrom[:0:0], below...)
	}
	nameAt := key.SlotLen + len(key.Append(nil, s.hashKey, nil))
	for again := true; again; {
		span := kv.ObjectSpan(s.hashKey, from)
		again = false
		err := s.o.walkAt(s.o.stampMS, span.Lower, span.Upper, false, func(k []byte, rec found) (bool, error) {
			name := k[nameAt:]
			if r := s.lastRange(name); r != none {
				from = s.effects[r].Value
				again = len(from) > 0
				return false, nil
			}
			if own.Len() > 0 {
				visitOwn(name)
			}
			switch {
			case !more:
			case s.lastEffect(name) == none:
				more = visit(name, objectRecord(&rec))
			default:
				more = s.stepOver()
			}
			return more, nil
		})
		if err != nil {
			return err
		}
	}
	visitOwn(nil)
	return nil
}

// stepOver counts a record that a walk does not show, and reports whether the walk may go on.
func (s *stage) stepOver() bool {
	if !s.metered {
		return true
	}
	s.work += overhead
	return !s.exhausted()
}

// putsInForce returns the puts that no later effect has undone. Further effects do not change the result.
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
	return s.puts.Clone()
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
