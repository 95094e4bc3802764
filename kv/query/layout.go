package query

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/kv/key"
)

// Layout caches the shard boundaries of a table, so that a query can send requests to all shards
// concurrently. It is updated from the shards' replies. A stale layout only makes a query slower. The zero
// value is ready to use, and a Layout is safe for concurrent use.
type Layout struct {
	mu     sync.Mutex
	bounds []uint32 // ascending
	// turns counts the queries, to rotate the shard that receives a query's first request.
	turns atomic.Uint32
	// scanTurns is like turns, for admitScan. With a shared counter, two alternating kinds of query would each
	// skip every other shard.
	scanTurns atomic.Uint32
	// throttled is true if the most recent query counted against a throttle.
	throttled atomic.Bool
}

// cut splits slot ranges at the known shard boundaries.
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

// learn records the slot range of one shard.
func (l *Layout) learn(shard key.Slots) {
	l.mu.Lock()
	defer l.mu.Unlock()
	from, _ := slices.BinarySearch(l.bounds, shard.From)
	to, _ := slices.BinarySearch(l.bounds, shard.To+1)
	l.bounds = slices.Replace(l.bounds, from, to, shard.From, shard.To)
}

// guessShards splits a slot range whose shards are unknown into pieces the size of a neighbouring shard, so
// that the shards do not have to be discovered one at a time.
func guessShards(s, neighbour key.Slots) (pieces []key.Slots) {
	width := max(widthOf(neighbour), widthOf(s)/maxCalls)
	for ; s.From < s.To; s.From += width {
		pieces = append(pieces, key.Slots{From: s.From, To: min(s.From+width, s.To)})
	}
	return pieces
}

func widthOf(s key.Slots) uint32 { return s.To - s.From }

// overlap returns the intersection of two slot ranges. If they do not overlap, the result is not Valid.
func overlap(a, b key.Slots) key.Slots {
	return key.Slots{From: max(a.From, b.From), To: min(a.To, b.To)}
}

// without returns the parts of s that are not covered by any range in the given list. It sorts the list in
// place.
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
