package kv

import (
	"encoding/binary"
	"slices"
	"sync"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
)

// KeyStep is a write that performs one step of a Transaction in one shard. Each step belongs to one attempt to
// run the transaction. KeyStep does for hash keys what TxnStep does for tables of the bins model, except that
// only servers create a KeyStep. See docs/design/0049-transactions-on-records.md.
//
// Unless the KeyAction specifies otherwise, the Outcome has status OK and an encoded Verdict in Results. The
// status is Late if the attempt was aborted or has passed its deadline. The status Incomplete corresponds to
// ErrCannotTell.
type KeyStep struct {
	Do KeyAction
	// ID is a random number that identifies the attempt.
	ID uint64
	// Home is the slot that stores the attempt's monitor (its commit record) and its receipt.
	Home uint16
	// Deadline is the last second, counted from key.EpochUnix, in which the attempt may take locks or commit.
	Deadline uint32
	// HoldSec is how many seconds the attempt may hold its locks before a shard may abort it to release them.
	HoldSec uint8
	// MaxValue is the same as Edit.MaxValue. MaxResults is the maximum size in bytes of the results that the
	// parts return.
	MaxValue, MaxResults uint32
	// Alone marks a KeyCommit that makes up the entire transaction, and therefore needs no monitor.
	Alone bool
	// NoWait makes the step fail with ErrContended instead of waiting for a locked hash key.
	NoWait bool
	// Holds is true if the attempt has already locked the hash keys. Such a step never waits.
	Holds bool
	// Pipeline is copied from the Transaction. If it is set, a part fails with object.TooMuch instead of
	// rewriting a large hash key.
	Pipeline bool
	// Metered charges each iteration over a hash key's records for the work that it actually does. Without
	// Metered, an iteration is charged for all changes made to the key so far, so a step that adds about 1,400
	// fields one at a time is rejected.
	Metered bool
	// Lazy lets the step change the expiry of a large hash key at constant cost, like a lazy Edit.
	Lazy bool

	// Parts are the parts of the transaction for this shard. In a roll forward or roll back, only their hash
	// keys are set. Places holds each part's index in the Transaction.
	Parts  []Part
	Places []uint16
	// Locked lists, for a KeyCommit, the hash keys in other shards whose writes the commit decides. A KeyLock
	// that does not write anything itself carries one of those keys, so that limits treat it as part of a write
	// transaction. Apply ignores the key in that case.
	Locked [][]byte
	// Receipt is the digest of the transaction's ID, or empty if there is no ID. Fingerprint is a hash of the
	// transaction's parts. If a receipt is already stored, the step returns the stored verdict, with the stored
	// fingerprint in Outcome.Seen.
	Receipt     []byte
	Fingerprint uint64
	// Verdict is the encoded verdict that a KeySettle stores. In a KeyCommit, it contains the results from the
	// other shards, if they need to be stored.
	Verdict []byte
	// Monitors holds the concatenated names of the monitors that a KeyRetire or KeyClose applies to; see
	// MonitorName.
	Monitors []byte
}

// KeyAction is the action that a KeyStep performs. The values are stored on disk and must not change.
type KeyAction uint8

// The actions of a KeyStep.
const (
	// KeyLock evaluates the parts. If their conditions hold, it locks their hash keys and stores their changes
	// provisionally.
	KeyLock KeyAction = iota + 1
	// KeyCommit evaluates the parts. If their conditions hold, it applies their changes and commits the
	// attempt.
	KeyCommit
	// KeySettle stores a receipt, unless one already exists.
	KeySettle
	KeyRollForward
	KeyRollBack
	// KeyFence aborts the attempt, unless it has committed.
	KeyFence
	// KeyPeek reports the state of the attempt like KeyFence, but does not abort it. The status is NotFound if
	// the attempt is undecided.
	KeyPeek
	// KeyRetire records that committed attempts have released all their locks.
	KeyRetire
	// KeyClose deletes monitors that are no longer needed.
	KeyClose
)

// Ends reports whether the action belongs to the final phase of a transaction. A step in that phase only deals
// with the decision to commit or abort: it looks up the decision, forces a decision, or applies the decision.
func (a KeyAction) Ends() bool { return a >= KeyRollForward }

// Rolls reports whether the step is a KeyRollForward or a KeyRollBack.
func (a KeyAction) Rolls() bool { return a == KeyRollForward || a == KeyRollBack }

// MonitorNameLen is the length of a MonitorName. It equals the length of a stored key in a table of the bins
// model.
const MonitorNameLen = txnKeyLen

