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

// These must never change; see EagerLimits.
const (
	// stepBytes ends a step before it has reached its number of records.
	stepBytes = 1 << 20
	// shortSteps take as many records as one step that is not short.
	shortSteps = 4
)

// rewrite takes the oldest rule of a hash key one step further. A step for a rule that has ended does nothing.
func (o *op) rewrite(body []byte) error {
	c, err := command.DecodeRewrite(body)
	st := &o.state
	oldest, pressed := st.Deferred.Oldest(c.Prefix)
	switch {
	case err != nil || oldest == nil:
		return err
	case !st.Slots.Owns(c.Prefix): // until then, another attempt at the split needs the rule as it is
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
	case !oldest.Removes && !oldest.Owed && !oldest.Stamped() && oldest.KeyMS == 0 && oldest.HoldMS == 0: // no record has an expiry to lose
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
			// Earlier releases go by the version alone, and so lose a rule of a restored table. A leader of this
			// release proposes no such step, but must apply theirs as they do.
			if list[i].Is(&r) || list[i].Version == r.Version && !o.has(release.StampedRules) {
				list[i] = r
			}
		}
		return list
	})
	return nil
}

// step goes over the next records of a pass, and returns where to go on, or nil at the end. It passes over
// the rows that a compaction may have dropped on another replica.
func (o *op) step(r *deferred.Rule, records int) (next []byte, err error) {
	var rows []pending // written only after the walk, which would have to sort each write into the overlay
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

// rewriteRecord stores a record as all rules leave it, and tells the feed if one of them owes that. Readers see
// no change, except for a new version from an owed rule without a stamp. Key and value must stay unchanged until the run ends.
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
	if keepsDeletes { // it must lose against what other clusters have written since the rule was made
		h.WriteTimeMS, h.Origin = min(e.Owed.SinceMS, o.stampMS-1), record.Origin{Table: o.Number, Version: e.Owed.Version}
	}
	c := change{key: key, header: h, removes: gone, tombstone: keepsDeletes, cause: owed, existed: true, origin: h.Origin}
	if !gone {
		c.value, c.header.Expire, c.header.Exact = rec.value, rec.Expire, rec.Exact
	}
	o.change(&c)
}

// deliver stores a record that a rule has written or removed, and gives the feed the change that an eager write would
// have given it, with the rule's time. Only a put that has been wiped since is left out.
func (o *op) deliver(key []byte, rec found, removed bool) {
	c := change{key: key, value: rec.value, header: rec.Header, cause: owed, existed: true}
	switch {
	case removed:
		c.value, c.removes, c.tombstone = nil, true, o.state.DeletesFrom > 0
		c.header = o.header(o.nowSec) // with the rule's version, a later rule would take the tombstone for a record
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

// endRule drops a rule whose records have all been rewritten.
func (o *op) endRule(r *deferred.Rule) error {
	o.state.Deferred = o.state.Deferred.Without(r)
	if !r.Owed || !o.follow {
		return nil
	}
	err := o.nextVersion()
	o.changes.feed.Note(r.AppendTo(nil), false)
	return err
}
