package apply

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/record"
)

// This file applies transaction steps in tables that use the records model. The steps use the same rows and feed
// marks as txnstep.go, but a transaction monitor is written only when its attempt commits or aborts. Monitors
// never expire, so a clock error cannot undo a decision.

// keyStep applies a transaction step. Unless the step is a roll forward or roll back, the caller has checked
// that no other transaction has locked its hash keys.
func (o *op) keyStep(s *kv.KeyStep, out *kv.Outcome) (err error) {
	switch s.Do {
	case kv.KeyLock:
		return o.lockKeys(s, out)
	case kv.KeyCommit:
		return o.commit(s, out)
	case kv.KeySettle:
		return o.settleID(s, out)
	case kv.KeyRollForward, kv.KeyRollBack:
		for i := 0; i < len(s.Parts) && err == nil; i++ {
			if i > 0 && o.indexedBeyond(entryIndexBytes) { // the retry skips the hash keys that are already done
				out.Postponed = true
				break
			}
			err = o.rollKey(s, s.Parts[i].HashKey)
		}
	case kv.KeyFence, kv.KeyPeek:
		return o.fence(s, out)
	case kv.KeyRetire, kv.KeyClose:
		for name := range slices.Chunk(s.Monitors, kv.MonitorNameLen) {
			if err := o.endMonitor(name, s.Do == kv.KeyClose); err != nil {
				return err
			}
		}
	}
	return err
}

func (o *op) lockKeys(s *kv.KeyStep, out *kv.Outcome) error {
	if o.nowSec > s.Deadline {
		out.Status = kv.Late
		return nil
	}
	parts, v, err := o.stageStep(s)
	if err != nil {
		return err
	}
	v.Results = slices.Grow(v.Results, len(parts))
	for i := range parts {
		p := &s.Parts[i]
		l := txn.Lock{ID: s.ID, Deadline: s.Deadline, Row: txn.AppendEffects(nil, parts[i].Effects)}
		l.Key = &txn.KeyLock{HashKey: p.HashKey, Home: s.Home, HoldSec: s.HoldSec, Writes: p.Writes()}
		o.putLock(&l, o.header(0))
		o.reserveFields(p.HashKey, parts[i].Effects)
		if l.Key.Writes {
			o.markKey(p.HashKey, feed.Txn{ID: s.ID, Step: feed.Locked, Deadline: s.Deadline})
		}
		v.Results = append(v.Results, parts[i].Result)
	}
	out.Results = v.AppendTo(nil)
	return nil
}

func (o *op) putLock(l *txn.Lock, h record.Header) {
	o.noteTransacts()
	o.putRow(LockRow.Key(txn.LockName(l.Key.HashKey)), o.run.keep(l.AppendTo), h)
	o.txns.setLock(l.Key.HashKey, heldOf(l))
	o.txns.keepEffects(l.Key.HashKey, l.Row)
}

func (o *op) unlock(hashKey []byte) {
	o.deleteRow(LockRow.Key(txn.LockName(hashKey)))
	o.txns.setLock(hashKey, Held{})
	o.releaseFields(hashKey)
}

func (o *op) markKey(hashKey []byte, t feed.Txn) {
	if o.follow {
		o.changes.feed.Mark(txn.MarkKey(hashKey), t)
	}
}

// commit applies the step that decides a transaction. If the step fails, no monitor is written, which is safe
// because the coordinator sends the step only once.
func (o *op) commit(s *kv.KeyStep, out *kv.Outcome) error {
	if known, err := o.readReceipt(s, out); known || err != nil {
		return err
	}
	if _, fenced := o.txns.Monitors[s.ID]; fenced || s.AtHome() && o.nowSec > s.Deadline {
		out.Status = kv.Late
		return nil
	}
	parts, v, err := o.stageStep(s)
	if err != nil {
		return err
	}
	v.Number = s.ID
	for i := range parts {
		v.Results = append(v.Results, parts[i].Result)
	}
	out.Results = v.AppendTo(nil)
	if len(s.Receipt) > 0 {
		o.putReceipt(s, receiptOf(s, v))
	}
	if v.Status != kv.OK {
		return nil
	}
	if !s.Alone {
		if len(out.Results) > kv.MaxReceiptResults {
			v.Results = nil
		}
		o.putMonitor(s.Home, &txn.Monitor{ID: s.ID, Deadline: s.Deadline, State: txn.StateCommitted, Key: &txn.KeyMonitor{Verdict: v.AppendTo(nil), HashKeys: s.Locked}})
	}
	// The shard may later split between these hash keys. Without a consistent cut, a backup could then copy one of
	// the new shards as of before this commit, and the other as of after it.
	if len(s.Parts) > 1 {
		o.noteTransacts()
	}
	return o.carryOutAll(s, parts)
}

