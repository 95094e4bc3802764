package client

import "github.com/arionkv/arion/kv/key"

// This file is the half of Scanner that obtains pages. One fetch runs at a time, and owns s.at and s.source. It does
// not use any caller's context.Context, so a cancelled Next leaves the page for the next call.

// pageSource is one of the two ways to ask the servers: selectSource or pegasusSource. Both return records in the same
// order and go on at Scanner.at, so they have the same cursors, and one can take over from the other.
type pageSource interface {
	// requestPage asks for the next page without blocking. It ends with one call of Scanner.deliver or Scanner.failed,
	// or of Scanner.fetch to start over.
	requestPage()
	// testsWhere reports whether the servers test the filter of Where.
	testsWhere() bool
	// release frees what the servers hold.
	release()
}

// newSource prefers the calls of Pegasus where one of them does all that is asked, since every server has them.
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

// fetch gets the next page.
func (s *Scanner) fetch() {
	if s.isClosed() { // Close has left the source to the fetch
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
	if !s.o.SortKeys.ok() || !s.o.HashKeys.ok() || !s.bounds.Filter.ok() {
		return invalid(op, s.t.name, "unknown filter type")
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

// deliver ends a fetch with a page, or fetches again if that is empty and not the last.
func (s *Scanner) deliver(p *page) {
	if err := s.checkTokenTable(); err != nil {
		s.dropSource()
		s.at = position{place: place{Slot: s.slots.From}} // so that each further page is fetched, and fails too
		s.failed(err)
		return
	}
	p.rows = s.passing(p.rows)
	if len(p.rows) > 0 && len(p.end.After) > 0 { // no cursor shows the key of a record that has failed a filter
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
		s.fetch() // everything was filtered away
		return
	}
	s.next, s.fetching = p, false
	if len(s.rows) == 0 {
		s.turnLocked()
	}
	s.serveAndUnlock()
}

// failed ends a fetch and fails all waiting requests. The position is unchanged, so the next
// request retries. The error of a prefetch that nobody waits for is dropped.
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
