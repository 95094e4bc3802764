// Package record encodes the header in front of every stored user value.
//
//	0        1                5                        13                  19
//	┌────────┬────────────────┬────────────────────────┬───────────────────┬───────────
//	│ fmt u8 │ expire u32 BE  │ index u64 BE           │ write time u48 BE │ user value
//	└────────┴────────────────┴────────────────────────┴───────────────────┴───────────
//
// Where the highest bit of fmt is set, the record was written in another cluster, and its
// Origin stands between header and value:
//
//	┬──────────────┬────────────────┬
//	│ table u64 BE │ version u64 BE │
//	┴──────────────┴────────────────┴
//
// Where the bit 0x40 is set, the Exact expiry follows, behind the Origin if there is one:
//
//	┬────────────┬────────────┬
//	│ own u64 BE │ key u64 BE │
//	┴────────────┴────────────┴
//
// The compaction filter in replica/engine/rocks/native/src/filter.cc reads fmt and expire
// at these offsets: change both or neither, and only under a new Format.
package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/arionkv/arion/kv/object"
)

const (
	// HeaderLen is the length in bytes of the header of Format.
	HeaderLen = 19
	// Format is the only header format written so far.
	Format = 1
	// foreign is added to Format where there is an Origin.
	foreign   = 0x80
	originLen = 16
	// exact is added where there is an Exact expiry. It is written from release level 2 on.
	exact    = 0x40
	exactLen = 16
	// MaxHeaderLen is the length of a header with all its optional parts.
	MaxHeaderLen = HeaderLen + originLen + exactLen
	// EpochUnix is second 0 of expiry times, 2016-01-01 00:00:00 UTC. Pegasus
	// clients compute TTLs against the same epoch.
	EpochUnix = 1451606400

	expireOffset = 1
	indexOffset  = 5
	timeOffset   = 13
	maxWriteTime = 1<<48 - 1
)

// ErrMalformed marks stored bytes that are no record of a known format.
var ErrMalformed = errors.New("malformed record")

// Header is what Arion stores beside a user value.
type Header struct {
	// Expire is in seconds since EpochUnix; 0 means never.
	Expire uint32
	// Index is the record's version: the raft index of the write plus the shard's base (see
	// apply.State.Base).
	Index uint64
	// WriteTimeMS is the leader's clock at the write, in Unix milliseconds. Only
	// 48 bits are stored (until the year 10889); larger values are clamped.
	WriteTimeMS uint64
	// Origin is that of a record written in another cluster, by whose clock WriteTimeMS
	// is then. The zero Origin is the shard itself.
	Origin Origin
	// Exact is zero unless there is more to say of the expiry than Expire does; see SetExpiry.
	Exact object.Expiry
}

// Origin says where a duplicated record was first written. The table is never 0, so the zero Origin
// can stand for a local write, which stores none.
type Origin struct {
	Table   uint64 // the random number of a table, which no other has in any cluster
	Version uint64 // there
}

// Len is the length of the header in bytes.
func (h Header) Len() int {
	n := HeaderLen
	if h.Origin != (Origin{}) {
		n += originLen
	}
	if h.Exact != (object.Expiry{}) {
		n += exactLen
	}
	return n
}

// Append appends the header and value to dst and returns the extended slice.
func Append(dst []byte, h Header, value []byte) []byte {
	return append(AppendHeader(dst, h), value...)
}

// AppendHeader appends the header alone.
func AppendHeader(dst []byte, h Header) []byte {
	format := byte(Format)
	if h.Origin != (Origin{}) {
		format |= foreign
	}
	if h.Exact != (object.Expiry{}) {
		format |= exact
	}
	dst = append(dst, format)
	dst = binary.BigEndian.AppendUint32(dst, h.Expire)
	dst = binary.BigEndian.AppendUint64(dst, h.Index)
	t := min(h.WriteTimeMS, maxWriteTime)
	dst = binary.BigEndian.AppendUint16(dst, uint16(t>>32))
	dst = binary.BigEndian.AppendUint32(dst, uint32(t))
	if format&foreign != 0 {
		dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, h.Origin.Table), h.Origin.Version)
	}
	if format&exact != 0 {
		dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, h.Exact.OwnMS), h.Exact.KeyMS)
	}
	return dst
}

