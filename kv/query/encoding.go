package query

import (
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// Helpers for encoding orders, folds and tokens. See docs/formats/queries.md.

func appendField(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

func appendFlag(dst []byte, flag bool) []byte {
	if flag {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func readFlag(c *cursor.Cursor) bool { return c.UpTo(1) == 1 }

// appendSpan appends a span. An unbounded end is encoded as an empty string, which is unambiguous because
// positions and ranks are never empty.
func appendSpan(dst []byte, s expr.Span) []byte { return appendField(appendField(dst, s.From), s.To) }

func readSpan(c *cursor.Cursor) expr.Span {
	return expr.Span{From: c.Field(), To: append([]byte(nil), c.Field()...)}
}

func appendSlots(dst []byte, s key.Slots) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, uint64(s.From)), uint64(s.To))
}

func readSlots(c *cursor.Cursor) key.Slots {
	return key.Slots{From: uint32(c.UpTo(key.SlotCount)), To: uint32(c.UpTo(key.SlotCount))}
}

func readPaths(c *cursor.Cursor, most int) *expr.Paths {
	paths, err := expr.DecodePaths(c.Field())
	if err != nil || paths.Len() > most {
		c.Fail("paths")
	}
	return paths
}

// appendValue appends the encoding of v as a field.
func appendValue(dst []byte, v expr.Value) []byte {
	start := len(dst)
	dst = v.AppendEncoded(append(dst, 0))
	size := len(dst) - start - 1
	if size < 0x80 { // the length takes one byte
		dst[start] = byte(size)
		return dst
	}
	return slices.Replace(dst, start, start+1, binary.AppendUvarint(nil, uint64(size))...)
}

func readValue(c *cursor.Cursor) expr.Value {
	v, ok := expr.DecodeValue(c.Field())
	if !ok {
		c.Fail("value")
	}
	return v
}
