package client

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
)

// A page token is a query.Token; docs/formats/queries.md describes the layout of its bound. The checksum only
// detects accidental damage. A forged token is harmless, because the program defines the scan and the token's
// position must be within that scan.

// The kinds of page token, which differ in how they encode the position.
const (
	tokenAtSlot   = 1 + iota // the slot in 4 bytes; in a scan of one hash key, this means the start
	tokenAfterKey            // the encoded key; in a scan of one hash key, only the sort key
	tokenAtEnd               // no position: the scan is complete
)

// PageToken returns the scanner's position as a short string for ContinueAt. Unlike a Cursor, a token is safe
// to give to a browser: even if it is tampered with, the scan returns only records that the program asked
// for. The token is not encrypted, and contains the key of the last record returned.
func (s *Scanner) PageToken() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	token := query.Token{Table: cmp.Or(s.tokenTable, query.TagOf(s.t.pin.number.Load()))}
	after := s.delivered.After
	switch {
	case s.ended:
		token.Bound = []byte{tokenAtEnd}
	case len(after) == 0:
		token.Bound = binary.BigEndian.AppendUint32([]byte{tokenAtSlot}, s.delivered.Slot)
	case s.ordered:
		token.Bound = append([]byte{tokenAfterKey}, bytes.TrimPrefix(after, key.Append(nil, s.hashKey, nil))...)
	default:
		token.Bound = append([]byte{tokenAfterKey}, after...)
	}
	return token.Encode(s.strictIdentity(s.where))
}

// ContinueAt returns a new scanner for the same records as s, starting at the position of a token from
// PageToken. An empty token starts at the beginning. It fails with ErrInvalidArgument if the token is corrupt
// or comes from a different scan.
//
// The filter given to Where may change between pages, in which case the new filter applies from the token's
// position onwards. Set ScanOptions.SameWhere to forbid this.
func (s *Scanner) ContinueAt(token string) (*Scanner, error) {
	d := cursorData{
		Ordered: s.ordered, HashKey: s.hashKey, Bounds: s.bounds, Options: s.o,
		Slots: s.slots, Place: place{Slot: s.slots.From},
	}
	if token != "" && !s.readToken(token, &d) && !s.readFormerToken(token, &d) {
		return nil, invalid(opOpenScan.name, s.t.name,
			"the cursor is damaged, or comes from a scan with a different table, hash key, range, filter or direction")
	}
	return s.siblingAt(&d), nil
}

func (s *Scanner) readToken(text string, d *cursorData) bool {
	var token query.Token
	var err error
	d.Where = s.readingOf(func(f *expr.Filter) bool {
		token, err = query.DecodeToken(text, s.strictIdentity(f))
		return err == nil
	}).Encoded()
	if err != nil {
		token, err = query.DecodeToken(text, s.identity())
	}
	d.TokenTable = token.Table
	return err == nil && len(token.Bound) > 0 && d.moveTo(token.Bound[0], token.Bound[1:])
}

// checkTokenTable is called when a page arrives. It fails if the scanner was started from a token that
// belongs to a different table.
func (s *Scanner) checkTokenTable() error {
	if !s.tokenTable.Admits(s.t.pin.number.Load()) {
		return &Error{
			Op: opOpenScan.name, Table: s.t.name, Partition: -1,
			Class: code.ClassPermanent, Kind: ErrTableNotFound, Cause: ErrTableReplaced,
		}
	}
	return nil
}

// identity returns a description of the scan that is included in the checksum of its tokens. Its format must
// never change, or existing tokens would become invalid.
func (s *Scanner) identity() []byte {
	return fmt.Appendf(s.formerIdentity(), " %d %x", s.bounds.Filter.Type, s.bounds.Filter.Pattern)
}

// strictIdentity is like identity, but also includes the given filter if ScanOptions.SameWhere is set.
func (s *Scanner) strictIdentity(where *expr.Filter) []byte {
	if !s.o.SameWhere || where == nil {
		return s.identity()
	}
	return fmt.Appendf(s.identity(), " %x", where.Encoded())
}

func (s *Scanner) formerIdentity() []byte {
	r, o := &s.bounds, &s.o
	return fmt.Appendf(nil, "%x %x %x %t %x %t %d %x %d %x %t %d %d", s.t.name, s.hashKey,
		r.Start, r.StartExclusive, r.Stop, r.StopInclusive,
		o.SortKeys.Type, o.SortKeys.Pattern, o.HashKeys.Type, o.HashKeys.Pattern, o.Reverse, s.slots.From, s.slots.To)
}

// readFormerToken parses a token from release 0.11 or earlier. Such a token is encoded in unpadded URL-safe
// base64, and contains the kind (1 byte), the table number (8 bytes), the position, and a CRC-32 of these
// fields and of the scan's identity (4 bytes).
func (s *Scanner) readFormerToken(text string, d *cursorData) bool {
	const headLen = 1 + 8
	b, err := base64.RawURLEncoding.DecodeString(text)
	end := len(b) - crc32.Size
	if err != nil || end < headLen {
		return false
	}
	sum := crc32.ChecksumIEEE(fmt.Appendf(nil, "%x %s", b[:end], s.formerIdentity()))
	d.Number = int64(binary.BigEndian.Uint64(b[1:]))
	return binary.BigEndian.Uint32(b[end:]) == sum && d.moveTo(b[0], b[headLen:end])
}

// moveTo sets the cursor to a token's position, and reports whether that position is within the scan.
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
