package kv

import (
	"bytes"
	"encoding/binary"

	"github.com/arionkv/arion/kv/key"
)

// Span is the stored keys from Lower on and below Upper. An Upper must be given:
// key.StoredEnd is above all keys.
type Span struct{ Lower, Upper []byte }

// SpanOf is every record of hashKey whose sort key starts with prefix. The hash key
// is at most key.MaxHashKeyLen long.
//
// The hash key must not be empty: records without one are placed by their sort keys and do not form
// a span. See Range.Unhashed.
func SpanOf(hashKey, prefix []byte) Span {
	lower := make([]byte, 0, key.SlotLen+2+len(hashKey)+len(prefix))
	lower = binary.BigEndian.AppendUint16(lower, key.SlotOf(key.Hash(hashKey, prefix)))
	lower = key.Append(lower, hashKey, prefix)
	return Span{Lower: lower, Upper: key.Successor(lower)}
}

// Slots returns the slots in which keys of the span can lie. An Upper that is a bare slot excludes
// that slot; a longer one includes it. A bound shorter than a slot is taken as open, so the result
// may be too wide but is never too narrow.
func (s Span) Slots() key.Slots {
	if s.Empty() {
		return key.Slots{}
	}
	out := key.Slots{To: key.SlotCount}
	if len(s.Lower) >= key.SlotLen {
		out.From = uint32(binary.BigEndian.Uint16(s.Lower))
	}
	if len(s.Upper) >= key.SlotLen {
		out.To = uint32(binary.BigEndian.Uint16(s.Upper))
		if len(s.Upper) > key.SlotLen {
			out.To++
		}
	}
	return out
}

// And is the intersection.
func (s Span) And(o Span) Span {
	if bytes.Compare(o.Lower, s.Lower) > 0 {
		s.Lower = o.Lower
	}
	if bytes.Compare(o.Upper, s.Upper) < 0 {
		s.Upper = o.Upper
	}
	return s
}

// Has reports whether a stored key is in the span.
func (s Span) Has(stored []byte) bool {
	return bytes.Compare(s.Lower, stored) <= 0 && bytes.Compare(stored, s.Upper) < 0
}

// Empty reports that no key can be in the span.
func (s Span) Empty() bool { return bytes.Compare(s.Lower, s.Upper) >= 0 }
