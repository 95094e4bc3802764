package apply

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// Format is the version of everything a shard stores: key encoding, record
// header, bookkeeping. A binary refuses data of another format.
const Format = 1

// ErrFormat marks data that this binary cannot read.
var ErrFormat = errors.New("unknown data format")

// maxClockMS is the largest stamp the bookkeeping can hold (year 10889). Stamps
// beyond it are clamped, so that memory and disk agree.
const maxClockMS = 1<<48 - 1

// State is a shard's bookkeeping. It is written in the same batch as the
// data it speaks of.
type State struct {
	// AppliedIndex is the raft index of the last entry applied, 0 if none.
	AppliedIndex uint64
	// ClockMS is the shard's clock, the largest stamp applied, in Unix
	// milliseconds. Nothing that expired before it can be seen by a later entry,
	// which is what allows compactions to purge. It goes back only by a KindClockBack entry,
	// when nothing that had expired is left on any replica.
	ClockMS uint64
	// Slots are those whose records the shard holds. A split takes the upper ones away;
	// the first stays for ever.
	Slots key.Slots
	// SplitAttempt is the attempt of the last split applied, see command.Split; 0 in a
	// shard that has not been split.
	SplitAttempt int32
	// Base is added to the raft index of an entry to give its version: versions grow for
	// ever, also where a group begins anew, with the index 1. It also grows when an entry takes
	// more than one version, see nextVersion. A new table starts at firstBase.
	Base uint64
	// Cut is the version at which the shard was cut off another one, or formed anew.
	Cut uint64
	// History is the number of the group in which the versions began. Shards made by
	// splits share it; a group that was formed anew, and may lack what others had, does not.
	History uint64
	// ChangesFrom is the version from which on changes are kept for followers, 0 = none
	// are; and ChangesBytes what they take.
	ChangesFrom, ChangesBytes uint64
	// FeedSince is written like Drops; see ChangesSinceMS.
	FeedSince FeedSince
	// DeletesFrom is the time since which tombstones are kept because the table is duplicated, and
	// DuplicatedMS the time of the last sign of duplication. Both are in Unix milliseconds, and 0
	// while no tombstones are kept.
	DeletesFrom, DuplicatedMS uint64
	// Drops are records that are gone though they are stored. They are written when they
	// change, and not with the rest.
	Drops *kv.Drops
	// Swept are the former Drops that duplication may still need. They are written like Drops.
	Swept *kv.SweptRules
	// Indexes are written like Drops.
	Indexes *kv.Indexes
	// Loads are the bulk loads, written like Drops.
	Loads *Loads
	// KeysExpireMS is a time, in Unix milliseconds, by which all hash keys that were given an expiry
	// have expired; 0 if none ever was. Until then writes look for one to inherit. It is written like Drops.
	KeysExpireMS uint64
	// Deferred are the changes of large hash keys that have not reached the records yet. They have rows of
	// their own, which are written when they change.
	Deferred *deferred.Rules
	// Transacts says that a shard of model records has had a transaction across hash keys. It is written like Drops.
	Transacts bool
	// IDs are written like Drops.
	IDs IDMarks
	// Timers is how far expiries have been reported to the feed. It is written like Drops.
	Timers *Timers
}

// internalKey names a row of bookkeeping. These sort behind the keys of all records, so no scan of a
// client reaches them, and both halves of a split inherit them.
func internalKey(name string) []byte { return slices.Concat(engine.InternalPrefix, []byte(name)) }

var stateKey = internalKey("state")

// Load reads the bookkeeping. A new shard has nothing but the slots that it was made
// with: every replica begins so, also one that joins after a split. Errors wrap ErrFormat,
// engine.ErrCorruption or come from the engine.
func Load(r Reader, made key.Slots) (State, error) {
	stored, found, err := r.Get(stateKey, nil)
	switch {
	case err != nil:
		return State{}, fmt.Errorf("load shard state: %w", err)
	case !found:
		return State{Slots: made}, nil
	}
	h, value, err := record.Decode(stored)
	if len(value) > 0 && value[0] != Format {
		return State{}, fmt.Errorf(
			"load shard state: %w %d, but this build supports %d: start the node with the newer release", ErrFormat, value[0],
			Format)
	}
	if err != nil || len(value) != stateLen {
		return State{}, fmt.Errorf("load shard state %x: %w", stored, engine.ErrCorruption)
	}
	st := State{
		AppliedIndex: h.Index, ClockMS: h.WriteTimeMS,
		Slots:        key.Slots{From: binary.BigEndian.Uint32(value[1:]), To: binary.BigEndian.Uint32(value[5:])},
		SplitAttempt: int32(binary.BigEndian.Uint32(value[9:])),
	}
	for i, field := range st.wideFields() {
		*field = binary.BigEndian.Uint64(value[wideFieldsAt+8*i:])
	}
	if !st.Slots.Valid() {
		return State{}, fmt.Errorf("load shard state %x: %w", stored, engine.ErrCorruption)
	}
	if st.Drops, err = LoadDrops(r); err == nil {
		st.Indexes, err = loadRow(r, indexesKey, kv.DecodeIndexes)
	}
	if err == nil { // after the drops, so that a rule which a concurrent sweep retires is not missed
		st.Swept, err = loadRow(r, sweptKey, kv.DecodeSweptRules)
	}
	if err == nil {
		st.Loads, err = loadRow(r, loadsKey, decodeLoads)
	}
	if err == nil {
		st.KeysExpireMS, err = loadRow(r, keysExpireKey, decodeTime)
	}
	if err == nil {
		st.FeedSince, err = loadRow(r, feedSinceKey, decodeFeedSince)
	}
	if err == nil {
		st.IDs, err = loadRow(r, idMarksKey, decodeIDMarks)
	}
	if err == nil {
		st.Timers, err = loadRow(r, detailsKey, decodeTimers)
	}
	if err == nil {
		st.Deferred, err = deferred.Load(r.Get)
	}
	if err == nil {
		_, st.Transacts, err = r.Get(transactsKey, nil)
	}
	return st, err
}

