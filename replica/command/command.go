// Package command is the codec of raft log entries: what a leader proposes and
// every replica of the shard applies.
//
//	0        1         2                    10                  14          15
//	┌────────┬─────────┬────────────────────┬───────────────────┬───────────┬──────
//	│ ver u8 │ kind u8 │ stamp u64 BE       │ default TTL u32 BE│ flags u8  │ body
//	└────────┴─────────┴────────────────────┴───────────────────┴───────────┴──────
//	 1                  leader's clock,      seconds, 0 = none   follow + 2 × level
//	                    unix milliseconds
//
// From release.Allowances on, the allowance stands between the flags and the body, as a u32 BE.
//
// The body of KindWrites is one or more writes of package kv:
//
//	┌───────────────┬─────────┐
//	│ length u32 BE │ write   │
//	└───────────────┴─────────┘
//
// If the top bit of the length is set, a kv.WriteID stands in front of the write, and counts towards the length.
// With the next bit, kv.CombinedRequests stand in front of both, behind their own length u32 BE.
//
// Everything apply may not ask its surroundings for travels in the entry: the
// time, and the table setting in force when the leader accepted the writes.
//
// Entries outlive binaries: they are replayed after an upgrade and sent to
// replicas that run an older one. A reader that does not know the version or a
// kind must stop instead of guessing, since skipping a write would let replicas
// of one shard drift apart. Hence every addition is a new version, written
// only once all replicas can read it.
package command

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
)

// Version is the version of entries.
const Version = 1

const (
	kindOffset  = 1
	stampOffset = kindOffset + 1
	ttlOffset   = stampOffset + 8
	followAt    = ttlOffset + 4
	headerLen   = followAt + 1
	sizeLen     = 4 // of the length in front of a write
	hasID       = 1 << 31
	hasRiders   = 1 << 30
)

var (
	// ErrVersion marks an entry of a newer binary. The replica must not apply
	// it, nor anything after it.
	ErrVersion = errors.New("unknown log entry version")
	// ErrCorrupt marks bytes that no Append function made.
	ErrCorrupt = errors.New("corrupt entry")
)

// Header is what entries of all kinds begin with.
type Header struct {
	Kind Kind
	// StampMS is the leader's clock in Unix milliseconds when it proposed.
	StampMS uint64
	// DefaultTTL is the table's default_ttl in seconds, 0 = none.
	DefaultTTL uint32
	// Follow says that the table's changes are written down for those who follow it.
	Follow bool
	// Details count only with Follow, and are left out below their release level.
	Details Details
	// Level is the release level that the leader knew, as release.Named gives it. Apply gives the entry the meaning of
	// that level. A new leader may not have heard of the new level yet, so the level can go back within a log.
	Level int32
	// Allowance is how many bytes of rows one request to an ordered table may change at once. The leader derives it from
	// its memory. 0 stands for MinAllowance. It is left out below its release level.
	Allowance uint32
}

// MinAllowance is the lowest allowance that a leader gives. One request may add as many bytes of keys.
const MinAllowance = 64 << 20

const allowanceLen = 4

// AppendHeader starts an entry in dst. The body must follow; that of KindWrites by
// AppendWrite.
func AppendHeader(dst []byte, h Header) []byte {
	if release.ChangeDetails.In(h.Level) {
		h.Kind |= Kind(h.Details)
	}
	dst = append(dst, Version, byte(h.Kind))
	dst = binary.BigEndian.AppendUint64(dst, h.StampMS)
	dst = binary.BigEndian.AppendUint32(dst, h.DefaultTTL)
	flags := byte(h.Level << 1)
	if h.Follow {
		flags |= 1
	}
	dst = append(dst, flags)
	if release.Allowances.In(h.Level) {
		dst = binary.BigEndian.AppendUint32(dst, h.Allowance)
	}
	return dst
}

// AppendWrite appends a write to an entry of KindWrites. Decode refuses one that is
// not valid. terms may be nil.
func AppendWrite(dst []byte, w kv.Write, terms *kv.Terms) []byte {
	var id kv.WriteID
	var riders kv.CombinedRequests
	if terms != nil {
		id, riders = terms.ID, terms.Combined
	}
	at, flag := len(dst), uint32(0)
	if dst = append(dst, 0, 0, 0, 0); len(riders) > 0 {
		dst, flag = append(binary.BigEndian.AppendUint32(dst, uint32(len(riders))), riders...), hasRiders
	}
	if !id.IsZero() {
		dst, flag = id.AppendTo(dst), flag|hasID
	}
	dst = w.AppendTo(dst)
	binary.BigEndian.PutUint32(dst[at:], uint32(len(dst)-at-sizeLen)|flag)
	return dst
}

// Entry is a decoded, fully checked entry. It aliases the bytes given to
// Decode and is valid as long as they are unchanged.
type Entry struct {
	Header
	Body []byte
}

// Writes starts a pass over the writes of an entry, of which those of another kind
// have none.
func (e Entry) Writes() Cursor {
	if e.Kind != KindWrites {
		return Cursor{}
	}
	return Cursor{rest: e.Body}
}

// Cursor walks the writes of an Entry without allocating:
//
//	for c := e.Writes(); c.Next(); {
//		use(c.Write)
//	}
type Cursor struct {
	Write  []byte // encoded
	ID     kv.WriteID
	Riders kv.CombinedRequests
	rest   []byte
}

