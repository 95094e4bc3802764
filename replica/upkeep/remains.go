package upkeep

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/shard"
)

// An operator who drops an index or shortens a change feed expects the disk space back immediately. The
// engine would wait for its next flush, and until a fifth of the replica is garbage. The node therefore
// compacts just the affected key ranges, called the remains. The routine trimming of a feed is left to the
// engine.

const (
	// leastRemains is the minimum number of bytes of dropped indexes or discarded changes that justifies a
	// compaction.
	leastRemains = 256 << 10
	// feedShrinks is the period after a change to a feed's settings during which its discarded changes are
	// compacted. Opening the replica counts as a change, because the settings may have changed while it was
	// closed.
	feedShrinks = 2 * time.Minute
)

// feedLimits holds the settings that determine how much of a change feed is retained. It is zero if the table
// has no feed.
type feedLimits struct {
	keep       time.Duration
	maxBytes   uint64
	duplicates int
}

func feedLimitsOf(v *setting.Values) feedLimits {
	if v.Changes.Keep == 0 && len(v.Duplicates) == 0 {
		return feedLimits{}
	}
	return feedLimits{v.Changes.Keep, v.Changes.MaxBytes, len(v.Duplicates)}
}

// remains tracks the space taken by a replica's dropped indexes and discarded changes. It is guarded by
// relief.mu.
type remains struct {
	limits    feedLimits
	changedAt time.Time // when limits last changed
	// The size estimates that were left after the last compaction. They are not zero, because the estimates
	// count whole blocks.
	dropped, forgotten uint64
	notBefore          time.Time
}

// due reports whether the replica should be compacted now, to reclaim the space of dropped indexes and of
// changes that have been discarded from the change feed.
func (m *remains) due(c shard.Contents, limits feedLimits, now time.Time) bool {
	if limits != m.limits {
		m.changedAt = now
	}
	m.limits = limits
	m.dropped, m.forgotten = min(m.dropped, c.Dropped.Bytes), min(m.forgotten, c.Forgotten.Bytes)
	shrinks := limits == feedLimits{} || now.Sub(m.changedAt) < feedShrinks
	return !now.Before(m.notBefore) &&
		(c.Dropped.Bytes >= m.dropped+leastRemains || shrinks && c.Forgotten.Bytes >= m.forgotten+leastRemains)
}

// nextWithRemains returns the replica that is due for compactRemains and has the most space to reclaim, or
// nil.
func nextWithRemains(serving []*Replica, now time.Time) (next *Replica) {
	var most uint64
	for _, r := range serving {
		t := r.Table()
		if t == nil || t.Dropped || t.Settings.Compaction.Disabled {
			continue
		}
		c := r.Contents()
		r.relief.mu.Lock()
		due := r.relief.remains.due(c, feedLimitsOf(&t.Settings), now)
		r.relief.mu.Unlock()
		if bytes := c.Dropped.Bytes + c.Forgotten.Bytes; due && bytes > most {
			next, most = r, bytes
		}
	}
	return next
}

// compactRemains reclaims the space of a replica's dropped indexes and discarded changes.
func (w *Work) compactRemains(ctx context.Context, r *Replica) (err error) {
	r.RenewFigures()
	c, began := r.Contents(), time.Now()
	for _, s := range slices.Concat(c.Forgotten.Spans, c.Dropped.Spans) {
		err = cmp.Or(err, w.compactEngine(ctx, r, engine.CompactOptions{From: s.Lower, To: s.Upper}))
	}
	dropped, forgotten := r.sizeOf(c.Dropped.Spans), r.sizeOf(c.Forgotten.Spans)
	r.relief.mu.Lock()
	defer r.relief.mu.Unlock()
	m := &r.relief.remains
	if err != nil {
		m.notBefore = time.Now().Add(reliefRetry)
		return err
	}
	m.dropped, m.forgotten = dropped, forgotten
	m.notBefore = time.Now().Add(max(reliefPause, time.Since(began)))
	return nil
}

func (r *Replica) sizeOf(spans []kv.Span) (bytes uint64) {
	e, err := r.Acquire()
	if err != nil {
		return 0
	}
	defer e.Release()
	for _, s := range spans {
		bytes += engine.Layer{Engine: e.Engine}.SizeOf(s.Lower, s.Upper)
	}
	return bytes
}
