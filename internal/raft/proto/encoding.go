package proto

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Numbers are unsigned varints, a flag or a kind is one byte, a target is its length and its bytes,
// and a map is its size followed by its items in ascending order of keys. Equal values therefore have
// equal bytes. An empty map is decoded as nil.

// EntryOverhead is the most that the encoding of an entry adds to its command.
const EntryOverhead = 1 + 2*binary.MaxVarintLen64

// AppendTo appends the encoding of e. Its command comes last and has no length.
func (e *Entry) AppendTo(dst []byte) []byte {
	dst = append(dst, byte(e.Kind))
	dst = binary.AppendUvarint(dst, e.Index)
	dst = binary.AppendUvarint(dst, e.Term)
	return append(dst, e.Cmd...)
}

// DecodeEntry is the inverse of Entry.AppendTo. The command of the result is a part of data.
func DecodeEntry(data []byte) (Entry, error) {
	f := fields{rest: data}
	e := Entry{Kind: EntryKind(f.byteUpTo(byte(EntryChange))), Index: f.number(), Term: f.number()}
	e.Cmd = f.bytes(uint64(len(f.rest)))
	return decoded(e, "entry", f.end())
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
	f := fields{rest: data}
	c := Change{Kind: ChangeKind(f.byteUpTo(byte(AddNonVoter))), Founding: f.flag(), ReplicaID: f.number(), After: f.number(), Target: f.target()}
	return decoded(c, "change of members", f.end())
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
	f := fields{rest: data}
	s := Snapshot{Index: f.number(), Term: f.number(), DataIndex: f.number(), Received: f.flag()}
	s.Members = Members{Index: f.number(), Voting: readMap(&f, f.target), NonVoting: readMap(&f, f.target), Removed: readMap(&f, f.flag)}
	return decoded(s, "snapshot record", f.end())
}

// AppendTo appends the encoding of b.
func (b Bootstrap) AppendTo(dst []byte) []byte {
	return appendMap(appendFlag(dst, b.Join), b.Members, appendTarget)
}

// DecodeBootstrap is the inverse of Bootstrap.AppendTo.
func DecodeBootstrap(data []byte) (Bootstrap, error) {
	f := fields{rest: data}
	b := Bootstrap{Join: f.flag(), Members: readMap(&f, f.target)}
	return decoded(b, "bootstrap record", f.end())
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

// decoded returns v, or the zero value and err with the name of what was being decoded.
func decoded[T any](v T, what string, err error) (T, error) {
	if err != nil {
		var zero T
		return zero, fmt.Errorf("%s cannot be decoded: %w", what, err)
	}
	return v, nil
}

var errCutShort = errors.New("it is cut short")

// fields reads one value after another. After the first error all reads return zero, and end reports it.
type fields struct {
	rest []byte
	err  error
}

func (f *fields) fail(err error) {
	if f.err == nil {
		f.rest, f.err = nil, err
	}
}

// end returns the first error. Bytes that were not read are one too.
func (f *fields) end() error {
	if len(f.rest) > 0 {
		return fmt.Errorf("%d bytes follow its end", len(f.rest))
	}
	return f.err
}

// bytes returns the next n bytes without copying them, or nil if n is 0.
func (f *fields) bytes(n uint64) []byte {
	if n > uint64(len(f.rest)) {
		f.fail(errCutShort)
		return nil
	}
	if n == 0 {
		return nil
	}
	b := f.rest[:n:n]
	f.rest = f.rest[n:]
	return b
}

func (f *fields) byteUpTo(limit byte) byte {
	b := f.bytes(1)
	if b == nil {
		return 0
	}
	if b[0] > limit {
		f.fail(fmt.Errorf("it has the unknown kind or flag %d", b[0]))
		return 0
	}
	return b[0]
}

func (f *fields) flag() bool { return f.byteUpTo(1) == 1 }

func (f *fields) number() uint64 {
	v, n := binary.Uvarint(f.rest)
	if n <= 0 {
		f.fail(errors.New("a number is cut short or too large"))
		return 0
	}
	f.rest = f.rest[n:]
	return v
}

func (f *fields) target() Target { return Target(f.bytes(f.number())) }

// readMap grows the map item by item, so a false size allocates nothing.
func readMap[V any](f *fields, readValue func() V) (m map[uint64]V) {
	var previous uint64
	for n := f.number(); n > 0 && f.err == nil; n-- {
		id := f.number()
		if m != nil && id <= previous {
			f.fail(errors.New("its replica ids are not in ascending order"))
		}
		m, previous = withItem(m, id, readValue()), id
	}
	return m
}

// withItem sets an item of m, which may be nil.
func withItem[V any](m map[uint64]V, id uint64, v V) map[uint64]V {
	if m == nil {
		m = map[uint64]V{}
	}
	m[id] = v
	return m
}
