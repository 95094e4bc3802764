package client

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/arionkv/arion/kv/key"
)

// This file fetches the pages of a scanner that has ScanOptions.Reverse set. The servers keep no state for
// such a scan. Each page is a reverse multi-get of the keys before the last record, which works with every
// Arion release and with Apache Pegasus.
//
// A multi-get returns neither expiry times nor the position at which it stopped examining records. If the
// scan needs either and the servers do not support kv.Select, the multi-get is used only to find the key
// range of the page, and a forward scan then reads that range.

// isRange reports whether the keys that match f form a contiguous range.
func (f Filter) isRange() bool { return f.Type == MatchPrefix || f.matcher().Trivial() }

func (s *Scanner) fitsMultiGet() bool {
	return !s.asked().Expiry && s.o.SortKeys.isRange() && s.bounds.Filter.isRange()
}

// fetchReverse fetches the next page of a reverse scan. It runs on its own goroutine, and has exclusive access
// to the scan position s.at.
func (s *pegasusSource) fetchReverse() {
	rows, below, err := s.readReverse()
	if err != nil {
		s.failed(err)
		return
	}
	// The empty sort key is the smallest, so the scan is complete when it is reached.
	if s.at.over = len(below) == 0; !s.at.over {
		s.at.After = key.Append(s.at.After[:0], s.hashKey, below)
	}
	slices.Reverse(rows)
	s.deliver(&page{rows: rows, end: place{After: clone(s.at.After)}, last: s.at.over})
}

// readReverse returns the next page in ascending order, and the exclusive upper bound for the sort keys of
// the following page. The bound is empty if the scan is complete.
func (s *pegasusSource) readReverse() (rows []Row, below []byte, err error) {
	rest := s.narrowed()
	if len(s.at.After) > 0 {
		_, last, err := key.Decode(s.at.After)
		if err != nil || len(last) == 0 {
			return nil, nil, err
		}
		rest.Stop, rest.StopInclusive = clone(last), false
	}
	if s.fitsMultiGet() {
		return s.lastRows(rest, MultiGetOptions{MaxCount: s.pageSize(), NoValue: s.asked().NoValue})
	}
	keys := MultiGetOptions{NoValue: true}
	if s.o.SortKeys.isRange() {
		keys.MaxCount = s.pageSize()
	}
	if _, below, err = s.lastRows(rest, keys); err != nil {
		return nil, nil, err
	}
	if len(below) > 0 {
		rest.Start, rest.StartExclusive = below, false
	}
	rows, more, err := s.scanForLast(rest, s.asked())
	if more {
		below = rows[0].SortKey
	}
	return rows, below, err
}

// lastRows returns the last records of a range. Its results have the same meaning as those of readReverse.
func (s *pegasusSource) lastRows(r Range, o MultiGetOptions) (rows []Row, below []byte, err error) {
	last := RangeOptions{Range: r, MultiGetOptions: o, Reverse: true}
	got, err := s.t.multiGetRange(&opOpenScan, s.hashKey, last).wait(context.Background())
	if err != nil {
		return nil, nil, err
	}
	hashKey, more := clone(s.hashKey), !got.Complete
	for _, record := range got.Records {
		rows = append(rows, Row{HashKey: hashKey, SortKey: record.SortKey, Value: record.Value})
	}
	if more && len(rows) == 0 { // Apache Pegasus stops at its limit even if every record it examined had expired
		rows, more, err = s.scanForLast(r, ScanOptions{NoValue: o.NoValue})
	}
	if more {
		below = clone(rows[0].SortKey)
	}
	return rows, below, err
}

// scanForLast scans a range forwards and returns its last page of records. The Boolean result is true if other
// records precede that page.
func (s *pegasusSource) scanForLast(r Range, o ScanOptions) (rows []Row, more bool, err error) {
	forward := s.t.Scan(s.hashKey, r, ScanOptions{NoValue: o.NoValue, SortKeys: o.SortKeys, Expiry: o.Expiry})
	defer forward.Close()
	for !s.isClosed() {
		next, err := forward.NextPage(context.Background())
		if errors.Is(err, io.EOF) {
			return rows, more, nil
		}
		if err != nil {
			return nil, false, err
		}
		if rows = append(rows, next...); len(rows) > s.pageSize() {
			rows, more = slices.Delete(rows, 0, len(rows)-s.pageSize()), true
		}
	}
	return nil, false, ErrScannerClosed
}
