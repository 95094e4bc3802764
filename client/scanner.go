package client

import (
	"context"
	"errors"
	"io"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
)

// This file is the half of Scanner that delivers rows; scansource.go obtains them. A scanner buffers at
// most two pages, the one being delivered and a prefetched one. Callers that find no rows wait in a
// FIFO queue. A long scan requests two more pages; see scanahead.go.

// ErrScannerClosed is given by a scanner after Close.
var ErrScannerClosed = errors.New("scanner closed")

// The numbers of records fetched at a time. Servers cap them at 1,000, except that Arion's give an unordered
// scanner up to 8,000 within 512 KB.
const defaultPage, longPage = 500, 4000

// ScanOptions says what a scanner delivers. The zero value delivers everything.
type ScanOptions struct {
	PageSize   int // records fetched at a time; 0 = 500, or 4,000 for an unordered scanner on Arion
	NoValue    bool
	SortKeys   Filter
	HashKeys   Filter
	Expiry     bool // fill in Row.Expires
	NoPrefetch bool // do not fetch the next page while this one is consumed
	// Reuse is for long scans: rows and their bytes are the caller's only until the
	// scanner is asked for more, and serve for later pages then. Such a scanner
	// belongs to one goroutine.
	Reuse bool
	// Reverse makes Scan begin at the end of its range and deliver the highest sort key first, which
	// is the newest if sort keys are times. The range keeps its meaning: Start is the lower bound.
	Reverse bool `json:",omitempty"`
	// SameWhere makes page tokens continue only under the same filter of Where, with the same parameters.
	// Call Where before ContinueAt then.
	SameWhere bool `json:",omitempty"`
}

// owned copies the patterns, which are needed again whenever a scan is opened.
func (o ScanOptions) owned() ScanOptions {
	o.SortKeys.Pattern, o.HashKeys.Pattern = clone(o.SortKeys.Pattern), clone(o.HashKeys.Pattern)
	return o
}

// Row is one record from a scanner. The slices are the caller's to keep, but for
// ScanOptions.Reuse.
type Row struct {
	HashKey, SortKey, Value []byte
	// Expires is when the record dies, with ScanOptions.Expiry; zero = never.
	Expires time.Time
	// Permanent makes SetRows and SetRowIfAbsent write a row that has no Expires with the TTL Permanent.
	Permanent bool
}

// Scanner delivers records in order of their keys, page by page. When a leader
// changes, a connection breaks or the server forgets the scan, it goes on from
// the last record by itself: nothing is lost and nothing comes twice. Records
// written while it runs may or may not be seen.
//
// An error from Next is not the end: the next call tries again from the same
// place. A scanner may be used from several goroutines; each record goes to one.
type Scanner struct {
	scannerExtension

	t *Table // pinned, and shared by the scanners that are made together
	o ScanOptions
	// origin is the handle that has made the scanner. Resume and ContinueAt begin from it anew.
	origin *Table
	// hashKey and bounds are set for an ordered scanner.
	ordered bool
	hashKey []byte
	bounds  Range

	// slots are those that an unordered scanner goes through, in order.
	slots key.Slots
	// where is the filter of Where, or nil.
	where *expr.Filter
	// whereOfCursor is set if where has come from a cursor. Where then replaces it, so that a program which gives its
	// filter again for each page does not pile up copies.
	whereOfCursor bool
	// now is the time of now() in where, in Unix nanoseconds, or 0 if that does not use it.
	now int64
	// former is set if where was stored in a cursor before release.Terms. It keeps its results, so only the client can
	// evaluate it.
	former bool
	// token is the origin of the page token at which the scanner began. Only an answer tells whether its table still
	// has the name.
	token query.Origin

	mu sync.Mutex
	// delivered is the position after the last row given to a caller. Cursor saves it.
	delivered place
	page      // delivered next
	next      *page
	lent      *memory // of the rows delivered last, with Reuse
	// fetching is set while a fetch runs. That fetch owns at and source, and accesses them without mu.
	fetching bool
	at       position   // of the fetching, which is ahead of the delivery
	source   pageSource // nil before the first fetch
	queue    []*pageRequest
	requests int
	ended    bool
	closed   bool
}

// place is where a scan goes on: behind a record, or where a slot begins. The place of a
// record tells its slot, so that it means the same whatever partitions the table has.
type place struct {
	After []byte `json:",omitempty"` // encoded key
	Slot  uint32 `json:",omitempty"` // if After is empty
}

func (p place) slot() uint16 {
	hash, err := key.HashOf(p.After)
	if err != nil {
		return uint16(p.Slot)
	}
	return key.SlotOf(hash)
}

