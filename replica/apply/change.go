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

// A change describes a write or removal of one record. The caller must not modify key or value until the
// current run of log entries has been applied.
type change struct {
	key, value []byte
	header     record.Header
	// removes marks a removal. If tombstone is also set, a row with only the header is kept; see KeepDeletesMS.
	removes, tombstone bool
	cause              cause
	// existed indicates to the change feed that the record existed before. For a local change, it is looked up
	// automatically.
	existed bool
	// origin, if non-zero, is recorded in the change feed as the source of the write, along with the header's
	// write time.
	origin record.Origin
	// The before field holds the record's previous value, and is valid only if the read field is true. It saves a
	// lookup when the indexes are updated.
	before []byte
	read   bool
	// counted is set if the change is already included in Applier.counts.
	counted bool
}

// A cause is the reason for a change. It determines whether the change still has to be sent to the change
// feed and to other clusters.
type cause uint8

const (
	local      cause = iota // a new write in this shard
	duplicated              // a write with its own timestamp, such as a write from another cluster
	owed                    // already made by a deferred rule, but not yet reported to the change feed
	unseen                  // changes the stored row, but is invisible to readers
)

// change applies c. Every change to a single record goes through this method, which also updates the deferred
// rules, the indexes, the tombstones for duplication and the change feed. Read errors are saved and returned
// later by endChanges.
func (o *op) change(c *change) {
	if invariant.On {
		o.assert(c.cause == unseen || o.state.Slots.Owns(c.key), "attempt to change a record that belongs to another shard")
		o.assert(c.header.Index <= o.version || c.cause == unseen, "a record's version is higher than the current version")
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
		o.addToFeedInDetail(c)
	} else if o.follow {
		o.addToFeed(c)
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

// remember adjusts a change that was made in this cluster, so that the change wins over older writes from other
// clusters even if it leaves no live record. For example, a delete becomes a tombstone.
//
// The method returns false if c deletes a record that does not exist. Such a delete is not sent to other
// clusters.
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

// addToFeed adds a change to the change feed. It must be called before the change is added to the overlay, or the
// new record would be mistaken for the previous one. The removal of a record that does not exist is not reported.
func (o *op) addToFeed(c *change) {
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

// store writes a record with the semantics of kv.Put. The first argument is the record's stored key. To save
// work, store decodes that key only if the record may inherit the expiry of its hash key.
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

// put writes a record as a change that originates in this cluster. The table's default TTL is not applied, so if
// the expire argument is 0, the record never expires.
func (o *op) put(key, value []byte, expire uint32) {
	o.change(&change{key: key, value: value, header: o.header(expire)})
}

// erase removes a record as a local change.
func (o *op) erase(key []byte) { o.change(&change{key: key, removes: true}) }

// purge deletes the row of a record that is already invisible to readers. It does not update the indexes of tables
// that use the bins model.
func (o *op) purge(key []byte) { o.change(&change{key: key, removes: true, cause: unseen, read: true}) }

// header returns the header for a record written by the current operation.
func (o *op) header(expire uint32) record.Header {
	return record.Header{Expire: expire, Index: o.version, WriteTimeMS: o.stampMS}
}

// putRow writes a row to the batch and the overlay. Records must be written through change; other callers use
// putRow only for internal rows. The overlay does not copy key and value, so neither may be modified until
// the current run has been applied.
func (o *op) putRow(key, value []byte, h record.Header) {
	o.made += len(value)
	o.putBytes += len(value)
	o.fields.note(key)
	o.chargeRow(key, value)
	o.batch.PutHeader(key, h, value)
	o.run.add(pending{key: key, found: found{h, value}})
}

// deleteRow deletes a row in the batch and the overlay. The same restrictions apply as for putRow.
func (o *op) deleteRow(key []byte) {
	o.made += overhead + len(key)
	o.chargeRow(key, nil)
	o.batch.Delete(key)
	o.run.add(pending{key: key, gone: true})
}

// assert fails the log entry with the given message if the condition is false. Call it only if invariant.On is
// set.
func (o *op) assert(holds bool, otherwise string) {
	if !holds {
		o.changes.err = errors.Join(o.changes.err, fmt.Errorf("invariant violated: %s", otherwise))
	}
}
