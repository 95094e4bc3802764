package apply

import (
	"bytes"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
)

// sweepKey holds the pass of the last sweep.
var sweepKey = internalKey("sweep")

// LoadPass reads the progress of the shard's last sweep. It is replicated, so a new leader
// continues where the old one stopped, and does not extend the same TTL twice.
func LoadPass(r Reader) (command.Pass, error) { return loadRow(r, sweepKey, command.DecodePass) }

// sweep carries out a step of a pass: decisions that the leader has made about
// single versions of records. It judges nothing itself but whether the record
// still is that version. If the records have many index entries or large values, it ends early, and stores where.
func (o *op) sweep(body []byte) error {
	s, err := command.DecodeSweep(body)
	if err != nil {
		return err
	}
	pass, err := o.pass()
	if err != nil || !pass.Equal(s.Expect) {
		return err // of a former leader, and overtaken
	}
	for _, c := range s.Changes {
		if o.indexedBeyond(o.limits.stepWork()) || (o.putBytes > maxMade && o.has(release.Allowances)) {
			s.Next, s.Swept = s.Expect, 0
			s.Next.From = c.Key
			break
		}
		before := o.indexed
		if err := o.sweepRecord(c); err != nil {
			return err
		}
		if o.countsEntries() && !o.state.Slots.Owns(c.Key) { // replicas differ in what a split has left behind
			o.indexed = before
			o.indexed.bytes += boundOf(o.state.Indexes).ofRecord(len(c.Key))
		}
	}
	o.retireDrops(s.Swept)
	o.putRow(sweepKey, s.Next.AppendTo(nil), o.header(0))
	return nil
}

// pass is the stored pass as of this entry.
func (o *op) pass() (command.Pass, error) {
	rec, ok, err := o.lookup(sweepKey)
	if err != nil || !ok {
		return command.Pass{}, err
	}
	return command.DecodePass(bytes.Clone(rec.value))
}

// sweepRecord deletes one record or sets its expiry, as the leader's sweep decided. It does nothing if
// the record has been rewritten since the leader read it.
func (o *op) sweepRecord(c command.Change) error {
	rec, ok, err := o.written(c.Key)
	switch {
	case err != nil || !ok || rec.Index != c.Index || rec.WriteTimeMS != c.WriteTimeMS:
		return err
	case o.countsEntries() && !o.state.Remembers(rec.Header):
		// Compactions drop it with its entries. Some replicas lack it already, so it must not count.
	case !o.state.Slots.Owns(c.Key):
		// It has left the shard in a split. If that is tried again, the new shard begins with this
		// one's rules, which are about to be forgotten.
		if o.dropped(c.Key, &rec) {
			o.purge(c.Key)
		}
	case c.Expire == 0:
		o.sweepAway(c.Key, &rec)
	case o.visible(c.Key, &rec) && !o.dropped(c.Key, &rec): // a new version would escape the drop
		return o.store(c.Key, o.run.clone(rec.value), c.Expire)
	}
	return nil
}

// sweepAway deletes a record, whether or not clients can still see it.
func (o *op) sweepAway(key []byte, rec *found) {
	c := change{key: key, removes: true, cause: unseen, before: rec.value, read: true}
	// A tombstone for a dropped record would be a new delete to other clusters, and undo what they have
	// written since the drop.
	if o.visible(key, rec) && (o.state.DeletesFrom == 0 || !o.dropped(key, rec)) {
		c.cause = local
	}
	o.change(&c)
}
