package shard

import (
	"bytes"
	"math"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
)

// Contents estimates how much space in a replica's files is used by data other than records. Sizes are in
// bytes. Its maps and slices are never modified.
type Contents struct {
	// Feed is the size of the change feed, including Forgotten. Bookkeeping covers locks, write outcomes,
	// timers and similar internal state.
	Feed, Bookkeeping uint64
	// Indexes holds the size of each index, keyed by index id.
	Indexes map[uint64]uint64
	// Forgotten describes the changes that were trimmed from the feed, and Dropped describes deleted indexes
	// and timers.
	Forgotten, Dropped Remains
}

// Remains describes deleted data whose space has not yet been reclaimed by a compaction.
type Remains struct {
	Spans []kv.Span
	Bytes uint64
}

func (r *Remains) add(s engine.Sizer, lower, upper []byte) {
	if size := s.SizeOf(lower, upper); size > 0 {
		r.Spans = append(r.Spans, kv.Span{Lower: lower, Upper: upper})
		r.Bytes += size
	}
}

// contentsOf measures the contents of an engine with the given indexes. feedFrom is the first version in the
// change feed, or 0 if there is no feed.
func contentsOf(e engine.Engine, indexes *kv.Indexes, feedFrom uint64, hasTimers bool) (c Contents) {
	s, ok := e.(engine.Sizer)
	if !ok {
		return c
	}
	c.Bookkeeping = s.SizeOf(engine.InternalPrefix, engine.IndexPrefix)
	if !hasTimers {
		timers := apply.AllTimers()
		c.Dropped.add(s, timers.Lower, timers.Upper)
	}
	lower, upper := apply.ChangesRange(1, math.MaxUint64)
	c.Feed = s.SizeOf(lower, upper)
	if feedFrom != 0 {
		lower, upper = apply.ChangesRange(1, feedFrom)
	}
	c.Forgotten.add(s, lower, upper)

	var prefixes [][]byte
	if indexes != nil {
		c.Indexes = map[uint64]uint64{}
		for _, x := range indexes.All {
			prefix := apply.AppendIndexEntry(nil, x.ID(), nil, nil)
			if x.Fields != nil {
				prefix = apply.AppendFieldEntry(nil, x.ID(), nil)
			}
			c.Indexes[x.ID()] = s.SizeOf(prefix, key.Successor(prefix))
			prefixes = append(prefixes, prefix)
		}
	}
	slices.SortFunc(prefixes, bytes.Compare)
	lower = engine.IndexPrefix
	for _, prefix := range prefixes {
		c.Dropped.add(s, lower, prefix)
		lower = key.Successor(prefix)
	}
	c.Dropped.add(s, lower, engine.IndexesEnd)
	return c
}

// Contents returns the estimates that were cached for the last report. It does not call the engine.
func (p *Shard) Contents() Contents {
	p.figures.mu.Lock()
	defer p.figures.mu.Unlock()
	return p.figures.contents
}

// RenewFigures refreshes the cached size statistics. Call it after a flush or compaction, which the
// statistics of an idle shard would otherwise reflect only after a delay.
func (p *Shard) RenewFigures() {
	p.figures.mu.Lock()
	p.figures.asked = time.Time{}
	p.figures.mu.Unlock()
	p.figures.size(p, p.Slots())
}
