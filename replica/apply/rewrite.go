package apply

import (
	"bytes"

	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// These constants determine what is stored, and must never change; see EagerLimits.
const (
	// stepBytes is the maximum size of the rows in one step, even if the step has not reached its record limit.
	stepBytes = 1 << 20
	// shortSteps is the divisor for the record limit of a short step.
	shortSteps = 4
)

// rewrite applies the oldest deferred rule of a hash key to the next batch of stored rows. It does nothing if
// the rule has already finished.
func (o *op) rewrite(body []byte) error {
	c, err := command.DecodeRewrite(body)
	st := &o.state
	oldest, pressed := st.Deferred.Oldest(c.Prefix)
	switch {
	case err != nil || oldest == nil:
		return err
	case !st.Slots.Owns(c.Prefix): // the rule is kept unchanged until Forget is set, in case the split is retried
		if c.Forget {
			st.Deferred = st.Deferred.Without(oldest)
		}
		return nil
	case oldest.Reserves():
		if _, locked := o.txns.Locks[string(oldest.HashKey())]; !locked {
			st.Deferred = st.Deferred.Without(oldest)
		}
		return nil
	case o.dropIfEmpty(oldest):
		return nil
	// no record has a key expiry to remove
	case !oldest.Removes && !oldest.Owed && !oldest.Stamped() && oldest.KeyMS == 0 && oldest.HoldMS == 0:
		st.Deferred = st.Deferred.Without(oldest)
		return nil
	}
	r := *oldest
	if len(r.Cursor) == 0 {
		r.Cursor, r.NextHoldMS = r.Lower, 0
		r.Final = pressed || r.Owed || r.Mixed || r.Removes || r.KeyMS < o.stampMS
	}
	records := o.limits.Records
	if c.Short {
		records = max(records/shortSteps, 1)
	}
	if r.Cursor, err = o.step(&r, records); err != nil {
		return err
	}
	if len(r.Cursor) == 0 && r.Final {
		return o.endRule(&r)
	}
	if len(r.Cursor) == 0 {
		r.HoldMS = r.NextHoldMS
	}
	st.Deferred = st.Deferred.Edit(r.Lower, func(list []deferred.Rule) []deferred.Rule {
		for i := range list {
			// Earlier releases match rules by version only, which can overwrite a rule of a restored table. Leaders
			// of this release never propose such a step, but steps from older leaders must be applied in the old
			// way.
			if list[i].Is(&r) || list[i].Version == r.Version && !o.has(release.StampedRules) {
				list[i] = r
			}
		}
		return list
	})
	return nil
}

// step processes the next records covered by r. It returns the key at which to resume, or nil at the end of
// the span. It skips rows that a compaction may already have dropped on another replica.
func (o *op) step(r *deferred.Rule, records int) (next []byte, err error) {
	var rows []pending // written after the iteration, which would otherwise have to merge each write into the overlay
	size := 0
	rest := engine.IterOptions{Lower: r.Cursor, Upper: r.Upper, GoneAtMS: record.StartMS(max(o.state.PurgeSec(), 1) - 1)}
	err = o.walkRows(rest, func(k []byte, rec found) (bool, error) {
		switch {
		case !o.state.Remembers(rec.Header):
		case len(rows) >= records || size >= stepBytes:
			next = bytes.Clone(k)
		default:
			rows, size = append(rows, pending{key: o.run.clone(k), found: found{rec.Header, o.run.clone(rec.value)}}), size+len(k)+len(rec.value)
		}
		return next == nil, nil
	})
	for i := range rows {
		switch row := &rows[i]; {
		case o.indexedBeyond(o.limits.stepWork()):
			return bytes.Clone(row.key), err
		case r.Final:
			o.rewriteRecord(row.key, row.found)
		case row.Exact.KeyMS != 0 && r.Covers(row.key, &row.Header):
			row.SetExpiry(object.Expiry{OwnMS: row.Exact.OwnMS})
			o.change(&change{key: row.key, value: row.value, header: row.Header, cause: unseen})
		}
	}
	return next, err
}

// rewriteRecord stores a record with all deferred rules applied, and adds the change to the feed if a rule has not
// reported it yet. Readers see no difference, with one exception: the record gets a new version if the unreported
// change comes from a rule without a timestamp. key and the value must not be modified until the current run has
// been applied.
func (o *op) rewriteRecord(key []byte, rec found) {
	before := rec.Header
	e := o.state.Deferred.Resolve(key, &rec.Header, o.state.Wipes())
	switch {
	case e.Owed == nil && !e.Removed && rec.Header == before:
		return
	case e.Owed != nil && e.Owed.Stamped():
		o.deliver(key, rec, e.Removed)
		return
	}
	gone, keepsDeletes := e.Removed || rec.ExpiredAt(o.nowSec), o.state.DeletesFrom > 0
	switch {
	case o.state.Drops.Wiped(key, rec.Index, rec.WriteTimeMS), e.Owed == nil && (e.Removed || gone && !keepsDeletes):
		o.purge(key)
		return
	case e.Owed == nil:
		o.change(&change{key: key, value: rec.value, header: rec.Header, cause: unseen})
		return
	}
	h := o.header(o.nowSec)
	if keepsDeletes { // use the rule's time, so that later writes from other clusters win
		h.WriteTimeMS, h.Origin = min(e.Owed.SinceMS, o.stampMS-1), record.Origin{Table: o.Number, Version: e.Owed.Version}
	}
	c := change{key: key, header: h, removes: gone, tombstone: keepsDeletes, cause: owed, existed: true, origin: h.Origin}
	if !gone {
		c.value, c.header.Expire, c.header.Exact = rec.value, rec.Expire, rec.Exact
	}
	o.change(&c)
}

// deliver writes the effect of a deferred rule on one record to storage: it either updates the record or, if the
// removed argument is true, deletes the record.
//
// The change feed receives the same change as if the rule had been applied immediately, with the rule's
// timestamp. There is one exception: an update is not reported if a wipe (a bulk delete) has since removed the
// record.
func (o *op) deliver(key []byte, rec found, removed bool) {
	c := change{key: key, value: rec.value, header: rec.Header, cause: owed, existed: true}
	switch {
	case removed:
		c.value, c.removes, c.tombstone = nil, true, o.state.DeletesFrom > 0
		// if the tombstone had the rule's version, a later rule would treat it as a live record
		c.header = o.header(o.nowSec)
		c.header.WriteTimeMS, c.header.Origin = rec.WriteTimeMS, record.Origin{Table: o.Number, Version: rec.Index}
	case o.state.Drops.Wiped(key, rec.Index, rec.WriteTimeMS):
		o.purge(key)
		return
	}
	if rec.WriteTimeMS != o.stampMS {
		c.origin = record.Origin{Table: o.Number, Version: rec.Index}
	}
	o.change(&c)
}

// endRule removes a deferred rule after all its records have been rewritten.
func (o *op) endRule(r *deferred.Rule) error {
	o.state.Deferred = o.state.Deferred.Without(r)
	if !r.Owed || !o.follow {
		return nil
	}
	err := o.nextVersion()
	o.changes.feed.Note(r.AppendTo(nil), false)
	return err
}
