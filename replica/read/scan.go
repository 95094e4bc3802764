package read

import (
	"bytes"
	"errors"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
)

// scan is an open range between two batches. It owns its bytes.
type scan struct {
	kv.Range
	// cold says that a batch has needed the disk. The next ones will too, and are not tried in memory.
	cold bool
}

// maxScanSize is the most one scan may keep waiting. Keys and patterns beyond the
// write limit (1 MiB) match nothing that can exist, and a client must not push
// out everybody's scans with a few requests.
const maxScanSize = 2 << 20

// scanOverhead is the struct, its map entry and its list elements, rounded up.
const scanOverhead = 512

// scanSize is the memory that a range takes while it waits, about.
func scanSize(q *kv.Range) int {
	size := scanOverhead + len(q.Lower) + len(q.Upper) + len(q.HashKeys.Pattern) + len(q.SortKeys.Pattern)
	if u := q.Unhashed; u != nil {
		size += len(u.From) + len(u.To)
	}
	return size
}

// newScan copies q, whose byte slices alias a request that the scan will outlive.
func newScan(q *kv.Range) *scan {
	s := &scan{Range: *q}
	for _, b := range []*[]byte{&s.Lower, &s.Upper, &s.HashKeys.Pattern, &s.SortKeys.Pattern, &s.HashKey} {
		*b = bytes.Clone(*b)
	}
	if u := s.Unhashed; u != nil {
		s.Unhashed = &kv.SortKeys{From: bytes.Clone(u.From), To: bytes.Clone(u.To)}
	}
	return s
}

// resume goes on with a scan. Once a split has taken away some of what it has not seen yet it
// is refused, and stays open for the shard that has those slots now.
//
// Handles exist only in the memory of one process. One that has expired, was evicted or was issued
// by another node gets NotFound.
func (r *Reader) resume(v View, id kv.Resume) (kv.Rows, error) {
	switch span, here := r.Contexts.left(id); {
	case v.ownsSpan(span):
		if s, ok := r.Contexts.take(id); ok {
			rows, err := r.scan(v, s)
			if metDisk(err) || errors.Is(err, errStaleDrops) || errors.Is(err, ErrPending) {
				r.Contexts.putAs(id, s)
			}
			return rows, err
		}
	case here:
		return kv.Rows{}, kv.ErrForeign
	}
	return kv.Rows{Status: kv.NotFound}, nil
}

// Drop forgets an open range.
func (r *Reader) Drop(id kv.Resume) { r.Contexts.take(id) }

// scan reads on and parks the scan if more is left. There may be no rows and yet
// more left, when everything was filtered or expired.
func (r *Reader) scan(v View, s *scan) (kv.Rows, error) {
	switch v.Engine.(type) {
	case *Disk:
		s.cold = true
	case *Memory:
		if s.cold {
			return kv.Rows{}, engine.ErrNotInMemory
		}
	}
	rows, left, err := r.readRows(v, &s.Range)
	if left != nil {
		// left has not been examined. Upper is exclusive, so it becomes the very next key above.
		if s.Reverse {
			s.Upper = append(left, 0)
		} else {
			s.Lower = left
		}
		s.MaxExamined = s.MaxRows
		rows.Status, rows.Open = kv.OK, r.Contexts.put(s)
	}
	return rows, err
}
