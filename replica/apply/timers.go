package apply

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// In a table that reports expiries, each record with a TTL has a timer row until its expiry has been added to
// the change feed:
//
//	FF FF FF FF "timer" │ expire u32 BE │ stored key  ─►  a header without a value
//
// Compactions keep an expired record until all timers for its expiry second have fired (State.PurgeSec), so
// all replicas report the same events. If a timer's record has been deleted or has a different expiry, the
// timer is dropped without an event.

var (
	timerPrefix = internalKey("timer")
	// detailsKey is the key of the row that stores Timers: Sec u32 BE │ length of Key u32 BE │ Key │ Search.
	detailsKey = internalKey("details")
)

// Timers records a shard's progress in reporting expiries to the change feed. A Timers value is immutable. A nil
// *Timers means that the feed has never included old values or expiries. The zero value means that expiry
// reporting is off.
type Timers struct {
	// Sec and Key identify the first timer that may not have fired yet.
	Sec uint32
	Key []byte
	// Search is the first stored key whose record may still lack a timer, because it was bulk-loaded or written
	// before expiry reporting was enabled. It is empty if all records have their timers.
	Search []byte
}

// Run reports whether expiry reporting is enabled in the shard.
func (t *Timers) Run() bool { return t != nil && t.Sec != 0 }

// Due returns the key span of the timers that are due at or before nowSec.
func (t *Timers) Due(nowSec uint32) kv.Span {
	return kv.Span{Lower: timerName(t.Key, t.Sec), Upper: timerName(nil, nextSecond(nowSec))}
}

func nextSecond(sec uint32) uint32 { return min(sec, math.MaxUint32-1) + 1 }

// AllTimers returns the key span of all timers.
func AllTimers() kv.Span { return kv.Span{Lower: timerPrefix, Upper: key.Successor(timerPrefix)} }

// IsTimer reports whether a row is a timer.
func IsTimer(row []byte) bool { return bytes.HasPrefix(row, timerPrefix) }

func timerName(stored []byte, expire uint32) []byte {
	var sec [4]byte
	binary.BigEndian.PutUint32(sec[:], expire)
	return slices.Concat(timerPrefix, sec[:], stored)
}

func decodeTimers(b []byte) (*Timers, error) {
	if len(b) < 8 || uint64(binary.BigEndian.Uint32(b[4:])) > uint64(len(b)-8) {
		return nil, errors.New("the stored timer position is truncated")
	}
	end := 8 + int(binary.BigEndian.Uint32(b[4:]))
	return &Timers{Sec: binary.BigEndian.Uint32(b), Key: append([]byte(nil), b[8:end]...), Search: append([]byte(nil), b[end:]...)}, nil
}

func (o *op) storeTimers(t Timers) {
	o.state.Timers = &t
	head := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, t.Sec), uint32(len(t.Key)))
	o.batch.PutHeader(detailsKey, record.Header{}, slices.Concat(head, t.Key, t.Search))
}

// switchDetails starts or stops the timers according to the feed options in e. The timers restart from
// scratch whenever the change feed does, for example after a restore.
func (o *op) switchDetails(e command.Entry) {
	st := &o.state
	if e.Kind == command.KindLoad && e.Follow == (st.ChangesFrom > 0) {
		return // a bulk load's batch may be ingested as a file, and then cannot delete rows
	}
	if e.Follow {
		o.details = e.Details
	}
	wanted := o.details&command.Expiries != 0
	if st.Timers.Run() && (!wanted || st.ChangesFrom == 0) {
		all := AllTimers()
		o.batch.DeleteRange(all.Lower, all.Upper)
		o.run.removeRange(all)
		o.storeTimers(Timers{})
	}
	switch next := nextSecond(o.nowSec); {
	case wanted && !st.Timers.Run():
		o.storeTimers(Timers{Sec: next})
		o.searchAnew()
	case wanted && e.Kind == command.KindClockBack && st.Timers.Sec >= next:
		o.storeTimers(Timers{Sec: next, Search: st.Timers.Search})
	case o.details != 0 && st.Timers == nil:
		o.storeTimers(Timers{})
	}
}

// searchAnew restarts the scan that creates missing timers, from the first record.
func (o *op) searchAnew() {
	if t := o.state.Timers; t.Run() {
		o.storeTimers(Timers{Sec: t.Sec, Key: t.Key, Search: make([]byte, key.SlotLen)})
	}
}

func (o *op) setTimer(stored []byte, expire uint32) {
	if expire != 0 {
		o.putRow(timerName(stored, expire), nil, record.Header{})
	}
}

func (o *op) cancelTimer(stored []byte, expire uint32) {
	if expire != 0 && o.state.Timers.Run() {
		made := o.made // enabling expiry reporting must not use up a write's work budget
		o.deleteRow(timerName(stored, expire))
		o.made = made
	}
}

// endTimer deletes a record's expiry timer. It returns the record's value and true if the timer existed and
// still applied to the record. A timer no longer applies once the record has been deleted, wiped or given a
// different expiry. The value is valid until the next call of op.peek.
func (o *op) endTimer(stored []byte, expire uint32) (value []byte, alive bool) {
	if _, set := o.peek(timerName(stored, expire)); !set {
		return nil, false
	}
	o.cancelTimer(stored, expire)
	rec, ok := o.peek(stored)
	if !ok || !o.resolve(stored, &rec) || rec.Expire != expire {
		return nil, false
	}
	return rec.value, !o.state.Drops.Wiped(stored, rec.Index, rec.WriteTimeMS)
}

