package kv

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// WriteID makes a write count once. A shard applies the first attempt that reaches its log, and gives that outcome to
// all others. The zero value is no id. See docs/design/0060-write-ids.md.
type WriteID struct {
	// Sender is random, and Sequence counts its writes.
	Sender, Sequence uint64
	// SentMS is the cluster's time at the first attempt, and LifeSec for how long the id is valid from then on.
	SentMS  uint64
	LifeSec uint16
	// Retry says that an earlier attempt may have been applied.
	Retry bool
	// Owner stands for the user, or is 0 if the leader checks no logins.
	Owner uint32
	// Fingerprint, unless 0, marks an id of NamedID, and tells its request from others under the same name.
	Fingerprint uint64
}

const (
	// MaxIDLife bounds how long a write is retried under its id.
	MaxIDLife = KeepReceiptSec * time.Second
	// MaxIDAheadMS is how far SentMS may be ahead of the shard's clock.
	MaxIDAheadMS = 2_000
	// MaxIDBehindMS is how far the first attempt may be behind that clock. An id outlives its deadline by as much.
	MaxIDBehindMS = 15_000

	maxIDLifeSec = KeepReceiptSec + MaxIDBehindMS/1000
)

// IDSource makes the ids of one sender. It is safe for concurrent use.
type IDSource struct {
	sender   uint64
	sequence atomic.Uint64
}

// NewIDSource returns a source whose ids differ from all others.
func NewIDSource() *IDSource {
	s := &IDSource{sender: rand.Uint64()}
	s.sequence.Store(uint64(rand.Uint32()) << 10) // which tells apart senders that have drawn the same number
	return s
}

// Next returns the id of a write that is sent at the cluster's time nowMS, and retried for as long as patience.
func (s *IDSource) Next(nowMS uint64, patience time.Duration) WriteID {
	life := min(max(patience, 0)/time.Second+1+MaxIDBehindMS/1000, maxIDLifeSec)
	return WriteID{Sender: s.sender, Sequence: s.sequence.Add(1), SentMS: nowMS, LifeSec: uint16(life)}
}

// NamedID returns the id for a name that a user has chosen. Its outcome is kept like the receipt of a transaction.
func NamedID(name string, fingerprint uint64) WriteID {
	digest := sha256.Sum256([]byte(name))
	return WriteID{Sender: binary.BigEndian.Uint64(digest[:]), Sequence: binary.BigEndian.Uint64(digest[8:]), Fingerprint: fingerprint | 1}
}

// IsZero reports whether there is no id.
func (id WriteID) IsZero() bool { return id.LifeSec == 0 && !id.Named() }

// Named reports whether the id is one of NamedID.
func (id WriteID) Named() bool { return id.Fingerprint != 0 }

// UntilMS returns the time from which on an id that is not named is too old.
func (id WriteID) UntilMS() uint64 { return id.SentMS + 1000*uint64(id.LifeSec) }

// OwnedBy returns the id as the write of a user has it. Users may choose the same name, so those ids are kept apart.
// Other ids keep their place, where a server that checks no logins finds them too.
func (id WriteID) OwnedBy(user string) WriteID {
	var buf [64]byte
	digest := sha256.Sum256(append(binary.BigEndian.AppendUint64(buf[:0], id.Sender), user...))
	if id.Named() {
		id.Sender = binary.BigEndian.Uint64(digest[:])
	} else {
		id.Owner = binary.BigEndian.Uint32(digest[:]) | 1
	}
	return id
}

// The first byte of an encoded WriteID.
const (
	idFirst = 1
	idRetry = 2
	idNamed = 3
	idOwned = 0x80 // is added to those
)

// AppendTo appends an id that is not zero:
//
//	form u8 │ sender u64 │ sequence u64 │ sent u48 │ life u16 │ owner u32, if idOwned
//
// A named id has its fingerprint u64 in place of sent and life.
func (id WriteID) AppendTo(dst []byte) []byte {
	form, last := byte(idFirst), id.SentMS<<16|uint64(id.LifeSec)
	switch {
	case id.Named():
		form, last = idNamed, id.Fingerprint
	case id.Retry:
		form = idRetry
	}
	if id.Owner != 0 {
		form |= idOwned
	}
	dst = binary.BigEndian.AppendUint64(append(dst, form), id.Sender)
	dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, id.Sequence), last)
	if id.Owner != 0 {
		dst = binary.BigEndian.AppendUint32(dst, id.Owner)
	}
	return dst
}

// CutWriteID takes an id off b. ok is false if b does not begin with one.
func CutWriteID(b []byte) (id WriteID, rest []byte, ok bool) {
	f := fieldsOf(b)
	first := f.Byte()
	form := first &^ idOwned
	id = WriteID{Sender: f.u64(), Sequence: f.u64(), Retry: form == idRetry}
	if last := f.u64(); form == idNamed {
		id.Fingerprint = last
	} else {
		id.SentMS, id.LifeSec = last>>16, uint16(last)
	}
	if first != form {
		id.Owner = f.u32()
	}
	return id, f.Unread(), f.OK() && form >= idFirst && form <= idNamed && !id.IsZero() && id.LifeSec <= maxIDLifeSec
}

// UntimelyError refuses an attempt whose id is too old or too new by the shard's clock. If no earlier attempt can have
// been applied, the sender corrects its clock and takes a new id. Otherwise the outcome is unknown.
type UntimelyError struct{ NowMS uint64 }

// RetryMS returns a SentMS for the next attempt. It is after NowMS, to which the clock may just have been set back.
func (e *UntimelyError) RetryMS() uint64 { return e.NowMS + 1 }

// ErrUntimely is wrapped by every UntimelyError.
var ErrUntimely = fmt.Errorf("%w: the id of the write is not valid at the shard's time", ErrOutdated)

func (*UntimelyError) Error() string { return ErrUntimely.Error() }

func (*UntimelyError) Unwrap() error { return ErrUntimely }

// ErrIDTaken refuses a write whose id belongs to another request or user.
var ErrIDTaken = fmt.Errorf("%w: the id has been used for another request", ErrInvalid)

// ErrResultsLost answers the repetition of a write with a NamedID that has read more than MaxReceiptResults.
var ErrResultsLost = fmt.Errorf("%w: the request with this id was done, but what it has read was too large to be kept", ErrTooLarge)

// EndSlotOf returns where a write that covers a whole shard keeps the end of its slots, and nil for any other write.
func EndSlotOf(w Write) *uint32 {
	switch w := w.(type) {
	case *Wipe:
		return &w.Slots.To
	case *Drop:
		return &w.Slots.To
	}
	return nil
}
