package client

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/code"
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
	token := query.Token{Origin: s.token}
	after, number := s.delivered.After, s.t.pin.number.Load()
	// The table's number is unknown before the first page, and on servers that do not report it.
	if s.token.Admits(number) && (number != 0 || (s.token.Table == 0 && len(after) > 0)) {
		token.Origin = query.OriginOf(number, s.now)
	}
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
	return token.Encode(s.strictIdentity())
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
	if token != "" && !s.readToken(token, &d) {
		return nil, invalid(opOpenScan.name, s.t.name,
			"the cursor is damaged, comes from a scan with a different table, hash key, range, filter or direction, %s",
			query.OutdatedToken)
	}
	return s.siblingAt(&d), nil
}

func (s *Scanner) readToken(text string, d *cursorData) bool {
	token, err := query.DecodeToken(text, s.strictIdentity())
	if err != nil {
		token, err = query.DecodeToken(text, s.identity())
	}
	d.TokenTable, d.TokenNow = token.Table, token.Now
	return err == nil && len(token.Bound) > 0 && d.moveTo(token.Bound[0], token.Bound[1:])
}

// checkTokenTable is called when a page arrives. It fails if the scanner was started from a token that
// belongs to a different table.
func (s *Scanner) checkTokenTable() error {
	if !s.token.Admits(s.t.pin.number.Load()) {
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
	r, o := &s.bounds, &s.o
	return fmt.Appendf(nil, "%x %x %x %t %x %t %d %x %d %x %t %d %d %d %x", s.t.name, s.hashKey,
		r.Start, r.StartExclusive, r.Stop, r.StopInclusive,
		o.SortKeys.Type, o.SortKeys.Pattern, o.HashKeys.Type, o.HashKeys.Pattern, o.Reverse, s.slots.From, s.slots.To,
		r.Filter.Type, r.Filter.Pattern)
}

// strictIdentity is like identity, but also includes the filter if ScanOptions.SameWhere is set.
func (s *Scanner) strictIdentity() []byte {
	if !s.o.SameWhere || s.where == nil {
		return s.identity()
	}
	return fmt.Appendf(s.identity(), " %x", s.where.Encoded())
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