// position is how far a scanner has fetched.
type position struct {
	place
	over bool // nothing is left to fetch
}

// page is records that were fetched, and what follows them.
type page struct {
	rows   []Row
	memory *memory // of rows
	end    place   // behind rows
	last   bool    // of the scan
}

// pageRequest is a caller that waits for rows, at most max of them.
type pageRequest struct {
	s   *Scanner
	max int
	d   *Deferred[[]Row]
}

// Scan makes a scanner over the records of a hash key, in order of the sort key.
// A record must pass the filters of both r and o. It does no I/O; a bad argument is reported by the first Next.
func (t *Table) Scan(hashKey []byte, r Range, o ScanOptions) *Scanner {
	if o.SortKeys.Type == NoFilter && len(o.SortKeys.Pattern) == 0 {
		o.SortKeys, r.Filter = r.Filter, Filter{}
	}
	return &Scanner{t: t.Pinned(), origin: t, o: o.owned(), ordered: true, hashKey: clone(hashKey), bounds: r.owned()}
}

// UnorderedScanners makes scanners that together deliver the whole table, each record
// once: at most maxSplit of them, to be run in parallel. The records of a hash key come
// together, in order of their sort keys.
func (t *Table) UnorderedScanners(ctx context.Context, maxSplit int, o ScanOptions) ([]*Scanner, error) {
	if maxSplit < 1 {
		return nil, invalid("scan", t.name, "the number of scanners must be at least 1 (got %d)", maxSplit)
	}
	snap, err := t.routing(ctx)
	if err != nil {
		return nil, err
	}
	count := uint64(snap.Count)
	n := min(uint64(maxSplit), count)
	scanners := make([]*Scanner, n)
	for i := range n {
		const all = key.SlotCount
		scanners[i] = t.scanSlots(key.Slots{From: uint32(i * count / n * (all / count)), To: uint32((i + 1) * count / n * (all / count))}, o)
	}
	for _, s := range scanners { // together they are one read
		s.t = scanners[n-1].t
	}
	return scanners, nil
}

// PartitionScanner makes a scanner that delivers what is in a partition now.
func (t *Table) PartitionScanner(ctx context.Context, index int, o ScanOptions) (*Scanner, error) {
	snap, err := t.routing(ctx)
	if err != nil {
		return nil, err
	}
	if index < 0 || index >= int(snap.Count) {
		return nil, invalid("scan", t.name, "partition %d does not exist: the table has %d partitions", index, snap.Count)
	}
	return t.scanSlots(key.PartitionSlots(int32(index), snap.Count), o), nil
}

func (t *Table) scanSlots(slots key.Slots, o ScanOptions) *Scanner {
	s := &Scanner{t: t.forNewRead(), origin: t, o: o.owned(), slots: slots}
	s.beginAt(place{Slot: slots.From})
	return s
}

func (s *Scanner) beginAt(p place) {
	s.delivered = p
	s.at.place = place{After: clone(p.After), Slot: p.Slot}
}

func clone(b []byte) []byte { return append([]byte(nil), b...) }

// Next gives the next record, or io.EOF after the last.
func (s *Scanner) Next(ctx context.Context) (Row, error) {
	s.mu.Lock()
	if len(s.queue) == 0 && len(s.rows) > 0 && !s.closed && ctx.Err() == nil {
		rows := s.takeLocked(1)
		s.mu.Unlock()
		return rows[0], nil
	}
	s.mu.Unlock()
	rows, err := toolScanner{s}.NextPageOf(ctx, 1)
	if err != nil {
		return Row{}, err
	}
	return rows[0], nil
}

// NextAsync is Next without waiting.
func (s *Scanner) NextAsync() *Deferred[Row] {
	return Then(s.pageAsync(1), func(rows []Row) (Row, error) { return rows[0], nil })
}

// NextPage gives the records that are there, at least one, or io.EOF.
func (s *Scanner) NextPage(ctx context.Context) ([]Row, error) {
	return toolScanner{s}.NextPageOf(ctx, 0)
}

func (s toolScanner) NextPageOf(ctx context.Context, limit int) ([]Row, error) {
	if ctx.Err() != nil && !s.isOver() { // a slow reader never waits, since the next page is always there
		return nil, ctx.Err()
	}
	rows, err := waitOrCancel(ctx, s.pageAsync(limit))
	if ctx.Err() != nil && errors.Is(err, ErrCanceled) {
		err = ctx.Err()
	}
	return rows, err
}

func (s *Scanner) isOver() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ended || s.closed
}

// NextPageAsync is NextPage without waiting.
func (s *Scanner) NextPageAsync() *Deferred[[]Row] { return s.pageAsync(0) }

