package apply

import (
	"errors"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/eval"
)

// This file adds old values and expiry events to the change feed of tables that enable them. timers.go
// detects when records expire.

// These limits determine what is stored, and must never change.
const (
	// maxOldBytes limits the total size of the old values recorded for one write. Changes beyond the limit have
	// no old value.
	maxOldBytes = 16 << 20
	// entryOldBytes limits the old values of one log entry. Once it is exceeded, the remaining writes are
	// postponed to a later entry.
	entryOldBytes = 4 << 20
)

// oldBytes counts the bytes of old values recorded for the current log entry and for the current write.
type oldBytes struct{ entry, write int }

// hasEnoughOldValues reports whether the current log entry has already added more than entryOldBytes of old
// values to the change feed, in which case w must wait for a later entry. It always returns false for a page of
// writes from another cluster, because those pages must stay in order.
func (o *op) hasEnoughOldValues(w kv.Write) bool {
	_, ordered := w.(*kv.Duplicate)
	return o.old.entry > entryOldBytes && !ordered
}

// addToFeedInDetail adds a change to the change feed of a table that reports old values or expiries.
//
// If the change replaces an expired record whose expiry has not been reported yet, the method reports the expiry
// first. There is one exception: no expiry is reported if a transaction renewed the record in time, and the
// transaction's write is only now being applied.
func (o *op) addToFeedInDetail(c *change) {
	if c.cause == unseen && (!c.removes || !o.state.Slots.Owns(c.key)) {
		o.addToFeed(c)
		return
	}
	before, stored := o.peek(c.key)
	switch {
	case !stored, c.cause != owed && !o.resolve(c.key, &before):
	case o.foundExpired(c, &before) && o.visible(c.key, &before):
		o.cancelTimer(c.key, before.Expire)
		o.addExpiryToFeed(c.key, before.value, before.Expire)
	case o.foundAlive(c), o.visible(c.key, &before):
		o.cancelTimer(c.key, before.Expire)
		o.giveOldValue(before.value)
	case !o.state.Timers.Run() || !before.ExpiredAt(o.nowSec):
	case !c.removes && expiresUnderLock(before.Expire, o.rolledSec) && !o.foundExpired(c, &before):
		if value, alive := o.endTimer(c.key, before.Expire); alive {
			o.changes.feed.Renews()
			o.giveOldValue(value)
		}
	default:
		o.fireTimer(c.key, before.Expire)
	}
	o.addToFeed(c)
	o.changes.feed.Replaces(nil)
	switch {
	case c.removes || !o.state.Timers.Run():
	case c.header.ExpiredAt(o.nowSec): // already expired, so a compaction could drop it before a timer fires
		o.cancelTimer(c.key, c.header.Expire)
		o.addExpiryToFeed(c.key, c.value, c.header.Expire)
	default:
		o.setTimer(c.key, c.header.Expire)
	}
}

// foundAlive reports whether the change c is known to have replaced a live record, even if that record has
// expired by the shard's current time. There are two such cases.
//
// In the first case, c comes from a deferred rule. A rule affects only records that were live when the rule was
// created.
//
// In the second case, c is a write from another cluster that found an existing record. The write itself may have
// advanced the shard's clock past the record's expiry.
func (o *op) foundAlive(c *change) bool {
	return c.cause == owed || c.cause == duplicated && c.existed && c.origin.Table != o.Number
}

// foundExpired reports whether a local write found a record whose millisecond expiry has passed. The record's
// timer may not have fired yet, because timers are rounded up to whole seconds.
func (o *op) foundExpired(c *change, before *found) bool {
	return c.cause == local && before.Exact.Over(o.judgedMS) && o.state.Timers.Run() && o.has(release.ExactChanges)
}

// losesOldValues reports whether the change feed might omit old values because pipelined commands were joined
// into the single step s. The joined commands share one limit of maxOldBytes, whereas separate commands would
// each have the full limit. Newly written values count towards the limit too, because a later command may
// replace them.
func (o *op) losesOldValues(s *kv.KeyStep, parts []eval.Evaluated) bool {
	if !s.Pipeline || o.details&command.OldValues == 0 || !o.has(release.ExactChanges) {
		return false
	}
	size := 0
	for i := range parts {
		for _, e := range parts[i].Effects {
			stored := key.AppendStored(nil, s.Parts[i].HashKey, e.SortKey)
			before, ok := o.peek(stored)
			// Count an expired record only while it has a timer. After that, compactions may drop it.
			if ok && o.resolve(stored, &before) && (o.visible(stored, &before) || o.awaitsTimer(stored, &before)) {
				size += len(before.value)
			}
			size += len(e.Value)
			if size > maxOldBytes {
				return true
			}
		}
	}
	return false
}

// awaitsTimer reports whether the record's expiry has not yet been reported to the change feed.
func (o *op) awaitsTimer(stored []byte, rec *found) bool {
	_, set := o.peek(timerName(stored, rec.Expire))
	return set && !o.state.Drops.Wiped(stored, rec.Index, rec.WriteTimeMS)
}

// giveOldValue attaches value to the next change in the feed as its old value, if old values are enabled and
// within maxOldBytes.
func (o *op) giveOldValue(value []byte) {
	if o.details&command.OldValues == 0 || o.old.write+len(value) > maxOldBytes {
		return
	}
	o.old.write += len(value)
	o.old.entry += len(value)
	if value == nil {
		value = []byte{}
	}
	o.changes.feed.Replaces(value)
}

func (o *op) addExpiryToFeed(key, value []byte, expire uint32) {
	o.giveOldValue(value)
	o.changes.feed.Expired(key, expire)
}

// peek looks up a row like unresolved, but uses a separate buffer so that the result of an earlier lookup
// stays valid. It returns the zero value if the row does not exist. Read errors are saved and returned later
// by endChanges.
func (o *op) peek(key []byte) (rec found, ok bool) {
	if p, hit := o.run.find(key); hit {
		if p.gone {
			return found{}, false
		}
		return p.found, true
	}
	stored, ok, err := o.storage.Get(key, o.changes.peeked[:0])
	if ok = ok && err == nil && !o.run.inRemovedRange(key); ok {
		o.changes.peeked = stored
		rec, err = decode(key, stored)
	}
	if err != nil {
		o.changes.err = errors.Join(o.changes.err, err)
		return found{}, false
	}
	return rec, ok
}
