package query

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/kv/key"
)

// Layout remembers where the shards of a table begin, so that a query can ask them all at once. It learns from their
// answers, and a wrong layout costs only time. The zero value is ready, and it is safe for concurrent use.
type Layout struct {
	mu     sync.Mutex
	bounds []uint32 // ascending
	// turns counts the queries, which take turns in the shard that they ask first.
	turns atomic.Uint32
	// scanTurns is the same for admitScan. With one counter, alternating kinds of queries would skip every other turn.
	scanTurns atomic.Uint32
	// throttled says that the latest query has counted against a throttle.
	throttled atomic.Bool
}

// cut divides ranges of slots at the known bounds.
func (l *Layout) cut(ranges []key.Slots) (pieces []key.Slots) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range ranges {
		for i, _ := slices.BinarySearch(l.bounds, s.From+1); i < len(l.bounds) && l.bounds[i] < s.To; i++ {
			pieces = append(pieces, key.Slots{From: s.From, To: l.bounds[i]})
			s.From = l.bounds[i]
		}
		pieces = append(pieces, s)
	}
	return pieces
}

// learn notes the slots of one shard.
func (l *Layout) learn(shard key.Slots) {
	l.mu.Lock()
	defer l.mu.Unlock()
	from, _ := slices.BinarySearch(l.bounds, shard.From)
	to, _ := slices.BinarySearch(l.bounds, shard.To+1)
	l.bounds = slices.Replace(l.bounds, from, to, shard.From, shard.To)
}

// guessShards divides slots of which nothing is known like their neighbour, so that they are not discovered one by one.
func guessShards(s, neighbour key.Slots) (pieces []key.Slots) {
	width := max(widthOf(neighbour), widthOf(s)/maxCalls)
	for ; s.From < s.To; s.From += width {
		pieces = append(pieces, key.Slots{From: s.From, To: min(s.From+width, s.To)})
	}
	return pieces
}

func widthOf(s key.Slots) uint32 { return s.To - s.From }

// overlap returns the slots that are in both ranges. They are not Valid if there are none.
func overlap(a, b key.Slots) key.Slots {
	return key.Slots{From: max(a.From, b.From), To: min(a.To, b.To)}
}

// without returns the ranges that are left of some slots without others, which it sorts.
func without(s key.Slots, taken []key.Slots) (left []key.Slots) {
	slices.SortFunc(taken, func(a, b key.Slots) int { return cmp.Compare(a.From, b.From) })
	for _, t := range taken {
		if s.From < t.From {
			left = append(left, key.Slots{From: s.From, To: t.From})
		}
		s.From = max(s.From, t.To)
	}
	if s.From < s.To {
		left = append(left, s)
	}
	return left
}
