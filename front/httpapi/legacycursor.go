package httpapi

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/unicode15"
)

// takeFormerCursor converts a legacy cursor in s to the range of positions that remain to be read. It leaves
// any other cursor unchanged. A legacy cursor is a checksum of the next key and the listing's parameters, followed by
// the next key.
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
