package kv

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// WriteID makes a write idempotent. A shard applies the first attempt that reaches its log, and returns the
// same outcome for all later attempts. The zero value means that the write has no ID. See
// docs/design/0060-write-ids.md.
type WriteID struct {
	// Sender is a random number that identifies the sender. Sequence numbers the sender's writes.
	Sender, Sequence uint64
	// SentMS is the cluster time of the first attempt. The ID is valid for LifeSec seconds from that time.
	SentMS  uint64
	LifeSec uint16
	// Retry is true if an earlier attempt may have been applied.
	Retry bool
	// Owner identifies the user. It is 0 if the leader does not authenticate users.
	Owner uint32
	// Fingerprint is non-zero for an ID created by NamedID. It distinguishes the request from other requests
	// with the same name.
	Fingerprint uint64
}

const (
	// MaxIDAheadMS is how far SentMS may be ahead of the shard's clock.
	MaxIDAheadMS = 2_000
	// MaxIDBehindMS is how far SentMS of a first attempt may be behind the shard's clock. An ID remains valid
	// for this long after the write's deadline.
	MaxIDBehindMS = 15_000

	maxIDLifeSec = KeepReceiptSec + MaxIDBehindMS/1000
)

// IDSource generates the write IDs of one sender. It is safe for concurrent use.
type IDSource struct {
	sender   uint64
	sequence atomic.Uint64
}

// NewIDSource returns an IDSource with a random identity, so that its IDs do not collide with those of other
// sources.
func NewIDSource() *IDSource {
	s := &IDSource{sender: rand.Uint64()}
	s.sequence.Store(uint64(rand.Uint32()) << 10) // avoids collisions if two senders draw the same Sender
	return s
}

// Next returns the ID for a new write. nowMS is the current cluster time, and timeout is how long the write
// may be retried.
func (s *IDSource) Next(nowMS uint64, timeout time.Duration) WriteID {
	life := min(max(timeout, 0)/time.Second+1+MaxIDBehindMS/1000, maxIDLifeSec)
	return WriteID{Sender: s.sender, Sequence: s.sequence.Add(1), SentMS: nowMS, LifeSec: uint16(life)}
}

// NamedID returns the write ID for a name chosen by the user. The outcome of the write is retained like the
// receipt of a transaction.
func NamedID(name string, fingerprint uint64) WriteID {
	digest := sha256.Sum256([]byte(name))
	return WriteID{Sender: binary.BigEndian.Uint64(digest[:]), Sequence: binary.BigEndian.Uint64(digest[8:]), Fingerprint: fingerprint | 1}
}

// IsZero reports whether the ID is unset.
func (id WriteID) IsZero() bool { return id.LifeSec == 0 && !id.Named() }

// Named reports whether the ID was created by NamedID.
func (id WriteID) Named() bool { return id.Fingerprint != 0 }

// UntilMS returns the time at which the ID expires. It does not apply to named IDs.
func (id WriteID) UntilMS() uint64 { return id.SentMS + 1000*uint64(id.LifeSec) }

// OwnedBy returns a copy of the ID that is bound to the given user.
//
// For an ID from NamedID, OwnedBy derives a new Sender field from the user name, because different users may
// choose the same name for their IDs. For any other ID, it only sets the Owner field. Owner is not part of the
// ID's storage key, so a server that does not authenticate users can still find the ID.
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
	idOwned = 0x80 // a flag combined with the values above
)

// AppendTo appends the encoding of a non-zero ID:
//
//	form u8 │ sender u64 │ sequence u64 │ sent u48 │ life u16 │ owner u32, if idOwned
//
// A named ID has its fingerprint (u64) instead of sent and life.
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

// CutWriteID decodes an ID from the start of b, and returns the remaining bytes. ok is false if b does not
// start with a valid ID.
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

// UntimelyError is returned for an attempt whose ID is too old or too far in the future according to the
// shard's clock. If no earlier attempt can have been applied, the sender corrects its clock and retries with
// a new ID. Otherwise the outcome of the write is unknown.
type UntimelyError struct{ NowMS uint64 }

// RetryMS returns the WriteID.SentMS to use for the next attempt. The result is one millisecond after e.NowMS,
// because the shard may just have set its clock back to e.NowMS.
func (e *UntimelyError) RetryMS() uint64 { return e.NowMS + 1 }

// ErrUntimely is wrapped by every UntimelyError.
var ErrUntimely = fmt.Errorf("%w: the id of the write is not valid at the shard's time", ErrOutdated)

func (*UntimelyError) Error() string { return ErrUntimely.Error() }

func (*UntimelyError) Unwrap() error { return ErrUntimely }

// ErrIDTaken is returned for a write whose ID was already used by another request or another user.
var ErrIDTaken = fmt.Errorf("%w: the id has been used for another request", ErrInvalid)

// ErrResultsLost is returned when a write with a NamedID is repeated, and the results of the first attempt
// were larger than MaxReceiptResults and were therefore not stored.
var ErrResultsLost = fmt.Errorf(
	"%w: the request with this id was applied, but its read results were too large to be stored", ErrTooLarge)

// EndSlotOf returns a pointer to the end of the slot range of a write that covers a whole shard. It returns
// nil for any other write.
func EndSlotOf(w Write) *uint32 {
	switch w := w.(type) {
	case *Wipe:
		return &w.Slots.To
	case *Drop:
		return &w.Slots.To
	}
	return nil
}
