package kv

import (
	"encoding/binary"
	"slices"
	"sync"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
)

// KeyStep is what one attempt at a Transaction does in one shard. It is to hash keys what a TxnStep is to the
// records of a table of model bins, but only servers make it. See docs/design/0049-transactions-on-records.md.
//
// The Outcome has the status OK and an encoded Verdict as its Results, unless the action says otherwise. It is Late
// if the attempt is aborted or beyond its deadline, and Incomplete for ErrCannotTell.
type KeyStep struct {
	Do KeyAction
	// ID is the random number of the attempt.
	ID uint64
	// Home is the slot of its monitor and of its receipt.
	Home uint16
	// Deadline is the last second, since key.EpochUnix, in which it may lock or commit.
	Deadline uint32
	// HoldSec is for how long its locks are left alone.
	HoldSec uint8
	// MaxValue is as in an Edit, and MaxResults bounds what the parts return, in bytes.
	MaxValue, MaxResults uint32
	// Alone marks a KeyCommit that is the whole transaction, and needs no monitor.
	Alone bool
	// Hasty marks a step that fails with ErrContended instead of waiting for a hash key.
	Hasty bool
	// Holds says that the attempt has locked the hash keys before. Such a step never waits.
	Holds bool
	// Pipeline is that of the Transaction. Its parts fail with object.TooMuch rather than rewrite a large hash key.
	Pipeline bool
	// Metered has each walk over a hash key's records count as the work that it does. Otherwise a walk counts all
	// changes of the key so far, which rejects a step that adds some 1,400 fields one by one.
	Metered bool
	// Lazy lets the step change the expiry of a large hash key at a fixed cost, as a lazy Edit does.
	Lazy bool

	// Parts have only their hash keys in a roll. Places has the index of each in the Transaction.
	Parts  []Part
	Places []uint16
	// Locked are the hash keys in other shards that a KeyCommit decides to write. A KeyLock that writes nothing
	// itself has one of them, so that limits treat it as a step of a writing transaction. Apply ignores that one.
	Locked [][]byte
	// Receipt, unless it is empty, is the digest of the transaction's id. Fingerprint stands for its parts. A step
	// that finds a receipt returns its verdict, and its fingerprint as Outcome.Seen.
	Receipt     []byte
	Fingerprint uint64
	// Verdict is that of a KeySettle. For a KeyCommit it has the results of the other shards, if they are to be kept.
	Verdict []byte
	// Monitors are the names of those that a KeyRetire or KeyClose is about, one after the other; see MonitorName.
	Monitors []byte
}

// KeyAction is what a KeyStep does. The numbers are on disk.
type KeyAction uint8

// The actions.
const (
	// KeyLock evaluates the parts and, if their conditions hold, locks their hash keys with their provisional changes.
	KeyLock KeyAction = iota + 1
	// KeyCommit evaluates the parts and, if their conditions hold, carries them out and commits the attempt.
	KeyCommit
	// KeySettle stores a receipt, unless there is one.
	KeySettle
	KeyRollForward
	KeyRollBack
	// KeyFence aborts the attempt, unless it has committed.
	KeyFence
	// KeyPeek is KeyFence without its effect. Its status is NotFound for an attempt that is undecided.
	KeyPeek
	// KeyRetire notes that committed attempts have no locks left.
	KeyRetire
	// KeyClose deletes monitors that nobody will ask for.
	KeyClose
)

// Ends reports whether the step only finds out, forces or carries out a decision.
func (a KeyAction) Ends() bool { return a >= KeyRollForward }

// Rolls reports whether the step is a KeyRollForward or a KeyRollBack.
func (a KeyAction) Rolls() bool { return a == KeyRollForward || a == KeyRollBack }

// MonitorNameLen is the length of a MonitorName, and of the stored key of a record in a table of model bins.
const MonitorNameLen = txnKeyLen

