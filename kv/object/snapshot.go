package object

import (
	"bytes"
	"errors"
	"slices"
)

// maxSnapshot is the maximum amount of memory that a Snapshot may use.
const maxSnapshot = 32 << 20

// snapshot is an in-memory Source, sorted by name.
type snapshot []named

// Copy is an in-memory Source. The zero value is empty.
type Copy struct{ snapshot }

// Add appends a record, and retains name and r. Records must be added in ascending order of name.
func (c *Copy) Add(name []byte, r Record) { c.snapshot = append(c.snapshot, named{name, r}) }

// Snapshot copies all records of src in a single walk, so that several operations see a consistent state. If
// the object is too large, reads from the result fail with ErrTooMuch.
func Snapshot(src Source) (Source, error) {
	var s snapshot
	size := 0
	err := src.Walk(nil, true, func(name []byte, r Record) bool {
		s, size = append(s, keep(name, r)), size+recordCost+len(name)+len(r.Value)
		return size <= maxSnapshot
	})
	if size > maxSnapshot {
		return oversized{}, err
	}
	return s, err
}

// SnapshotFor is like Snapshot, but specific to ops. If the operations only read the string, the type, the
// expiry or named fields, it copies only the records that their results depend on, so it works for an object
// of any size.
func SnapshotFor(src Source, ops []byte, env Env) (Source, error) {
	const tries = 3
	names, ok := namesIn(ops)
	for try := 0; ok && env.KeyLen > 0 && try < tries; try++ {
		// Any live field proves that the object consists of fields, and carries the object's expiry.
		s, err := copyNamed(src, names, env.NowMS)
		if errors.Is(err, ErrTooMuch) {
			return oversized{}, nil
		}
		if err != nil || s.hasField() {
			return s, err
		}
		// None of the named fields exists, so read the first records. If they include no field, they are the
		// whole object. Otherwise retry with that field added, to check that it exists in the same snapshot in
		// which the named fields are missing.
		if s, err = copyHead(src, env.NowMS); errors.Is(err, ErrTooMuch) {
			return oversized{}, nil
		}
		if err != nil || !s.hasField() {
			return s, err
		}
		names = appendString(names, s[len(s)-1].name)
	}
	return Snapshot(src)
}

// namesIn returns the names of the records that the operations read. The list always includes the empty name,
// under which the object's string value is stored. The ok result is false if any operation iterates over all
// records.
func namesIn(ops []byte) (names List, ok bool) {
	for names = appendString(nil, nil); len(ops) > 0; {
		var op Op
		if op, ops, _ = cutOp(ops); !op.brief(0) {
			return nil, false
		}
		names = append(names, op.Args...)
	}
	return names, true
}

// copyNamed copies the live records with the given names, from a single snapshot.
func copyNamed(src Source, names List, nowMS uint64) (s snapshot, err error) {
	if err := src.Fetch(names); err != nil {
		return nil, err
	}
	size := 0
	for _, name := range slices.CompactFunc(slices.SortedFunc(names.All(), bytes.Compare), bytes.Equal) {
		r, found, err := src.Get(name)
		if err != nil {
			return nil, err
		}
		if !found || r.Over(nowMS) {
			continue
		}
		if size += recordCost + len(name) + len(r.Value); size > maxSnapshot {
			return nil, ErrTooMuch
		}
		s = append(s, keep(name, r))
	}
	return s, nil
}

// copyHead copies the live records up to and including the first field.
func copyHead(src Source, nowMS uint64) (s snapshot, err error) {
	err = src.Walk(nil, true, func(name []byte, r Record) bool {
		if !r.Over(nowMS) {
			s = append(s, keep(name, r))
		}
		return !s.hasField()
	})
	return s, err
}

func (s snapshot) hasField() bool { return len(s) > 0 && len(s[len(s)-1].name) > 0 }

func (s snapshot) find(name []byte) (int, bool) {
	return slices.BinarySearchFunc(s, name, func(n named, name []byte) int { return bytes.Compare(n.name, name) })
}

func (s snapshot) Get(name []byte) (Record, bool, error) {
	if i, found := s.find(name); found {
		return s[i].Record, true, nil
	}
	return Record{}, false, nil
}

func (snapshot) Fetch(List) error { return nil }

func (s snapshot) Walk(from []byte, _ bool, visit func([]byte, Record) bool) error {
	for i, _ := s.find(from); i < len(s) && visit(s[i].name, s[i].Record); {
		i++
	}
	return nil
}

type oversized struct{}

func (oversized) Get([]byte) (Record, bool, error)                   { return Record{}, false, ErrTooMuch }
func (oversized) Fetch(List) error                                   { return ErrTooMuch }
func (oversized) Walk([]byte, bool, func([]byte, Record) bool) error { return ErrTooMuch }