// MonitorName returns the name of an attempt's monitor, which is used in place of a stored key.
func MonitorName(home uint16, id uint64) []byte {
	name := make([]byte, MonitorNameLen)
	binary.BigEndian.PutUint16(name, home)
	binary.BigEndian.PutUint64(name[key.SlotLen:], id)
	return name
}

// Unlocks reports whether the step may release locks.
func (s *KeyStep) Unlocks() bool { return s.Do.Rolls() || s.Do == KeyCommit && s.Holds }

// Writes reports whether the step belongs to a transaction that may change records. It considers only the fields
// of s, not the transaction's other steps.
func (s *KeyStep) Writes() bool { return len(s.Locked)+len(s.Receipt) > 0 || anyWrites(s.Parts) }

// AtHome reports whether the step must run in the transaction's home shard, which is the shard that contains the
// slot s.Home.
func (s *KeyStep) AtHome() bool {
	return s.Do != KeyLock && !s.Do.Rolls() && (!s.Alone || len(s.Receipt) > 0)
}

// Within reports whether a shard that holds the given slots can execute the step.
func (s *KeyStep) Within(slots key.Slots) bool {
	for i := range s.Parts {
		if !slots.Has(s.Parts[i].Slot()) {
			return false
		}
	}
	return !s.AtHome() || slots.Has(s.Home)
}

// LimitValues sets MaxValue; see Edit.LimitValues.
func (s *KeyStep) LimitValues(maxBytes int) { s.MaxValue = uint32(maxBytes) }

// Place implements Operation.
func (s *KeyStep) Place() Place {
	if len(s.Parts) == 0 {
		return placeAt(s.Home, true)
	}
	return placeAt(s.Parts[0].Slot(), true)
}

// Visit implements Operation. A step that rolls a transaction forward or back reports no keys, because the step
// that locked the keys has already reported them.
func (s *KeyStep) Visit(v Visitor) {
	for i := 0; i < len(s.Parts) && !s.Do.Ends(); i++ {
		v.Key(AsHashKey, s.Parts[i].HashKey)
	}
}

// Space implements Write. The table's value size limit applies to each hash key separately.
func (s *KeyStep) Space() Space {
	all := Space{Frees: true}
	for i := range s.Parts {
		p := &s.Parts[i]
		own := spaceOf(p.Do)
		traits, _ := object.Check(p.Ops)
		all = Space{ValueBytes: max(all.ValueBytes, own.ValueBytes), Frees: all.Frees && own.Frees && !traits.Grows}
	}
	return all
}

// Valid implements Write.
func (s *KeyStep) Valid() bool {
	switch n := len(s.Parts); {
	case s.Do < KeyLock || s.Do > KeyClose || n > MaxStepKeys || len(s.Locked) > MaxBatchKeys || len(s.Places) != n:
		return false
	case s.ID == 0 && s.Do != KeySettle && s.Do < KeyRetire:
		return false
	case len(s.Receipt) != DigestLen && (len(s.Receipt) > 0 || s.Do == KeySettle), len(s.Monitors)%MonitorNameLen != 0:
		return false
	case s.Do != KeyCommit && (s.Alone || (n > 0) != (s.Do == KeyLock || s.Do.Rolls())):
		return false
	}
	if len(s.Verdict) > 0 || s.Do == KeySettle {
		if _, err := readVerdict(s.Verdict, false); err != nil {
			return false
		}
	}
	for i := range s.Parts {
		if s.Parts[i].defect() != "" {
			return false
		}
	}
	return true
}

// Size implements Write.
func (s *KeyStep) Size() int {
	const fixed = 1 + 1 + 4 + 1 + 2 + 8 + 4 + 4 + 4 + 8 + 3*blockLen + 4 + 4
	n := fixed + len(s.Receipt) + len(s.Verdict) + len(s.Monitors) + 2*len(s.Places)
	for i := range s.Parts {
		n += s.Parts[i].size()
	}
	for _, k := range s.Locked {
		n += blockLen + len(k)
	}
	return n
}

