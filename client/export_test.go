package client

import "github.com/arionkv/arion/kv/query"

// QueryTableForTest returns the table as package query sees it.
func (t *Table) QueryTableForTest() query.Table { return t.Pinned().queryTable() }

// TableForTest makes a table that cannot do I/O.
func (c *Client) TableForTest(name string) *Table { return &Table{c: c, name: name} }

// Resting reports that nothing is being fetched, ahead or on demand.
func (s *Scanner) Resting() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.fetching
}

// DecodeForTest decodes a page and frees its memory.
func (s *Scanner) DecodeForTest(body []byte) (rows int, err error) {
	a, err := (&pegasusSource{Scanner: s}).decode(new(pendingCall), body)
	if err != nil {
		return 0, err
	}
	rows = len(a.rows)
	a.memory.free()
	return rows, nil
}

// CloseAsAFetchBegins closes the scanner in the moment between the decision to fetch and the fetch,
// in which the caller of Next is already running.
func (s *Scanner) CloseAsAFetchBegins() error {
	s.mu.Lock()
	s.fetching = true
	s.mu.Unlock()
	defer s.fetch()
	return s.Close()
}
