package client

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/arionkv/arion/kv/key"
)

// A page token is, in unpadded URL-safe base64: its kind (1 byte), the table's number (8), the place, and a CRC-32 of
// these and of the scan (4). The checksum only finds mistakes. What makes a forged token harmless is that the scan comes
// from the program, and that the place must lie within it.

// The kinds of page token, by what stands for the place.
const (
	tokenAtSlot   = 1 + iota // the slot, in 4 bytes; for the scan of a hash key, its beginning
	tokenAfterKey            // the encoded key; for the scan of a hash key, the sort key alone
	tokenAtEnd               // nothing

	tokenHeadLen = 1 + 8
)

// PageToken returns the scanner's place as a short text for ContinueAt. Unlike a Cursor it may be handed to a browser:
// whatever comes back, the scan delivers only records that the program has asked for. The token is not encrypted, and
// holds the key of the last record examined.
func (s *Scanner) PageToken() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := binary.BigEndian.AppendUint64([]byte{tokenAfterKey}, uint64(s.t.pin.number.Load()))
	switch after := s.delivered.After; {
	case s.ended:
		b[0] = tokenAtEnd
	case len(after) == 0:
		b[0] = tokenAtSlot
		b = binary.BigEndian.AppendUint32(b, s.delivered.Slot)
	case s.ordered:
		b = append(b, bytes.TrimPrefix(after, key.Append(nil, s.hashKey, nil))...)
	default:
		b = append(b, after...)
	}
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, s.tokenSum(b)))
}

// ContinueAt returns a new scanner for the same records as s, which goes on at a PageToken. The empty token stands for
// the beginning. The error is ErrInvalidArgument if the token is damaged or comes from another scan.
func (s *Scanner) ContinueAt(token string) (*Scanner, error) {
	d := cursorData{Ordered: s.ordered, HashKey: s.hashKey, Bounds: s.bounds, Options: s.o, Slots: s.slots, Place: place{Slot: s.slots.From}}
	if token == "" {
		return s.siblingAt(&d), nil
	}
	b, err := base64.RawURLEncoding.DecodeString(token)
	end := len(b) - crc32.Size
	if err != nil || end < tokenHeadLen || binary.BigEndian.Uint32(b[end:]) != s.tokenSum(b[:end]) || !d.moveTo(b[0], b[tokenHeadLen:end]) {
		return nil, invalid("scan", s.t.name, "the cursor is damaged, or comes from a scan with another table, hash key, range, filter or direction")
	}
	d.Number = int64(binary.BigEndian.Uint64(b[1:]))
	return s.siblingAt(&d), nil
}

func (s *Scanner) tokenSum(token []byte) uint32 {
	r, o := &s.bounds, &s.o
	return crc32.ChecksumIEEE(fmt.Appendf(nil, "%x %x %x %x %t %x %t %d %x %d %x %t %d %d", token, s.t.name, s.hashKey,
		r.Start, r.StartExclusive, r.Stop, r.StopInclusive,
		o.SortKeys.Type, o.SortKeys.Pattern, o.HashKeys.Type, o.HashKeys.Pattern, o.Reverse, s.slots.From, s.slots.To))
}

// moveTo takes the place of a token, and reports whether it lies within the scan.
func (d *cursorData) moveTo(kind byte, at []byte) bool {
	switch {
	case kind == tokenAtEnd:
		d.Ended = true
		return true
	case kind == tokenAtSlot && len(at) == 4:
		d.Place.Slot = binary.BigEndian.Uint32(at)
		return d.Ordered || d.Slots.From <= d.Place.Slot && d.Place.Slot < d.Slots.To
	case kind != tokenAfterKey || len(d.HashKey) > key.MaxHashKeyLen:
		return false
	case d.Ordered:
		d.Place.After = key.Append(nil, d.HashKey, at)
		return bytes.Compare(at, d.Bounds.Start) >= 0 && (len(d.Bounds.Stop) == 0 || bytes.Compare(at, d.Bounds.Stop) <= 0)
	}
	d.Place.After = at
	slot := uint32(d.Place.slot())
	return d.check() == nil && d.Slots.From <= slot && slot < d.Slots.To
}
