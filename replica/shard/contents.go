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

// Contents estimates what a replica's files hold beside records. Sizes are bytes. Its maps and slices never change.
type Contents struct {
	// Feed includes Forgotten. Bookkeeping is locks, outcomes of writes, timers and the like.
	Feed, Bookkeeping uint64
	// Indexes has the entries of each index, by its id.
	Indexes map[uint64]uint64
	// Forgotten is the changes that have left the feed, and Dropped the indexes and timers that are gone.
	Forgotten, Dropped Remains
}

// Remains is deleted state that awaits a compaction.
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

// contentsOf measures an engine that has these indexes, and a feed from a version on, or with 0 none.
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

// Contents returns them as of the last report. It does not call the engine.
func (p *Shard) Contents() Contents {
	p.figures.mu.Lock()
	defer p.figures.mu.Unlock()
	return p.figures.contents
}

// RenewFigures is for the end of a flush or compaction, which the figures of an idle shard would show late.
func (p *Shard) RenewFigures() {
	p.figures.mu.Lock()
	p.figures.asked = time.Time{}
	p.figures.mu.Unlock()
	p.figures.size(p, p.Slots())
}