// Next moves to the next write and reports whether there was a whole one.
func (c *Cursor) Next() bool {
	write, rest, flags, ok := cut(c.rest)
	c.ID, c.Riders = kv.WriteID{}, nil
	if ok && flags&hasRiders != 0 {
		c.Riders, write, _, ok = cut(write)
		ok = ok && c.Riders.Valid()
	}
	if ok && flags&hasID != 0 {
		c.ID, write, ok = kv.CutWriteID(write)
	}
	if ok {
		c.Write, c.rest = write, rest
	}
	return ok
}

// cut takes a length with its flags, and as many bytes, off b. It is false if they are not all there.
func cut(b []byte) (taken, rest []byte, flags uint32, ok bool) {
	if len(b) < sizeLen {
		return nil, b, 0, false
	}
	n := binary.BigEndian.Uint32(b)
	flags = n & (hasID | hasRiders)
	end := sizeLen + int(n-flags)
	if end > len(b) {
		return nil, b, 0, false
	}
	return b[sizeLen:end:end], b[end:], flags, true
}

// Decode checks all of b and returns it as an Entry that aliases b. Errors wrap
// ErrVersion or ErrCorrupt.
func Decode(b []byte) (Entry, error) {
	e, err := decodeHeader(b)
	if err != nil {
		return e, err
	}
	return e, e.check()
}

// StampOf returns the Header.StampMS of an encoded entry, or 0 if its header is invalid.
func StampOf(b []byte) uint64 {
	e, err := decodeHeader(b)
	if err != nil {
		return 0
	}
	return e.StampMS
}

// decodeHeader is Decode without the check of the body.
func decodeHeader(b []byte) (Entry, error) {
	if len(b) == 0 {
		return Entry{}, fmt.Errorf("%w: empty", ErrCorrupt)
	}
	if b[0] != Version {
		return Entry{},
			fmt.Errorf("%w: %d, but this build supports %d: start the node with the newer release", ErrVersion, b[0], Version)
	}
	if len(b) < headerLen {
		return Entry{}, fmt.Errorf("%w: header of %d bytes", ErrCorrupt, len(b))
	}
	e := Entry{
		Header: Header{
			Kind:       Kind(b[kindOffset]),
			StampMS:    binary.BigEndian.Uint64(b[stampOffset:]),
			DefaultTTL: binary.BigEndian.Uint32(b[ttlOffset:]),
			Follow:     b[followAt]&1 != 0,
			Level:      int32(b[followAt] >> 1),
		},
		Body: b[headerLen:],
	}
	switch {
	case e.Level > release.Latest:
		return Entry{}, fmt.Errorf(
			"%w: release level %d, but this build supports up to %d: start the node with the newer release", ErrVersion,
			e.Level, release.Latest)
	case e.Level != release.Named(e.Level):
		return Entry{}, fmt.Errorf("%w: release level %d is not valid in an entry", ErrCorrupt, e.Level)
	}
	if release.ChangeDetails.In(e.Level) {
		e.Kind, e.Details = e.Kind&^Kind(allDetails), Details(e.Kind)&allDetails
	}
	if release.Allowances.In(e.Level) {
		if len(e.Body) < allowanceLen {
			return Entry{}, fmt.Errorf("%w: header of %d bytes", ErrCorrupt, len(b))
		}
		e.Allowance, e.Body = binary.BigEndian.Uint32(e.Body), e.Body[allowanceLen:]
	}
	return e, nil
}

// check validates the whole body before any of it is applied, since apply cannot take back the
// first writes of an entry when it finds a later one damaged.
func (e Entry) check() (err error) {
	switch e.Kind {
	case KindWrites:
		err = e.checkWrites()
	case KindSplit:
		_, err = DecodeSplit(e.Body)
	case KindSweep:
		_, err = DecodeSweep(e.Body)
	case KindForget:
		_, err = DecodeForget(e.Body)
	case KindForgetRules:
		_, err = DecodeForgetRules(e.Body)
	case KindSent:
		_, err = DecodeSent(e.Body)
	case KindLoad:
		_, err = DecodeLoad(e.Body)
	case KindRestamp:
		_, err = DecodeRestamp(e.Body)
	case KindRewrite:
		_, err = DecodeRewrite(e.Body)
	case KindGroup:
		_, err = DecodeGroup(e.Body)
	case KindExpire:
		_, err = DecodeExpire(e.Body)
	case KindCompare:
		_, err = DecodePiece(e.Body)
	case KindNoop, KindClockBack:
		if len(e.Body) > 0 {
			err = fmt.Errorf("%w: %v with %d bytes", ErrCorrupt, e.Kind, len(e.Body))
		}
	default:
		err = fmt.Errorf("%w: %v", ErrCorrupt, e.Kind)
	}
	return err
}

func (e Entry) checkWrites() error {
	c := e.Writes()
	n := 0
	for ; c.Next(); n++ {
		if err := kv.Check(c.Write); err != nil {
			return fmt.Errorf("%w: write %d: %w", ErrCorrupt, n, err)
		}
	}
	if n == 0 || len(c.rest) > 0 {
		return fmt.Errorf("%w: %d bytes after write %d", ErrCorrupt, len(c.rest), n)
	}
	return nil
}
