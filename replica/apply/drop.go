package apply

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/setcount"
)

// Drops and wipes delete many records without visiting them. A drop selects records by their set,
// and a wipe by their sort keys. Each only adds a rule to State.Drops, by which reads and writes
// treat the older matching records as absent. Package sweep deletes those records later, after
// which the rule is retired; see swept.go.

// dropsKey holds what was dropped, as kv.Drops has it.
var dropsKey = internalKey("drops")

// LoadDrops returns the drops that are stored in r, or nil.
func LoadDrops(r Reader) (*kv.Drops, error) { return loadRow(r, dropsKey, kv.DecodeDrops) }

// drop hides records by the time of their last write. If that is to be now, the shard's
// clock moves on by a millisecond, so that records written so far are older and all that
// follow are not.
func (o *op) drop(w *kv.Drop, out *kv.Outcome) {
	before := o.stampMS + 1
	if w.BeforeMS > 0 {
		before = min(w.BeforeMS, before)
	}
	st := &o.state
	next, ok := st.Drops.With(w.Set, before, o.version+1)
	if !ok {
		out.Status = kv.Invalid
		return
	}
	if before > o.stampMS {
		o.counts.Truncate(w.Set)
	} else {
		o.counts.Degrade(setcount.Invalid)
	}
	o.advance(before)
	if o.follow {
		o.changes.feed.Drop(w.Set, before, st.Slots)
	}
	o.setDrops(next)
}

// advance raises the shard's clock to toMS for the rest of the entry and all later ones. As in a
// hybrid logical clock, this makes the order of write times agree with the order of events even if
// the leader's clock is behind.
func (o *op) advance(toMS uint64) {
	if toMS > o.stampMS {
		o.settle()
		o.stampMS, o.nowSec, o.state.ClockMS = toMS, record.SecondsAt(toMS), toMS
	}
}

// wipe hides records by their sort keys, if they were written before it. What follows in the
// entry has a higher version, so that it is not concerned.
func (o *op) wipe(w *kv.Wipe, out *kv.Outcome) error {
	st := &o.state
	before := o.stampMS + 1 // other clusters judge by it
	next, ok := o.keepWipes(st.Drops.WithWipe(w.WipeRule, o.version+1, before))
	if !ok {
		out.Status = kv.Invalid
		return nil
	}
	o.advance(before)
	if err := o.nextVersion(); err != nil {
		return err
	}
	out.Version = o.version
	if o.follow {
		o.changes.feed.Wipe(w.WipeRule.AppendTo(nil), st.Slots)
	}
	o.counts.Degrade(setcount.Invalid)
	o.setDrops(next)
	return o.wipeProvisional(&w.WipeRule)
}

// keepWipes takes the drops with a new wipe, and puts the wipes back on which deferred rules depend.
func (o *op) keepWipes(next *kv.Drops, fits bool) (*kv.Drops, bool) {
	if !fits {
		return next, false
	}
	return next.KeepingWipes(o.state.Drops, o.state.Deferred.NewestStamped())
}

// setDrops installs and stores a new set of rules.
func (o *op) setDrops(d *kv.Drops) {
	o.installDrops(d)
	o.storeDrops()
}

// installDrops puts a new set of rules into effect. Pending existence checks are resolved under the old rules first,
// and the existence cache is invalidated. The caller must call storeDrops before its write ends.
func (o *op) installDrops(d *kv.Drops) {
	o.settle()
	o.state.Drops, o.dropsHeader = d, o.header(0)
	o.facts.forget()
}

// storeDrops writes the row that holds all rules.
func (o *op) storeDrops() {
	if o.state.Drops == nil {
		o.batch.Delete(dropsKey)
		return
	}
	o.batch.PutHeader(dropsKey, o.dropsHeader, o.state.Drops.AppendTo(nil))
}
