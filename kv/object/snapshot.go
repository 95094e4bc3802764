package object

import (
	"bytes"
	"slices"
)

// maxSnapshot bounds the memory of a Snapshot.
const maxSnapshot = 32 << 20

// snapshot is a Source in memory, sorted by name.
type snapshot []named

// Snapshot copies all records of src with one walk, so that several operations see the same moment.
// If the object is too large, reads of the result fail with ErrTooMuch.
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