// MonitorName takes the place of a stored key for the monitor of an attempt.
func MonitorName(home uint16, id uint64) []byte {
	name := make([]byte, MonitorNameLen)
	binary.BigEndian.PutUint16(name, home)
	binary.BigEndian.PutUint64(name[key.SlotLen:], id)
	return name
}

// Unlocks reports whether the step may release locks.
func (s *KeyStep) Unlocks() bool { return s.Do.Rolls() || s.Do == KeyCommit && s.Holds }

// Writes reports whether the step is one of a transaction that may change records, as far as it can tell.
func (s *KeyStep) Writes() bool { return len(s.Locked)+len(s.Receipt) > 0 || anyWrites(s.Parts) }

// AtHome reports whether the step needs the shard of the slot Home.
func (s *KeyStep) AtHome() bool {
	return s.Do != KeyLock && !s.Do.Rolls() && (!s.Alone || len(s.Receipt) > 0)
}

// Within reports whether a shard with these slots can carry out the step.
func (s *KeyStep) Within(slots key.Slots) bool {
	for i := range s.Parts {
		if !slots.Has(s.Parts[i].Slot()) {
			return false
		}
	}
	return !s.AtHome() || slots.Has(s.Home)
}

// ReleaseLevel implements version.Gated.
func (s *KeyStep) ReleaseLevel() int32 {
	level := release.Transactions.Level()
	switch {
	case max(len(s.Parts), len(s.Locked)) > MaxPipelineKeys:
		level = release.Batches.Level()
	case s.Lazy:
		level = release.LazySteps.Level()
	case s.Metered:
		level = release.MeteredSteps.Level()
	}
	for i := range s.Parts {
		level = max(level, levelOfConditions(s.Parts[i].If), levelOfMutations(s.Parts[i].Do))
	}
	return level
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

// Visit implements Operation. A roll names no keys, since they were shown when they were locked.
func (s *KeyStep) Visit(v Visitor) {
	for i := 0; i < len(s.Parts) && !s.Do.Ends(); i++ {
		v.Key(AsHashKey, s.Parts[i].HashKey)
	}
}

// Space implements Write. The table's limit applies to each hash key.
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
//	15 │ action u8 │ alone u8 │ hasty u8 │ holds (1) and lazy (2) u8 │ pipeline (1) and metered (2) u8 │ hold u8 │ home u16 │ id u64 │ deadline u32 │
//	max value u32 │ max results u32 │ fingerprint u64 │ receipt, block │ verdict, block │ monitors, block │
//	count u32 │ parts │ a place u16 for each │ count u32 │ locked hash keys, blocks
func (s *KeyStep) AppendTo(dst []byte) []byte {
	be := binary.BigEndian
	dst = append(dst, byte(KindKeyStep), byte(s.Do))
	dst = appendFlags(appendFlags(appendBool(appendBool(dst, s.Alone), s.Hasty), s.Holds, s.Lazy), s.Pipeline, s.Metered)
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

// checkedSteps are for the steps that are only validated, as each is on every replica before it is applied.
var checkedSteps = sync.Pool{New: func() any { return new(KeyStep) }}

// readKeyStep reads a KeyStep behind its kind. See Decoder.read for keep.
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

// keyStepInto reuses the lists of s.
func (f *fields) keyStepInto(s *KeyStep) (valid bool) {
	*s = KeyStep{
		Do: KeyAction(f.Byte()), Alone: f.flag(), Hasty: f.flag(),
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

// AnyHashKey reports whether f is true for one of the hash keys on which a write to a table of model records depends.
// A write that concerns records by a rule or that comes from another cluster has none, and neither has a roll.
func AnyHashKey(w Write, f func(hashKey []byte) bool) bool {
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

// AnyChangedHashKey is AnyHashKey without the hash keys that a write only reads or tests. A part that names nothing but
// its hash key counts, since it takes the lock for changes that are yet to be planned.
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
