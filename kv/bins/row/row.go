// Package row is what is stored for a record of named values, and what one request does
// to it: whether the record is as the request wants it, its generation, expiry, set and
// key. The values themselves are the matter of package bins.
//
// Like that package it is pure, since replicas run it when they apply the log.
package row

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

// Row is the stored value of a record:
//
//	┌───────────┬───────────────────┬────────────────┬─────────────────────────────┬──────────────────┐
//	│ format u8 │ generation u16 BE │ set, n u8 +    │ user key, n uvarint +       │ bins, to the end │
//	└───────────┴───────────────────┴────────────────┴─────────────────────────────┴──────────────────┘
//
// Expiry and the time of the last write are in the header that all records have.
//
// ExtraSecond is encoded as a redundant last byte of 0 in the uvarint. Earlier releases skip that byte, whereas they
// would reject another format, and their clients and duplications receive rows as they are stored.
type Row struct {
	Generation uint16 // counts the writes from 1 on; after 65535 comes 1
	Set        []byte // the group that the record belongs to; none = empty
	UserKey    []byte // what the client calls it, if it has said so; the first byte is the type
	Bins       []byte // see bins.Apply
	// ExtraSecond is set if the expiry in the header is one second after the one that clients see, so that the record
	// lives through its last second. See release.LastSecond.
	ExtraSecond bool
}

// Expiry converts the expiry in the record's header to the one that clients see. In both, 0 means never.
func (r *Row) Expiry(stored uint32) uint32 {
	if r.ExtraSecond && stored > 1 {
		return stored - 1
	}
	return stored
}

const format = 1

// ErrMalformed marks stored bytes that are no Row.
var ErrMalformed = errors.New("malformed record of named values")

// Decode reads a row, which aliases b.
func Decode(b []byte) (r Row, err error) {
	set, ok := setOf(b)
	if !ok {
		return r, ErrMalformed
	}
	r.Generation, r.Set, b = binary.BigEndian.Uint16(b[1:]), set, b[setAt+len(set):]
	size, width := binary.Uvarint(b)
	if width <= 0 || size > uint64(len(b)-width) {
		return r, ErrMalformed
	}
	end := width + int(size)
	r.ExtraSecond = width > 1 && b[width-1] == 0
	r.UserKey, r.Bins = b[width:end:end], b[end:]
	return r, nil
}

// setAt is where the set begins.
const setAt = 4

func setOf(b []byte) ([]byte, bool) {
	if len(b) < setAt || b[0] != format || len(b)-setAt < int(b[setAt-1]) {
		return nil, false
	}
	end := setAt + int(b[setAt-1])
	return b[setAt:end:end], true
}

// AppendTo appends the stored form. The set is at most 255 bytes long.
func (r *Row) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint16(append(dst, format), r.Generation)
	dst = append(append(dst, byte(len(r.Set))), r.Set...)
	dst = binary.AppendUvarint(dst, uint64(len(r.UserKey)))
	if r.ExtraSecond {
		dst[len(dst)-1] |= 0x80 // another byte follows
		dst = append(dst, 0)
	}
	return append(append(dst, r.UserKey...), r.Bins...)
}

// NextGeneration returns the generation after the record's next write or durable delete.
func (r *Row) NextGeneration() uint16 { return next(r.Generation) }

// next returns the following generation. It skips 0, which stands for a record that does not exist.
func next(generation uint16) uint16 {
	if generation++; generation == 0 {
		return 1
	}
	return generation
}

// Request is what a read asks for.
type Request struct {
	Key     []byte // as stored
	Set     []byte
	UserKey []byte       // empty: not said
	Filter  *bins.Filter // nil: none
	Ops     []bins.Op    // that read
	NowMS   uint64       // Unix time in milliseconds
}

// ErrUndecided is wrapped around the error of bins.Filter.Decide.
var ErrUndecided = errors.New("failed to evaluate the filter")

// ErrOpUndecided is wrapped around the error of bins.Read.
var ErrOpUndecided = errors.New("failed to evaluate an operation")

// Read answers a request for an existing record; the caller has checked expiry and drops. The
// results alias the record. A refusal is reported in out.Code. The error is ErrMalformed if the row is
// damaged. It may also be ErrUndecided, in which case out.Code is FilteredOut,
// or ErrOpUndecided, in which case out.Code is that of the operation.
func Read(rec *kv.Record, q *Request) (out kv.Operated, err error) {
	r, err := Decode(rec.Value)
	if err != nil {
		return out, err
	}
	out.Generation, out.Expire = r.Generation, r.Expiry(rec.Expire)
	env := func() bins.Env { return r.env(q.Key, rec, q.NowMS, release.Minimum) }
	var undecided error
	out.Code = r.suits(q.Set, q.UserKey, func() bool {
		match := true
		if q.Filter != nil {
			match, undecided = q.Filter.Decide(r.Bins, env())
		}
		return match
	})
	if undecided != nil {
		return out, fmt.Errorf("%w: %w", ErrUndecided, undecided)
	}
	if out.Code == bins.OK && len(q.Ops) > 0 {
		var status bins.Status
		out.Results, status, undecided = bins.Read(r.Bins, q.Ops, env())
		out.Code, out.Subcode = status.Code, status.Subcode
		if undecided != nil {
			return out, fmt.Errorf("%w: %w", ErrOpUndecided, undecided)
		}
	}
	return out, nil
}

// env is what expressions may know of a record. The zero Row and Record are those of none.
func (r *Row) env(stored []byte, rec *kv.Record, nowMS uint64, level int32) bins.Env {
	env := bins.Env{NowMS: nowMS, UpdatedMS: rec.WriteTimeMS, Set: string(r.Set), Digest: stored[key.SlotLen:], Key: r.UserKey}
	env.MaxBytes = max(len(r.Bins), bins.MaxBytes) // what has been written can be read, whatever the table allows now
	env.Level12 = !release.Aerospike82.In(level)
	env.Level13 = !release.OriginalResults.In(level)
	if rec.Expire > 0 {
		env.ExpiresMS = (uint64(r.Expiry(rec.Expire)) + key.EpochUnix) * 1000
	}
	return env
}

// suits checks a request against an existing record: its set, then the filter, then the user key if
// both sides have one. The first failure determines the result code.
func (r *Row) suits(set, userKey []byte, filter func() bool) uint8 {
	switch {
	case !bytes.Equal(set, r.Set):
		return bins.Parameter
	case !filter():
		return FilteredOut
	case len(userKey) > 0 && len(r.UserKey) > 0 && !bytes.Equal(userKey, r.UserKey):
		return KeyMismatch
	}
	return bins.OK
}

// Dropped reports whether a stored record of any model is hidden by a wipe or a dropped set. Only
// the set name is read from value, so its first 260 bytes are enough.
func Dropped(d *kv.Drops, stored, value []byte, version, writtenMS uint64) bool {
	return d != nil && (d.Wiped(stored, version, writtenMS) || setDropped(d, stored, value, version, writtenMS))
}

func setDropped(d *kv.Drops, stored, value []byte, version, writtenMS uint64) bool {
	set, ok := setOf(value)
	return ok && d.HidesRecord(stored, set, version, writtenMS)
}
