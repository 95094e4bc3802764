package core

import (
	"slices"
	"time"

	"github.com/arionkv/arion/internal/raft/proto"
)

// A log that is truncated only by its length keeps the values of deleted records for as long as few writes follow. A
// replica therefore also removes entries by age. It groups its entries into spans of Config.AgeStep, and removes a span
// one step after its end. An entry thus stays for one to two steps, and the state machine is synced once per step at
// most.

type aging struct {
	spans []span // oldest first
	// dated is the index of the last entry that was added to a span.
	dated uint64
	// aged is the index up to which entries are too old to keep.
	aged uint64
}

// span stands for the committed entries from the time start onwards, up to the index last.
type span struct {
	start time.Time
	last  uint64
}

// date records that the entries up to index, unless they have a time already, are from the given time.
func (c *Core) date(index uint64, at time.Time) {
	if c.cfg.AgeStep == 0 || index <= c.dated {
		return
	}
	if n := len(c.spans); n == 0 || at.Sub(c.spans[n-1].start) >= c.cfg.AgeStep {
		c.spans = append(c.spans, span{start: at})
	}
	c.spans[len(c.spans)-1].last, c.dated = index, index
}

// dateStored dates an entry of an earlier process by its command, so that restarts do not prolong its life.
func (c *Core) dateStored(e *proto.Entry) {
	if c.cfg.TimeOf == nil || e.Kind != proto.EntryCommand || e.Index > c.state.Commit {
		return
	}
	at := c.cfg.TimeOf(e.Cmd)
	if at.After(c.now.Time) {
		at = c.now.Time
	}
	c.date(e.Index, at)
}

// truncateByAge is called at every tick.
func (c *Core) truncateByAge() {
	c.date(c.applied.Index, c.now.Time)
	for _, s := range c.spans {
		if s.last > c.applied.Index || c.now.Time.Sub(s.start) < 2*c.cfg.AgeStep {
			break
		}
		c.aged = s.last
	}
	if c.syncing == nil && len(c.spans) > 0 && c.spans[0].last <= c.aged {
		upTo := c.aged
		if c.deferred != nil { // this truncation replaces the deferred one
			upTo = max(upTo, c.deferred.UpTo)
		}
		c.beginTruncation(upTo)
	}
}

// forgetSpans drops the spans that need no truncation of their own, because the entries up to index are being removed.
func (c *Core) forgetSpans(index uint64) {
	c.spans = slices.DeleteFunc(c.spans, func(s span) bool { return s.last <= index })
}