// loadRow reads a part of the bookkeeping that has a row of its own; the zero value if there is none.
func loadRow[T any](r Reader, k []byte, decode func([]byte) (T, error)) (v T, err error) {
	stored, found, err := r.Get(k, nil)
	if err != nil || !found {
		return v, err
	}
	_, value, err := record.Decode(stored)
	if err == nil {
		v, err = decode(value)
	}
	if err != nil {
		err = fmt.Errorf("load %s: %w: %w", k[len(engine.InternalPrefix):], engine.ErrCorruption, err)
	}
	return v, err
}

const wideFieldsAt, stateLen = 13, 69

// wideFields lists the fields of 64 bits in their stored order.
func (s *State) wideFields() [7]*uint64 {
	return [...]*uint64{&s.Base, &s.History, &s.ChangesFrom, &s.ChangesBytes, &s.Cut, &s.DeletesFrom, &s.DuplicatedMS}
}

// AppendTo adds the bookkeeping to a batch. It is stored as a record whose
// header says it: index and write time are the last entry's, and the value is
//
//	0           1                   5                 9                      13
//	┌───────────┬───────────────────┬─────────────────┬──────────────────────┐
//	│ format u8 │ first slot u32 BE │ end slot u32 BE │ split attempt u32 BE │ …
//	└───────────┴───────────────────┴─────────────────┴──────────────────────┘
//	13            21               29                   37                    45
//	┬─────────────┬────────────────┬────────────────────┬─────────────────────┬────────────┐
//	│ base u64 BE │ history u64 BE │ changes: from u64  │ their bytes u64 BE  │ cut u64 BE │
//	┴─────────────┴────────────────┴────────────────────┴─────────────────────┴────────────┘
//	53                      61                       69
//	┬───────────────────────┬────────────────────────┐
//	│ deletes from u64 BE   │ duplicated at u64 BE   │
//	┴───────────────────────┴────────────────────────┘
func (s State) AppendTo(b *engine.Batch) {
	h := record.Header{Index: s.AppliedIndex, WriteTimeMS: s.ClockMS}
	value := [stateLen]byte{Format}
	binary.BigEndian.PutUint32(value[1:], s.Slots.From)
	binary.BigEndian.PutUint32(value[5:], s.Slots.To)
	binary.BigEndian.PutUint32(value[9:], uint32(s.SplitAttempt))
	for i, field := range s.wideFields() {
		binary.BigEndian.PutUint64(value[wideFieldsAt+8*i:], *field)
	}
	b.PutHeader(stateKey, h, value[:])
}

// Version is that of the last entry applied.
func (s State) Version() uint64 { return s.Base + s.AppliedIndex }

// ClockSec is ClockMS in seconds since 2016.
func (s State) ClockSec() uint32 { return record.SecondsAt(s.ClockMS) }

// PurgeSec returns the second for engine.SetClock: compactions may drop what expired before it. It
// is the shard's clock, or KeepDeletesMS behind it in a duplicated table. It does not fall below
// DeletesFrom, because some replicas may have dropped what expired before duplication began. A deferred
// rule that keeps records alive beyond their stored expiry holds it back, and so do expiries that the feed is yet to get.
func (s State) PurgeSec() uint32 {
	ms := s.ClockMS
	if s.DeletesFrom != 0 {
		ms = max(s.DeletesFrom, s.ClockMS-min(s.ClockMS, KeepDeletesMS))
	}
	if hold := s.Deferred.HoldMS(); hold != 0 {
		ms = min(ms, hold)
	}
	if s.Timers.Run() {
		return min(record.SecondsAt(ms), s.Timers.Sec)
	}
	return record.SecondsAt(ms)
}

// Remembers reports whether every replica still has a write, also if it has expired or is a delete; see
// record.Droppable. Only these may be sent in a copy, or they would win there and not here.
func (s State) Remembers(h record.Header) bool { return h.Expire == 0 || h.Expire >= s.PurgeSec() }

// Wipes returns the wipes as the deferred rules need them.
func (s *State) Wipes() deferred.Wipes {
	if s.Loads == nil {
		return deferred.Wipes{Drops: s.Drops}
	}
	return deferred.Wipes{Drops: s.Drops, Loads: s.Loads}
}
