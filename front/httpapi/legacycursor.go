package httpapi

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/unicode15"
)

// needsFormerCursor reports whether a listing must return a cursor in the legacy format, because the request
// for the next page may reach an older server that supports only that format.
func (s *selection) needsFormerCursor(level int32) bool {
	return s.NoIndex && !release.Scans.In(level)
}

// formerCursor returns a cursor in the legacy format: a checksum of the next key and the listing's
// parameters, followed by the next key.
func (r *request) formerCursor(s *selection, left expr.Span, last query.Answer) string {
	next := left.From
	if s.Reverse { // left has an exclusive upper bound, which the legacy format cannot express
		next = last.Next
		i := slices.IndexFunc(last.Rows, func(row kv.Row) bool { return bytes.Compare(row.Key, left.To) < 0 })
		if i >= 0 {
			next = last.Rows[i].Key
		}
	}
	head := binary.BigEndian.AppendUint32(nil, r.checksum(next, s.Reverse))
	return base64.RawURLEncoding.EncodeToString(append(head, next...))
}

// takeFormerCursor converts a legacy cursor in s to the range of positions that remain to be read. It leaves
// any other cursor unchanged.
func (r *request) takeFormerCursor(s *selection) {
	b, err := base64.RawURLEncoding.DecodeString(s.Cursor)
	if err != nil || len(b) < crc32.Size || binary.BigEndian.Uint32(b) != r.checksum(b[crc32.Size:], s.Reverse) {
		return
	}
	s.Cursor, s.Positions = "", expr.Span{From: b[crc32.Size:]}
	if s.Reverse {
		s.Positions = expr.Span{To: append(b[crc32.Size:], 0)}
	}
}

func (r *request) checksum(next []byte, reverse bool) uint32 {
	listing := fmt.Appendf(nil, "%s %s %t", unicode15.Quote(r.table), unicode15.Quote(next), reverse)
	for _, name := range listingParams {
		if r.params.has(name) {
			listing = fmt.Appendf(listing, " %s=%s", name, unicode15.Quote(r.params[name]))
		}
	}
	return crc32.ChecksumIEEE(listing)
}
