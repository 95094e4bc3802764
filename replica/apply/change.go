package apply

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/internal/invariant"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/setcount"
)

// A change is what becomes of one record. Key and value must stay unchanged until the run ends.
type change struct {
	key, value []byte
	header     record.Header
	// A removal may leave a tombstone, which is a row with the header; see KeepDeletesMS.
	removes, tombstone bool
	cause              cause
	// existed tells the feed that there was a record. For a local change it is looked up.
	existed bool
	// origin, unless it is zero, has the feed name the write, and give it the time of the header.
	origin record.Origin
	// before is the former value if read is set, which saves the indexes a lookup.
	before []byte
	read   bool
	// counted is set if the change is in Applier.counts.
	counted bool
}

// A cause says who has yet to learn of a change.
type cause uint8

const (
	local      cause = iota // it is made here and now
	duplicated              // it has a time of its own, as the writes of another cluster have
	owed                    // a deferred rule has made it, and only the feed does not know
	unseen                  // it changes the stored row, and nothing that anybody sees
)

// change is the only place where a single record changes. It keeps the deferred rules, the indexes, the tombstones of
// duplication and the feed in step. A failed read is saved for endChanges.
func (o *op) change(c *change) {
	if invariant.On {
		o.assert(c.cause == unseen || o.state.Slots.Owns(c.key), "a record of another shard is changed")
		o.assert(c.header.Index <= o.version || c.cause == unseen, "a record gets a version that is yet to come")
	}
	if !c.counted && c.cause != unseen {
		o.counts.Degrade(setcount.Drifted)
	}
	if c.cause == local {
		o.catchUp(c.key)
	}
	o.reindex(c)
	if c.cause == local && o.state.DeletesFrom > 0 && !o.remember(c) {
		return
	}
	if o.details != 0 {
		o.tellInDetail(c)
	} else if o.follow {
		o.tell(c)
	}
	if o.state.Indexes.OfFields() {
		o.reindexFields(c)
	}
	if c.removes && !c.tombstone {
		o.deleteRow(c.key)
		return
	}
	if c.cause == local || c.cause == duplicated {
		o.state.NoteKeyExpiry(o.batch, c.header.Exact.KeyMS)
		if o.state.Deferred != nil {
			o.beforePut(c.key, &c.header)
		}
	}
	o.putRow(c.key, c.value, c.header)
}

// remember has a local change outrank older writes of other clusters even if it leaves no live record. It returns false
// for the delete of an absent record, which is not sent to other clusters either.
func (o *op) remember(c *change) bool {
	if !c.removes {
		if c.header.Expire > 0 && c.header.Exact.LastMS() == 0 {
			c.header.Expire = max(c.header.Expire, o.nowSec)
		}
		return true
	}
	p, hit := o.run.find(c.key)
	c.header, c.tombstone = o.header(o.nowSec), true
	c.existed = hit && o.live(p) || !hit && o.stored(c.key)
	return c.existed
}

// tell adds a change to the feed. It must run before the change enters the overlay, where it would be mistaken for the
// previous record. The removal of an absent record is no change.
func (o *op) tell(c *change) {
	if c.cause == unseen && !c.removes {
		return
	}
	existed, known := c.existed, true
	if c.cause == local && !existed {
		existed, known = o.known(c.key, c.removes, c.header.Expire)
	} else {
		o.facts.swap(c.key, c.removes, c.header.Expire)
	}
	w := &o.changes.feed
	if c.removes {
		if existed || !known && o.stored(c.key) {
			w.From(feed.Origin(c.origin), c.header.WriteTimeMS)
			w.Remove(c.key)
		}
		return
	}
	w.From(feed.Origin(c.origin), c.header.WriteTimeMS)
	place := w.PutExact(c.key, c.value, c.header.Expire, c.header.Exact, existed)
	if !known {
		o.changes.sought, o.changes.places = append(o.changes.sought, c.key), append(o.changes.places, place)
	}
}

// store writes a record as a kv.Put does. Unless it may inherit an expiry, its key need not be taken apart.
func (o *op) store(stored, value []byte, expire uint32) error {
	now := o.moment()
	if now.MayInherit(expire) {
		if slot, hashKey, sortKey, err := key.DecodeStored(stored); err == nil && len(hashKey) > 0 {
			return o.open(hashKey, slot).evaluator(nil).Put(sortKey, value, expire)
		}
	}
	o.put(stored, value, now.OrDefault(expire))
	return nil
}

// put is the local change that writes a record. expire is final: 0 means never.
func (o *op) put(key, value []byte, expire uint32) {
	o.change(&change{key: key, value: value, header: o.header(expire)})
}

// erase is the local change that removes a record.
func (o *op) erase(key []byte) { o.change(&change{key: key, removes: true}) }

// purge is the unseen change that deletes a hidden record. It leaves the indexes of model bins alone.
func (o *op) purge(key []byte) { o.change(&change{key: key, removes: true, cause: unseen, read: true}) }

// header returns the header of a record that the current operation writes.
func (o *op) header(expire uint32) record.Header {
	return record.Header{Expire: expire, Index: o.version, WriteTimeMS: o.stampMS}
}

// putRow writes a row to the batch and the overlay. Others than change call it only for rows that are no records. The
// overlay keeps key and value without copying, so both must stay unchanged until the run ends.
func (o *op) putRow(key, value []byte, h record.Header) {
	o.made += len(value)
	o.putBytes += len(value)
	o.fields.note(key)
	o.chargeRow(key, value)
	o.batch.PutHeader(key, h, value)
	o.run.add(pending{key: key, found: found{h, value}})
}

// deleteRow is putRow for a delete.
func (o *op) deleteRow(key []byte) {
	o.made += overhead + len(key)
	o.chargeRow(key, nil)
	o.batch.Delete(key)
	o.run.add(pending{key: key, gone: true})
}

// assert fails the entry unless an invariant holds. Guard it with invariant.On.
func (o *op) assert(holds bool, otherwise string) {
	if !holds {
		o.changes.err = errors.Join(o.changes.err, fmt.Errorf("invariant violated: %s", otherwise))
	}
}