// AppendTo implements Write.
//
//	15 │ action u8 │ alone u8 │ no wait u8 │ holds (1) and lazy (2) u8 │ pipeline (1) and metered (2) u8 │
//	hold u8 │ home u16 │ id u64 │ deadline u32 │ max value u32 │ max results u32 │ fingerprint u64 │
//	receipt, block │ verdict, block │ monitors, block │
//	count u32 │ parts │ a place u16 for each │ count u32 │ locked hash keys, blocks
func (s *KeyStep) AppendTo(dst []byte) []byte {
	be := binary.BigEndian
	dst = append(dst, byte(KindKeyStep), byte(s.Do))
	dst = appendFlags(appendFlags(appendBool(appendBool(dst, s.Alone), s.NoWait), s.Holds, s.Lazy), s.Pipeline, s.Metered)
	dst = be.AppendUint32(be.AppendUint64(be.AppendUint16(append(dst, s.HoldSec), s.Home), s.ID), s.Deadline)
	dst = be.AppendUint64(be.AppendUint32(be.AppendUint32(dst, s.MaxValue), s.MaxResults), s.Fingerprint)
	dst = AppendParts(appendBlock(appendBlock(appendBlock(dst, s.Receipt), s.Verdict), s.Monitors), s.Parts)
	for _, place := range s.Places {
		dst = be.AppendUint16(dst, place)
	}
	dst = be.AppendUint32(dst, uint32(len(s.Locked)))
	for _, k := range s.Locked {
		dst = appendBlock(dst, k)
	}
	return dst
}

// checkedSteps is a pool of KeySteps for decoding steps that are validated and then discarded. Every replica
// validates each step before applying it.
var checkedSteps = sync.Pool{New: func() any { return new(KeyStep) }}

// readKeyStep decodes a KeyStep whose kind byte has already been read. See Decoder.read for the meaning of
// keep.
func (d *Decoder) readKeyStep(f *fields, keep bool) (valid bool) {
	const maxPooledBytes = 4 << 10
	if !keep && f.Len() <= maxPooledBytes {
		s := checkedSteps.Get().(*KeyStep)
		defer checkedSteps.Put(s)
		return f.keyStepInto(s)
	}
	if d.keyStep == nil {
		d.keyStep = new(KeyStep)
	}
	return f.keyStepInto(d.keyStep)
}

// keyStepInto decodes a KeyStep into s, reusing the slices of s.
func (f *fields) keyStepInto(s *KeyStep) (valid bool) {
	*s = KeyStep{
		Do: KeyAction(f.Byte()), Alone: f.flag(), NoWait: f.flag(),
		Parts: s.Parts, Places: s.Places[:0], Locked: s.Locked[:0],
	}
	s.Holds, s.Lazy = f.flags()
	s.Pipeline, s.Metered = f.flags()
	s.HoldSec = f.Byte()
	s.Home = f.u16()
	s.ID = f.u64()
	s.Deadline = f.u32()
	s.MaxValue, s.MaxResults, s.Fingerprint = f.u32(), f.u32(), f.u64()
	s.Receipt, s.Verdict, s.Monitors, s.Parts = f.block(), f.block(), f.block(), f.parts(s.Parts)
	s.Places = slices.Grow(s.Places, len(s.Parts))
	for range s.Parts {
		s.Places = append(s.Places, f.u16())
	}
	for n := f.u32(); n > 0 && f.OK() && len(s.Locked) <= MaxBatchKeys; n-- {
		s.Locked = append(s.Locked, f.block())
	}
	return f.Len() == 0 && s.Valid()
}

// AnyHashKey reports whether f returns true for any hash key that w depends on. w must be a write to a table
// that uses the records model. AnyHashKey returns false for writes that select records by a rule, for writes
// from another cluster, and for steps that roll a transaction forward or back. A Batch depends only on its first key.
func AnyHashKey(w Write, f func(hashKey []byte) bool) bool {
	if b, ok := w.(*Batch); ok {
		return f(placeOfKey(b.Keys[0]).HashKey)
	}
	s, ok := w.(*KeyStep)
	if !ok {
		place := w.Place()
		return place.Scope == OneHashKey && f(place.HashKey)
	}
	for i := 0; i < len(s.Parts) && !s.Do.Ends(); i++ {
		if f(s.Parts[i].HashKey) {
			return true
		}
	}
	return false
}

// AnyChangedHashKey is like AnyHashKey, but skips hash keys that the write only reads or tests. A transaction
// Part with no conditions, mutations or operations counts as a change, because it locks its hash key for changes
// that will be determined later.
func AnyChangedHashKey(w Write, f func(hashKey []byte) bool) bool {
	switch w := w.(type) {
	case *Txn:
		return f(w.HashKey) && (anyChanges(w.Then) || anyChanges(w.Else))
	case *Edit:
		return f(w.HashKey) && (&Part{Ops: w.Ops}).Writes()
	case *KeyStep:
		return !w.Do.Ends() && slices.ContainsFunc(w.Parts, func(p Part) bool {
			return f(p.HashKey) && (p.Writes() || !w.Holds && len(p.If)+len(p.Do)+len(p.Ops) == 0)
		})
	}
	return AnyHashKey(w, f)
}