// Decode splits stored bytes into header and user value; value aliases b. If b
// holds exactly the first HeaderLen bytes of a record (a page fetched with
// ValuePrefix), value is empty, and so are Origin and Exact. The error is ErrMalformed.
func Decode(b []byte) (h Header, value []byte, err error) {
	if len(b) < HeaderLen {
		return Header{}, nil, fmt.Errorf("%w: %d bytes, header has %d", ErrMalformed, len(b), HeaderLen)
	}
	if b[0]&^(foreign|exact) != Format {
		return Header{}, nil, fmt.Errorf("%w: format %d", ErrMalformed, b[0])
	}
	h.Expire, h.Index, h.WriteTimeMS = ExpireOf(b), IndexOf(b), WriteTimeOf(b)
	value = b[HeaderLen:]
	if b[0] == Format || len(value) == 0 {
		return h, value, nil
	}
	if b[0]&foreign != 0 {
		if len(value) < originLen {
			return Header{}, nil, fmt.Errorf("%w: %d bytes, with an origin", ErrMalformed, len(b))
		}
		h.Origin = Origin{Table: binary.BigEndian.Uint64(value), Version: binary.BigEndian.Uint64(value[8:])}
		value = value[originLen:]
	}
	if b[0]&exact != 0 {
		if len(value) < exactLen {
			return Header{}, nil, fmt.Errorf("%w: %d bytes, with an exact expiry", ErrMalformed, len(b))
		}
		h.Exact = object.Expiry{OwnMS: binary.BigEndian.Uint64(value), KeyMS: binary.BigEndian.Uint64(value[8:])}
		value = value[exactLen:]
	}
	return h, value, nil
}

// Plain reports whether stored is a record whose value begins at HeaderLen. Loops over many records
// read the fields of these one by one, which takes a fraction of the time of Decode.
func Plain(stored []byte) bool { return len(stored) >= HeaderLen && stored[0] == Format }

// ExpireOf is Header.Expire of stored bytes, at least HeaderLen of them.
func ExpireOf(stored []byte) uint32 { return binary.BigEndian.Uint32(stored[expireOffset:]) }

// WriteTimeOf is Header.WriteTimeMS of stored bytes, at least HeaderLen of them.
func WriteTimeOf(stored []byte) uint64 {
	return uint64(binary.BigEndian.Uint16(stored[timeOffset:]))<<32 | uint64(binary.BigEndian.Uint32(stored[timeOffset+2:]))
}

// IndexOf is Header.Index of stored bytes, at least HeaderLen of them.
func IndexOf(stored []byte) uint64 { return binary.BigEndian.Uint64(stored[indexOffset:]) }

// SetWriteTime changes Header.WriteTimeMS of stored bytes, at least HeaderLen of them, in place. It
// is for the records of a bulk load, whose files are written before the time of its entry is known.
// Unlike AppendHeader it does not clamp ms.
func SetWriteTime(stored []byte, ms uint64) {
	binary.BigEndian.PutUint16(stored[timeOffset:], uint16(ms>>32))
	binary.BigEndian.PutUint32(stored[timeOffset+2:], uint32(ms))
}

// ExpiredAt reports whether a reader at nowSec (seconds since EpochUnix) must
// treat the record as absent. The second of expiry itself counts as expired.
func (h Header) ExpiredAt(nowSec uint32) bool {
	return h.Expire > 0 && h.Expire <= nowSec
}

// Droppable reports whether a compaction may discard stored bytes under the
// shard clock. It is one second stricter than ExpiredAt: every later log
// entry carries a stamp of at least clock, so it sees a record that expired
// before clock as absent whether or not it was dropped. Bytes of an unknown
// format are kept. It is the Go twin of the filter in C++.
func Droppable(stored []byte, clock uint32) bool {
	if len(stored) < HeaderLen || stored[0]&^(foreign|exact) != Format {
		return false
	}
	expire := binary.BigEndian.Uint32(stored[expireOffset:])
	return expire > 0 && expire < clock
}

// SecondsAt converts Unix milliseconds to seconds since EpochUnix, clamped to
// what the header can hold.
func SecondsAt(unixMS uint64) uint32 {
	sec := unixMS / 1000
	if sec <= EpochUnix {
		return 0
	}
	return uint32(min(sec-EpochUnix, math.MaxUint32))
}
