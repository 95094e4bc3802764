package key

import (
	"bytes"
	"encoding/binary"
	"strings"
)

// In an ordered table keys with fewer slashes come first, and on one level a slash
// counts as more than any other byte: a directory lies together, without what is below
// it. Stored keys compare so as bytes.
//
//	0        2       4        5            7
//	+--------+-------+--------+------------+--------------------------------+
//	| slot   | 00 00 | row u8 | levels u16 | the key, each '/' written as FF |
//	+--------+-------+--------+------------+--------------------------------+
//	 of the   no hash
//	 partition key
//
// All records of a partition begin with its first slot, wherever their hash would place
// them: else their order would be lost. FF is no byte of UTF-8, so that nothing is.

// Row says what is stored under a key of an ordered table. The numbers are on disk.
type Row uint8

// The rows. What follows the row differs, see the functions of their names.
const (
	RowRecord   Row = 1 // an ordered key
	RowCounters Row = 2 // nothing
	RowIndex    Row = 3 // index, secondary key, ordered key
	RowSession  Row = 4 // its number
	RowOwned    Row = 5 // number of a session, ordered key
	RowChange   Row = 6 // position
	RowOnce     Row = 7 // two numbers that name an update
)

const (
	// RowPrefixLen is the length of what stored keys of one kind of row and one
	// partition have in common.
	RowPrefixLen = SlotLen + lenBytes + 1

	levelsLen = 2
	maxLevels = 1<<15 - 1
	slash     = 0xff
)

// AppendOrdered appends a key, which is UTF-8, in the form that sorts. A key that ends
// with two slashes counts as one level less, so that "/a//" is the end of what lies
// directly below "/a/".
func AppendOrdered(dst []byte, k string) []byte {
	levels := strings.Count(k, "/")
	if strings.HasSuffix(k, "//") {
		levels--
	}
	dst = binary.BigEndian.AppendUint16(dst, uint16(min(levels, maxLevels)))
	from := len(dst)
	dst = append(dst, k...)
	if levels > 0 {
		replace(dst[from:], '/', slash)
	}
	return dst
}

// AppendUnordered appends the key that AppendOrdered was given; nothing if ordered is
// too short for one.
func AppendUnordered(dst, ordered []byte) []byte {
	if len(ordered) < levelsLen {
		return dst
	}
	from := len(dst)
	dst = append(dst, ordered[levelsLen:]...)
	if binary.BigEndian.Uint16(ordered) > 0 {
		replace(dst[from:], slash, '/')
	}
	return dst
}

// Ordered reports whether b is long enough to be an ordered key. It does not check that the level
// fits the slashes, which it need not in the natural order.
func Ordered(b []byte) bool { return len(b) >= levelsLen }

func replace(b []byte, old, by byte) {
	for i := range b {
		if b[i] == old {
			b[i] = by
		}
	}
}

// AppendRow begins a stored key. A partition is named by its first slot.
func AppendRow(dst []byte, partition uint16, r Row) []byte {
	return append(binary.BigEndian.AppendUint16(dst, partition), 0, 0, byte(r))
}

// RecordOf gives the ordered key of a stored one, and whether it is that of a record.
func RecordOf(stored []byte) (ordered []byte, ok bool) {
	if len(stored) < RowPrefixLen || Row(stored[RowPrefixLen-1]) != RowRecord {
		return nil, false
	}
	return stored[RowPrefixLen:], true
}

// RowEnd is above all keys that AppendRow begins so.
func RowEnd(partition uint16, r Row) []byte { return AppendRow(nil, partition, r+1) }

// AppendNumbered appends the stored key of a session or a change, or the beginning of
// those that a session owns.
func AppendNumbered(dst []byte, partition uint16, r Row, n uint64) []byte {
	return binary.BigEndian.AppendUint64(AppendRow(dst, partition, r), n)
}

// Entries of an index lie in order of the secondary key, then of the record's:
//
//	+-------------+-------+------------+---------------+-------+-------------+
//	| index name  | 00 00 | levels u16 | secondary key | 00 00 | ordered key |
//	+-------------+-------+------------+---------------+-------+-------------+
//	 a 00 in it                          the same
//	 is 00 01
//
// AppendIndex appends the stored key of the first entry that an index can have for an
// ordered secondary key; the record's key follows.
func AppendIndex(dst []byte, partition uint16, index string, secondary []byte) []byte {
	dst = AppendRow(dst, partition, RowIndex)
	dst = append(appendEscaped(dst, index), 0, 0)
	if len(secondary) < levelsLen {
		return dst
	}
	dst = append(dst, secondary[:levelsLen]...)
	return append(appendEscaped(dst, secondary[levelsLen:]), 0, 0)
}

// AppendIndexEnd appends what is above all entries of an index.
func AppendIndexEnd(dst []byte, partition uint16, index string) []byte {
	return append(appendEscaped(AppendRow(dst, partition, RowIndex), index), 0, 1)
}

// appendEscaped appends s with each 00 written as 00 01. The terminator 00 00 then cannot occur
// inside s and sorts before any continuation, which preserves the order of composite keys.
func appendEscaped[T string | []byte](dst []byte, s T) []byte {
	for i := range len(s) {
		if dst = append(dst, s[i]); s[i] == 0 {
			dst = append(dst, 1)
		}
	}
	return dst
}

// DecodeIndex splits what follows the row in the key of an index entry. Both keys are
// ordered ones; that of the record aliases b, the other may.
func DecodeIndex(b []byte) (secondary, record []byte, err error) {
	_, b, ok := cutEscaped(b)
	if !ok || len(b) < levelsLen {
		return nil, nil, ErrMalformed
	}
	text, record, ok := cutEscaped(b[levelsLen:])
	if !ok || len(record) < levelsLen {
		return nil, nil, ErrMalformed
	}
	secondary = append(b[:levelsLen:levelsLen], bytes.ReplaceAll(text, []byte{0, 1}, []byte{0})...)
	return secondary, record, nil
}

// cutEscaped splits b behind the first 00 00.
func cutEscaped(b []byte) (escaped, rest []byte, ok bool) {
	return bytes.Cut(b, []byte{0, 0})
}