// fireTimer deletes a record's timer, and adds the expiry to the change feed if the record still has that
// expiry. It returns the number of value bytes read.
func (o *op) fireTimer(stored []byte, expire uint32) int {
	value, alive := o.endTimer(stored, expire)
	if alive {
		o.addExpiryToFeed(stored, value, expire)
	}
	return len(value)
}

// expire applies a command.Expire. The status is Incomplete if more work is ready for another step.
func (o *op) expire(body []byte) (kv.Outcome, error) {
	out := kv.Outcome{Version: o.version}
	step, err := command.DecodeExpire(body)
	if err != nil || !o.state.Timers.Run() {
		return out, err
	}
	t := *o.state.Timers
	more, err := o.fireDue(&t, step)
	if err == nil && len(t.Search) > 0 && step.GoneFrom <= o.state.Slots.To {
		t.Search, err = o.search(t.Search, int(step.Records))
		more = more || len(t.Search) > 0
	}
	if more {
		out.Status = kv.Incomplete
	}
	o.storeTimers(t)
	return out, err
}

// fireDue fires the next expiry timers that are due, and advances the position in t past those timers. A timer
// is skipped if a pending transaction may still renew its record. In that case the position stays at the first
// skipped timer.
func (o *op) fireDue(t *Timers, step command.Expire) (more bool, _ error) {
	var names [][]byte // fired after the iteration, which would otherwise have to merge each write into the overlay
	due := t.Due(o.nowSec)
	err := o.walkRows(engine.IterOptions{Lower: due.Lower, Upper: due.Upper}, func(k []byte, _ found) (bool, error) {
		names = append(names, bytes.Clone(k[len(timerPrefix):]))
		return len(names) <= int(step.Records), nil
	})
	if err != nil {
		return false, err
	}
	size, leaving := 0, key.Slots{From: o.state.Slots.To, To: step.GoneFrom}
	waiting, locks := 0, map[string]uint32{}
	for i, name := range names {
		sec, stored := binary.BigEndian.Uint32(name), name[4:]
		if waiting == 0 {
			t.Sec, t.Key = sec, stored
		}
		switch {
		case i == int(step.Records) || size >= stepBytes || o.made >= stepBytes:
			return i > waiting, nil
		case leaving.Valid() && leaving.Owns(stored):
			return false, nil
		case !o.state.Slots.Owns(stored):
			o.cancelTimer(stored, sec)
		case o.mayBeRenewed(stored, sec, locks):
			waiting++
		default:
			o.old.write = 0
			o.catchUp(stored)
			o.changes.feed.End()
			size += len(name) + o.fireTimer(stored, sec)
		}
	}
	if waiting == 0 {
		t.Sec, t.Key = nextSecond(o.nowSec), nil
	}
	return false, nil
}

// mayBeRenewed reports whether a pending transaction locked the record before it expired, and so may still
// extend it. Locks taken after the expiry are ignored, so that a busy hash key cannot delay the expiry
// indefinitely. locks caches the second at which each hash key was locked.
func (o *op) mayBeRenewed(stored []byte, expire uint32, locks map[string]uint32) bool {
	if slices.ContainsFunc(o.state.Deferred.Near(stored), func(r deferred.Rule) bool { return r.Reserves() && r.Has(stored) }) {
		return true // see reserveFields
	}
	_, hashKey, _, err := key.DecodeStored(stored)
	if err != nil || !o.txns.Locks[string(hashKey)].Writes {
		return false
	}
	if _, known := locks[string(hashKey)]; !known {
		locks[string(hashKey)] = record.SecondsAt(o.lockedMS(hashKey))
	}
	return expiresUnderLock(expire, locks[string(hashKey)])
}

// lockedMS returns the time at which the existing lock on hashKey was taken, or 0 if expiry reporting is off.
func (o *op) lockedMS(hashKey []byte) uint64 {
	if !o.state.Timers.Run() {
		return 0
	}
	lock, _ := o.peek(LockRow.Key(txn.LockName(hashKey)))
	return lock.WriteTimeMS
}

func expiresUnderLock(expire, lockedSec uint32) bool { return lockedSec != 0 && lockedSec < expire }

// search creates timers for the next live records, starting at the given key. It returns the key at which to
// resume, or nil at the end of the shard.
func (o *op) search(from []byte, records int) (next []byte, _ error) {
	lower, upper := o.state.Slots.Bounds()
	if bytes.Compare(from, lower) > 0 {
		lower = from
	}
	if bytes.Compare(lower, upper) >= 0 { // a split has moved the remaining keys to another shard
		return nil, nil
	}
	size := 0
	err := o.walk(lower, upper, false, func(k []byte, rec found) (bool, error) {
		if records == 0 || size >= stepBytes {
			next = bytes.Clone(k)
			return false, nil
		}
		records--
		size += len(k) + len(rec.value)
		o.setTimer(k, rec.Expire)
		return true, nil
	})
	return next, err
}
