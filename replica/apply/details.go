package apply

import (
	"errors"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/eval"
)

// This file adds old values and expiries to the feed of a table that asks for them. timers.go finds the expiries.

// These decide what is stored, and must never change.
const (
	// maxOldBytes bounds the old values of one write. Its further changes have none.
	maxOldBytes = 16 << 20
	// entryOldBytes are the old values after which the other writes of an entry are turned back.
	entryOldBytes = 4 << 20
)

// oldBytes counts the old values of the entry and of the write at hand.
type oldBytes struct{ entry, write int }

// hasEnoughOldValues reports whether a write must go into a later entry. The pages of another cluster must keep their order.
func (o *op) hasEnoughOldValues(w kv.Write) bool {
	_, ordered := w.(*kv.Duplicate)
	return o.old.entry > entryOldBytes && !ordered
}

// tellInDetail is tell for a table with details. A record that has expired unreported is reported before it is replaced,
// unless a transaction has renewed it in time and is only now rolled forward.
func (o *op) tellInDetail(c *change) {
	if c.cause == unseen && (!c.removes || !o.state.Slots.Owns(c.key)) {
		o.tell(c)
		return
	}
	before, stored := o.peek(c.key)
	switch {
	case !stored, c.cause != owed && !o.resolve(c.key, &before):
	case o.foundExpired(c, &before) && o.visible(c.key, &before):
		o.cancelTimer(c.key, before.Expire)
		o.tellExpiry(c.key, before.value, before.Expire)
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
	o.tell(c)
	o.changes.feed.Replaces(nil)
	switch {
	case c.removes || !o.state.Timers.Run():
	case c.header.ExpiredAt(o.nowSec): // a compaction could drop it before a timer fires
		o.cancelTimer(c.key, c.header.Expire)
		o.tellExpiry(c.key, c.value, c.header.Expire)
	default:
		o.setTimer(c.key, c.header.Expire)
	}
}

// foundAlive reports whether a change has met a live record at an earlier time than the shard's. A rule concerns only such
// records, and the write of another cluster may have moved the clock past the expiry.
func (o *op) foundAlive(c *change) bool {
	return c.cause == owed || c.cause == duplicated && c.existed && c.origin.Table != o.Number
}

// foundExpired reports whether a write has found a record past its exact expiry, which precedes its timer's second.
func (o *op) foundExpired(c *change, before *found) bool {
	return c.cause == local && before.Exact.Over(o.judgedMS) && o.state.Timers.Run() && o.has(release.ExactChanges)
}

// losesOldValues reports whether joined commands may exceed maxOldBytes, which they would not have to share if they
// ran one by one. It counts their own values too, which later commands may replace.
func (o *op) losesOldValues(s *kv.KeyStep, parts []eval.Evaluated) bool {
	if !s.Pipeline || o.details&command.OldValues == 0 || !o.has(release.ExactChanges) {
		return false
	}
	size := 0
	for i := range parts {
		for _, e := range parts[i].Effects {
			stored := key.AppendStored(nil, s.Parts[i].HashKey, e.SortKey)
			before, ok := o.peek(stored)
			// An expired record counts only while it has a timer, since compactions may drop it afterwards.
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

// awaitsTimer reports whether the expiry of a record is yet to be reported.
func (o *op) awaitsTimer(stored []byte, rec *found) bool {
	_, set := o.peek(timerName(stored, rec.Expire))
	return set && !o.state.Drops.Wiped(stored, rec.Index, rec.WriteTimeMS)
}

// giveOldValue sets the old value of the next change.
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

func (o *op) tellExpiry(key, value []byte, expire uint32) {
	o.giveOldValue(value)
	o.changes.feed.Expired(key, expire)
}

// peek is unresolved with a buffer of its own, so that the result of an earlier lookup stays valid. It returns the
// zero row if there is none. A failed read is saved for endChanges.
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
