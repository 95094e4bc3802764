// Package txn is what shards store for transactions over several records: locks, monitors, and the
// versions by which reads are verified. Tables of the models bins and records share them; see
// docs/design/0049-transactions-on-records.md.
//
// It is pure, since replicas run it when they apply the log. Times are seconds since key.EpochUnix.
package txn

import (
	"encoding/binary"
	"errors"
)

// Result codes of the protocol.
const (
	Blocked         uint8 = 120 // another transaction has the lock
	VersionMismatch uint8 = 121 // the record has changed since it was read
	Expired         uint8 = 122 // the deadline has passed, or there is no monitor
	TooManyWrites   uint8 = 123
	Committed       uint8 = 124 // already
	Aborted         uint8 = 125 // already
	AlreadyLocked   uint8 = 126 // by this transaction
	MonitorExists   uint8 = 127
)

const (
	// MaxWrites is how many records a transaction may write, as the protocol has it.
	MaxWrites = 4096
	// DefaultTimeoutSec and MaxTimeoutSec say how long a dead client can keep others from writing.
	DefaultTimeoutSec = 10
	MaxTimeoutSec     = 120
)

// ErrMalformed marks stored bytes that are no lock or monitor.
var ErrMalformed = errors.New("malformed row of a transaction")

// Overdue reports whether servers are to finish a transaction. A deadline that no timeout explains
// was made by a clock that has been set back since.
func Overdue(deadline, now uint32) bool { return now > deadline || deadline-now > 2*MaxTimeoutSec }

// Versions have 56 bits in the protocol, and are only compared for equality. None is 0.
const (
	present = 1 << 55
	absent  = 1 << 54
	// Unverifiable is the version of no record.
	Unverifiable = 1
)

// Present is the version of a record that was written at a version of its shard.
func Present(written uint64) uint64 { return present | written%absent }

// Absent is the version of a record that does not exist. deleted is the version of the shard at
// which a transaction last deleted a record of the same slot.
//
// Without it, a record that was created and deleted again between a read and its verification would
// look unchanged. One number per slot avoids a tombstone per record, at the price of needless
// conflicts with deletes of other records in the slot.
func Absent(deleted uint64) uint64 { return absent | deleted%absent }

// MayLock reports whether a record that was seen at a version, 0 = not at all, is still as it was.
// What happened to an absent record meanwhile does not matter, since the lock keeps it from now on.
func MayLock(seen, current uint64) bool {
	return seen == 0 || seen == current || seen&current&absent != 0
}

// Lock keeps others from writing a record, and holds what a commit makes of it.
//
//	┌───────────┬─────────────────┬───────────┬───────────────┬─────────────────┐
//	│ format u8 │ deadline u32 BE │ id u64 BE │ expire u32 BE │ row, to the end │
//	└───────────┴─────────────────┴───────────┴───────────────┴─────────────────┘
type Lock struct {
	Deadline uint32
	ID       uint64
	Expire   uint32 // of the provisional version; 0 = never
	Row      []byte // the provisional version; empty = the record is deleted
	// Key is set for the lock on a hash key; see keylock.go.
	Key *KeyLock
}

const (
	format = 1
	// LockHeadLen is the length of a stored lock without its row.
	LockHeadLen = 1 + 4 + 8 + 4
)

// AppendTo appends the stored form.
func (l *Lock) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, formatOf(l.Key != nil)), l.Deadline)
	dst = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(dst, l.ID), l.Expire)
	if l.Key != nil {
		dst = l.Key.appendTo(dst)
	}
	return append(dst, l.Row...)
}

func formatOf(hashKeys bool) byte {
	if hashKeys {
		return keyFormat
	}
	return format
}

// DecodeLock reads a lock, which aliases b.
func DecodeLock(b []byte) (Lock, error) {
	if len(b) < LockHeadLen || b[0] != format && b[0] != keyFormat {
		return Lock{}, ErrMalformed
	}
	be := binary.BigEndian
	l := Lock{Deadline: be.Uint32(b[1:]), ID: be.Uint64(b[5:]), Expire: be.Uint32(b[13:]), Row: b[LockHeadLen:]}
	if b[0] == keyFormat {
		var ok bool
		if l.Key, l.Row, ok = cutKeyLock(l.Row); !ok {
			return Lock{}, ErrMalformed
		}
	}
	return l, nil
}

// Live reports whether the provisional version is a record that exists at a time.
func (l *Lock) Live(now uint32) bool { return len(l.Row) > 0 && (l.Expire == 0 || l.Expire > now) }