// carryOutAll applies the writes in the commit step of a transaction directly. The result is the same as if the
// step's hash keys had first been locked, and the locks had then been rolled forward.
func (o *op) carryOutAll(s *kv.KeyStep, parts []eval.Evaluated) error {
	mark := feed.Txn{ID: s.ID, Step: feed.Committed, Deadline: max(s.Deadline, o.nowSec), Records: uint32(len(s.Locked))}
	for i := 0; i < len(s.Parts) && o.follow; i++ {
		if s.Parts[i].Writes() {
			mark.Records++
		}
	}
	if o.follow && mark.Records > 0 {
		slot, _ := s.Place().Slot()
		o.changes.feed.Mark(key.Append(binary.BigEndian.AppendUint16(nil, slot), nil, nil), mark)
		if o.has(release.SharedReceipts) {
			o.changes.feed.Vouch()
		}
	}
	mark.Step, mark.Records = feed.RolledForward, 0
	for i := range s.Parts {
		p := &s.Parts[i]
		if _, locked := o.txns.Locks[string(p.HashKey)]; locked {
			o.unlock(p.HashKey)
		}
		o.judgedMS = 0
		if len(p.Ops) > 0 {
			o.judgedMS = o.stampMS
		}
		if len(parts[i].Effects) > 0 || o.follow && p.Writes() {
			if err := o.carryOut(p.HashKey, parts[i].Effects, mark); err != nil {
				return err
			}
		}
	}
	return nil
}

// carryOut applies a transaction's effects to the records of a hash key. The effects' byte slices must not be
// modified until the current run has been applied.
func (o *op) carryOut(hashKey []byte, effects []txn.Effect, mark feed.Txn) error {
	o.focus(hashKey)
	o.run.writes = slices.Grow(o.run.writes, len(effects))
	o.txns.slots = append(o.txns.slots, o.slot)
	o.markKey(hashKey, mark)
	for i := range effects {
		before := o.version
		if err := o.carryOutEffect(&effects[i]); err != nil {
			return err
		}
		if o.version != before { // a deferred rule started a new batch in the change feed
			o.markKey(hashKey, mark)
		}
	}
	return nil
}

// carryOutEffect applies one effect to the current hash key.
func (o *op) carryOutEffect(e *txn.Effect) error {
	switch e.Kind {
	case kv.KindRemoveRange:
		return o.removeSpan(e.Span(o.hash.hashKey))
	case kv.KindExpire:
		return o.carryOutExpiry(e, o.hash.hashKey)
	}
	return o.hash.Change(*e)
}

// removeSpan deletes a key range for a transaction step, which may contain hundreds of ranges. It uses
// removeLazily until the log entry exceeds its work budget, and then deletes each remaining range at a fixed
// cost.
func (o *op) removeSpan(s kv.Span) error {
	switch {
	case s.Empty():
		return nil
	case o.made > maxMade && o.eagerLimit(s.Lower, false) > 0:
		return o.removeAll(s)
	}
	return o.removeLazily(s)
}

// rollKey rolls the attempt's lock on a hash key forward or back, and releases it. It does nothing if the
// attempt holds no such lock, so it is idempotent.
func (o *op) rollKey(s *kv.KeyStep, hashKey []byte) error {
	h, locked := o.txns.Locks[string(hashKey)]
	if !locked || h.ID != s.ID {
		return nil
	}
	mark := feed.Txn{ID: h.ID, Step: feed.RolledBack, Deadline: h.Deadline}
	if !h.Writes || s.Do == kv.KeyRollBack {
		if o.unlock(hashKey); h.Writes {
			o.markKey(hashKey, mark)
		}
		return nil
	}
	effects, err := o.effectsOf(hashKey)
	if err != nil {
		return err
	}
	o.judgedMS = o.lockedMS(hashKey) // a lock does not record which kind of operation produced its effects
	o.rolledSec = record.SecondsAt(o.judgedMS)
	o.unlock(hashKey)
	mark.Step = feed.RolledForward
	err = o.carryOut(hashKey, effects, mark)
	o.rolledSec = 0
	return err
}

