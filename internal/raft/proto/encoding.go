package proto

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/arionkv/arion/internal/cursor"
)

// Numbers are encoded as unsigned varints, flags and kinds as one byte, a target as its length and its bytes,
// and a map as its size followed by its items in ascending key order. Equal values therefore have identical
// encodings. An empty map is decoded as nil.

// EntryOverhead is the maximum number of bytes that an entry's encoding adds to its command.
const EntryOverhead = 1 + 2*binary.MaxVarintLen64

// AppendTo appends the encoding of e to dst. The command comes last and has no length prefix.
func (e *Entry) AppendTo(dst []byte) []byte {
	dst = append(dst, byte(e.Kind))
	dst = binary.AppendUvarint(dst, e.Index)
	dst = binary.AppendUvarint(dst, e.Term)
	return append(dst, e.Cmd...)
}

// DecodeEntry is the inverse of Entry.AppendTo. The returned command aliases data.
func DecodeEntry(data []byte) (Entry, error) {
	f := fieldsOf(data)
	e := Entry{Kind: EntryKind(f.byteUpTo(byte(EntryChange))), Index: f.Uint(), Term: f.Uint()}
	e.Cmd = f.bytes(uint64(f.Len()))
	return decoded(e, "entry", f.Finish())
}

// AppendTo appends the encoding of c.
func (c Change) AppendTo(dst []byte) []byte {
	dst = appendFlag(append(dst, byte(c.Kind)), c.Founding)
	dst = binary.AppendUvarint(dst, c.ReplicaID)
	dst = binary.AppendUvarint(dst, c.After)
	return appendTarget(dst, c.Target)
}

// DecodeChange is the inverse of Change.AppendTo.
func DecodeChange(data []byte) (Change, error) {
	f := fieldsOf(data)
	c := Change{
		Kind:      ChangeKind(f.byteUpTo(byte(AddNonVoter))),
		Founding:  f.flag(),
		ReplicaID: f.Uint(),
		After:     f.Uint(),
		Target:    f.target(),
	}
	return decoded(c, "membership change", f.Finish())
}

// AppendTo appends the encoding of s.
func (s Snapshot) AppendTo(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, s.Index)
	dst = binary.AppendUvarint(dst, s.Term)
	dst = binary.AppendUvarint(dst, s.DataIndex)
	dst = appendFlag(dst, s.Received)
	dst = binary.AppendUvarint(dst, s.Members.Index)
	dst = appendMap(dst, s.Members.Voting, appendTarget)
	dst = appendMap(dst, s.Members.NonVoting, appendTarget)
	return appendMap(dst, s.Members.Removed, appendFlag)
}

// DecodeSnapshot is the inverse of Snapshot.AppendTo.
func DecodeSnapshot(data []byte) (Snapshot, error) {
	f := fieldsOf(data)
	s := Snapshot{Index: f.Uint(), Term: f.Uint(), DataIndex: f.Uint(), Received: f.flag()}
	s.Members = Members{
		Index:     f.Uint(),
		Voting:    readMap(&f, f.target),
		NonVoting: readMap(&f, f.target),
		Removed:   readMap(&f, f.flag),
	}
	return decoded(s, "snapshot record", f.Finish())
}

// AppendTo appends the encoding of b.
func (b Bootstrap) AppendTo(dst []byte) []byte {
	return appendMap(appendFlag(dst, b.Join), b.Members, appendTarget)
}

// DecodeBootstrap is the inverse of Bootstrap.AppendTo.
func DecodeBootstrap(data []byte) (Bootstrap, error) {
	f := fieldsOf(data)
	b := Bootstrap{Join: f.flag(), Members: readMap(&f, f.target)}
	return decoded(b, "bootstrap record", f.Finish())
}

func appendFlag(dst []byte, set bool) []byte {
	if set {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func appendTarget(dst []byte, t Target) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(t))), t...)
}

func appendMap[V any](dst []byte, m map[uint64]V, appendValue func([]byte, V) []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(m)))
	for _, id := range slices.Sorted(maps.Keys(m)) {
		dst = appendValue(binary.AppendUvarint(dst, id), m[id])
	}
	return dst
}

// decoded returns v if err is nil. Otherwise it returns the zero value, and err annotated with what was being
// decoded.
func decoded[T any](v T, what string, err error) (T, error) {
	if err != nil {
		var zero T
		return zero, fmt.Errorf("%s cannot be decoded: %w", what, err)
	}
	return v, nil
}

var errMalformed = errors.New("malformed")

// fields is a cursor that decodes the field types used in this package.
type fields struct{ cursor.Cursor }

func fieldsOf(data []byte) fields { return fields{cursor.New(data, errMalformed)} }

// bytes returns the next n bytes without copying them, or nil if n is 0.
func (f *fields) bytes(n uint64) []byte {
	if n == 0 {
		return nil
	}
	return f.Bytes(n)
}

func (f *fields) byteUpTo(limit byte) byte {
	b := f.Byte()
	if b > limit {
		f.Fail(fmt.Sprintf("unknown kind or flag %d", b))
		return 0
	}
	return b
}

func (f *fields) flag() bool { return f.byteUpTo(1) == 1 }

func (f *fields) target() Target { return Target(f.Field()) }

// readMap decodes a map. It does not preallocate, so a corrupt size cannot cause a large allocation.
func readMap[V any](f *fields, readValue func() V) (m map[uint64]V) {
	var previous uint64
	for n := f.Uint(); n > 0 && f.OK(); n-- {
		id := f.Uint()
		if m != nil && id <= previous {
			f.Fail("replica ids are not in ascending order")
		}
		m, previous = withItem(m, id, readValue()), id
	}
	return m
}

// withItem sets m[id] to v and returns m, allocating the map if it is nil.
func withItem[V any](m map[uint64]V, id uint64, v V) map[uint64]V {
	if m == nil {
		m = map[uint64]V{}
	}
	m[id] = v
	return m
}
