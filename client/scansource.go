package client

import (
	"cmp"

	"github.com/arionkv/arion/kv/key"
)

// This file contains the half of Scanner that fetches pages. Only one fetch runs at a time, and it owns s.at
// and s.source. A fetch does not use any caller's context, so if Next is cancelled, the page remains
// available for the next call.

// pageSource fetches pages from the servers. There are two implementations, selectSource and pegasusSource.
// Both return records in the same order and continue from Scanner.at, so their cursors are interchangeable
// and one can take over from the other during a scan.
type pageSource interface {
	// requestPage requests the next page without blocking. It eventually makes exactly one call to
	// Scanner.deliver, to Scanner.failed, or to Scanner.fetch to try again.
	requestPage()
	// testsWhere reports whether the servers evaluate the filter given to Where.
	testsWhere() bool
	// release frees any scan state that the servers hold.
	release()
}

// newSource chooses the scanner's pageSource. It prefers the Pegasus calls whenever one of them can do
// everything that the scan needs, because all servers support them.
func (s *Scanner) newSource() pageSource {
	if s.where != nil || s.o.Reverse && !s.fitsMultiGet() {
		return &selectSource{Scanner: s}
	}
	return &pegasusSource{Scanner: s}
}

func (s *Scanner) dropSource() {
	if s.source != nil {
		s.source.release()
		s.source = nil
	}
}

// fetch starts fetching the next page.
func (s *Scanner) fetch() {
	if s.isClosed() { // Close leaves it to the running fetch to release the source
		s.dropSource()
		return
	}
	if err := s.checkArguments(); err != nil {
		s.failed(err)
		return
	}
	if s.source == nil {
		s.source = s.newSource()
	}
	s.source.requestPage()
}

func (s *Scanner) isClosed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed
}

func (s *Scanner) checkArguments() error {
	const op = "scan"
	if err := cmp.Or(s.o.SortKeys.check(), s.o.HashKeys.check(), s.bounds.Filter.check()); err != nil {
		return invalid(op, s.t.name, "%w", err)
	}
	if s.o.Reverse && !s.ordered {
		return invalid(op, s.t.name, "only the records of one hash key can be scanned in reverse")
	}
	return checkKey(op, s.t.name, s.hashKey, s.ordered)
}

func (s *Scanner) pageSize() int {
	if s.o.PageSize > 0 {
		return s.o.PageSize
	}
	return defaultPage
}

// deliver completes a fetch with the given page. If the page is empty after filtering and is not the last,
// deliver starts another fetch instead.
func (s *Scanner) deliver(p *page) {
	if err := s.checkTokenTable(); err != nil {
		s.dropSource()
		// reset the position, so that later calls fetch again and also fail
		s.at = position{place: place{Slot: s.slots.From}}
		s.failed(err)
		return
	}
	p.rows = s.passing(p.rows)
	if len(p.rows) > 0 && len(p.end.After) > 0 { // a cursor must not reveal the key of a record that was filtered out
		last := &p.rows[len(p.rows)-1]
		p.end.After = key.Append(p.end.After[:0], last.HashKey, last.SortKey)
	}
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		s.dropSource()
		return
	}
	if len(p.rows) == 0 && !p.last {
		s.mu.Unlock()
		s.fetch() // all rows were filtered out
		return
	}
	s.next, s.fetching = p, false
	if len(s.rows) == 0 {
		s.turnLocked()
	}
	s.serveAndUnlock()
}

// failed completes a fetch with an error, and fails all waiting requests. The position is unchanged, so the
// next request retries. If the fetch was a prefetch and no request is waiting, the error is dropped.
func (s *Scanner) failed(err error) {
	s.mu.Lock()
	s.fetching = false
	queue := s.queue
	s.queue = nil
	s.mu.Unlock()
	for _, r := range queue {
		r.d.fire(nil, err)
	}
}