// effectsOf returns the pending effects of the lock on hashKey, from the cache if possible.
func (o *op) effectsOf(hashKey []byte) ([]txn.Effect, error) {
	if encoded, kept := o.txns.effects[string(hashKey)]; kept {
		return txn.DecodeEffects(encoded)
	}
	_, effects, _, err := o.readLock(hashKey)
	return effects, err
}

// readLock reads a lock that is known to exist. The results are valid until the end of the current run.
func (o *op) readLock(hashKey []byte) (l txn.Lock, effects []txn.Effect, h record.Header, err error) {
	name := txn.LockName(hashKey)
	rec, _, err := o.unresolved(LockRow.Key(name))
	if err != nil {
		return l, nil, h, err
	}
	if l, err = txn.DecodeLock(o.run.clone(rec.value)); err == nil {
		effects, err = txn.DecodeEffects(l.Row)
	}
	if err != nil {
		err = corrupt("lock", name, err)
	}
	return l, effects, rec.Header, err
}

// wipeProvisional applies a wipe (a bulk delete) to the pending writes that are stored in transaction locks.
// Each pending put that matches the wipe becomes a delete. A transaction that already holds its lock is
// therefore ordered before the wipe. See also dropProvisional.
func (o *op) wipeProvisional(rule *kv.WipeRule) error {
	for _, hashKey := range slices.Sorted(maps.Keys(o.txns.Locks)) {
		l, effects, h, err := o.readLock([]byte(hashKey))
		if err != nil {
			return err
		}
		for i, e := range effects {
			if e.Kind == kv.KindPut && rule.Matches(e.SortKey, h.WriteTimeMS) {
				effects[i] = txn.Effect{Kind: kv.KindRemove, SortKey: e.SortKey}
			}
		}
		l.Row = txn.AppendEffects(nil, effects)
		o.putLock(&l, h)
	}
	return nil
}

func (o *op) fence(s *kv.KeyStep, out *kv.Outcome) error {
	d := o.txns.Monitors[s.ID]
	switch state := d.State; {
	case state == txn.StateCommitted || state == txn.StateRetired:
		m, err := o.readMonitor(kv.MonitorName(d.Home, d.ID))
		if err == nil {
			out.Results = bytes.Clone(m.Key.Verdict)
		}
		return err
	case state == txn.StateNone && s.Do == kv.KeyPeek:
		out.Status = kv.NotFound
		return nil
	case state == txn.StateNone:
		o.putMonitor(s.Home, &txn.Monitor{ID: s.ID, Deadline: s.Deadline, State: txn.StateAborted, Key: new(txn.KeyMonitor)})
	}
	out.Status = kv.Late
	return nil
}

// readMonitor reads a transaction monitor that is known to exist. The result is valid until the next lookup.
func (o *op) readMonitor(name []byte) (txn.Monitor, error) {
	rec, _, err := o.unresolved(MonitorRow.Key(name))
	if err != nil {
		return txn.Monitor{}, err
	}
	m, err := txn.DecodeMonitor(rec.value)
	if err != nil || m.Key == nil {
		return m, corrupt("monitor", name, txn.ErrMalformed)
	}
	return m, nil
}

func (o *op) putMonitor(home uint16, m *txn.Monitor) {
	o.noteTransacts()
	o.putRow(MonitorRow.Key(kv.MonitorName(home, m.ID)), o.run.keep(m.AppendTo), o.header(0))
	o.txns.setMonitor(home, m)
}

// endMonitor ends a transaction monitor, the row that records a transaction's outcome. If the remove argument is
// true, the monitor is deleted. Otherwise a committed monitor is changed to txn.StateRetired. The method ignores
// a monitor that a split has moved to another shard.
func (o *op) endMonitor(name []byte, remove bool) error {
	d, exists := o.txns.Monitors[binary.BigEndian.Uint64(name[key.SlotLen:])]
	switch name = kv.MonitorName(d.Home, d.ID); {
	case !exists:
	case remove:
		o.deleteRow(MonitorRow.Key(name))
		o.txns.endMonitor(d.ID)
	case d.State == txn.StateCommitted:
		m, err := o.readMonitor(name)
		if err != nil {
			return err
		}
		m.State, m.Key.HashKeys = txn.StateRetired, nil
		o.putMonitor(d.Home, &m)
	}
	return nil
}