// Rows iterates over the records that are left. An error ends the iteration as
// its last pair. Leaving the loop early leaves the scanner where it stands.
func (s *Scanner) Rows(ctx context.Context) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		for {
			row, err := s.Next(ctx)
			if err == io.EOF {
				return
			}
			if !yield(row, err) || err != nil {
				return
			}
		}
	}
}

// Close ends the scanner and frees what the server holds for it. Calls that wait
// fail with ErrScannerClosed. Not closing costs the server a context for some
// minutes, unless the scan went to its end.
func (s *Scanner) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	queue := s.queue
	s.queue, s.rows, s.next = nil, nil, nil
	// A page on its way brings a new context, freed when it arrives.
	idle := !s.fetching
	s.mu.Unlock()
	if idle {
		s.dropSource()
	}
	for _, r := range queue {
		r.d.fire(nil, ErrScannerClosed)
	}
	return nil
}

// requestsPerYield is how often a request is served by another goroutine. A slow loop of NextAsync and ThenAsync would
// otherwise find every result ready, and recurse through the whole scan.
const requestsPerYield = 128

func (s *Scanner) pageAsync(limit int) *Deferred[[]Row] {
	r := &pageRequest{s: s, max: limit, d: &Deferred[[]Row]{chain: chain{exec: s.t.c.exec}}}
	r.d.chain.source = r
	r.d.chain.join(s.t.c)
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		r.d.fire(nil, ErrScannerClosed)
		return r.d
	}
	s.queue = append(s.queue, r)
	s.requests++
	if s.requests%requestsPerYield == 0 {
		go s.serveAndUnlock()
		return r.d
	}
	s.serveAndUnlock()
	return r.d
}

// cancel takes a waiting request out of the queue.
func (r *pageRequest) cancel(cause error) {
	r.s.mu.Lock()
	i := slices.Index(r.s.queue, r)
	if i >= 0 {
		r.s.queue = slices.Delete(r.s.queue, i, i+1)
	}
	r.s.mu.Unlock()
	if i >= 0 {
		r.d.fire(nil, &Error{Op: "scan", Table: r.s.t.name, Partition: -1, Kind: ErrCanceled, Cause: cause})
	}
}

// serveAndUnlock hands the buffered rows to the waiting requests in order, and starts a fetch if
// somebody still waits or prefetching is on. Results are fired and the fetch begins only after mu
// is released, because either may call back into the scanner on this goroutine.
func (s *Scanner) serveAndUnlock() {
	type delivery struct {
		r    *pageRequest
		rows []Row
		err  error
	}
	var out []delivery
	for len(s.queue) > 0 {
		if len(s.rows) == 0 && !s.turnLocked() {
			if !s.ended {
				break
			}
			s.takeBackLocked(nil)
			out = append(out, delivery{s.queue[0], nil, io.EOF})
		} else if len(s.rows) > 0 {
			out = append(out, delivery{s.queue[0], s.takeLocked(s.queue[0].max), nil})
		} else {
			continue // an empty page, the last
		}
		s.queue = s.queue[1:]
	}
	fetch := !s.fetching && !s.at.over && !s.closed && s.next == nil && (len(s.queue) > 0 || !s.o.NoPrefetch)
	s.fetching = s.fetching || fetch
	s.mu.Unlock()
	for _, d := range out {
		d.r.d.fire(d.rows, d.err)
	}
	if fetch {
		s.fetch()
	}
}

// turnLocked goes on to the fetched page, if there is one.
func (s *Scanner) turnLocked() bool {
	if s.next == nil {
		return false
	}
	s.page, s.next = *s.next, nil
	if len(s.rows) == 0 {
		s.emptiedLocked()
	}
	return true
}

// emptiedLocked notes that a page was delivered whole.
func (s *Scanner) emptiedLocked() { s.delivered, s.ended = s.end, s.last }

// takeLocked delivers rows, at most limit of them if that is not 0.
func (s *Scanner) takeLocked(limit int) []Row {
	n := len(s.rows)
	if limit > 0 {
		n = min(n, limit)
	}
	rows := s.rows[:n:n]
	s.rows = s.rows[n:]
	s.takeBackLocked(s.memory)
	if len(s.rows) == 0 {
		s.emptiedLocked()
		return rows
	}
	last := &rows[n-1]
	s.delivered.After = key.Append(s.delivered.After[:0], last.HashKey, last.SortKey)
	return rows
}

// takeBackLocked records that the caller now borrows rows from m, which may be nil, and recycles
// the page borrowed before. It does nothing without ScanOptions.Reuse.
func (s *Scanner) takeBackLocked(m *memory) {
	if !s.o.Reuse || s.lent == m {
		return
	}
	s.lent.free()
	s.lent = m
}
