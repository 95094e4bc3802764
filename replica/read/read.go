// Package read answers reads of one shard, in the language of the store (kv).
//
// Every read of several records is bounded: by the limits of the request, and by
// time. Rows come in pages, one crossing into the engine each, sized by what the
// request can still use; values are not copied where only headers matter. Records
// are written by the protocol's own encoder, straight from the page into the reply.
//
// An error beside a status means that the engine failed. The status tells the
// client; the error is for the log and the metrics.
//
// The exceptions are kv.ErrForeign, which says that the keys belong to another shard, ErrPending, and
// engine.ErrNotInMemory from a read that was confined to Memory.
//
// Package gate is the caller. It has established beforehand that the replica may answer, and passes
// a View with each request; nothing here knows about raft. Reader.Get and Reader.GetMany serve
// point reads. Reader.Query serves lists of keys (lookup.go), the objects of Redis (inspect.go) and transactional reads
// (txn.go). It translates ranges (query.go), selects (select.go) and finds (find.go) into a plan (plan.go), which one
// loop runs (walk.go). Scans that continue over several requests are kept in scan.go and contexts.go.
// A "crossing" is one call into the engine, which for RocksDB is a cgo call.
package read

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/record"
)

// Source is what reads need of an engine.Engine.
type Source interface {
	engine.Reader
	NewSnapshot(o engine.SnapshotOptions) (engine.Snapshot, error)
}

// View is the state one request reads.
//
// It is not a snapshot: each call into Engine sees what has been applied by then. A walk that needs more than
// one iterator, or lookups, takes a snapshot.
type View struct {
	Engine Source
	// NowSec decides expiry, in seconds since 2016. It follows the node's clock as well as the
	// shard clock, so that records also expire in a shard that nobody writes to.
	NowSec uint32
	// NowMS is the same moment in Unix milliseconds.
	NowMS uint64
	// PendingMS, unless it is 0, is the time of an overdue write that may still extend a record's life. See Checked.
	PendingMS uint64
	// Paged says that the caller continues a range at kv.Rows.Next, so a page may be empty.
	Paged bool
	// Time bounds one read of several records, 0 = none.
	Time time.Duration
	// Afford, if set, takes memory for a reply that outgrows a page; false ends the read
	// as its limit of bytes does.
	Afford func(bytes int) bool
	// Slots are those that the shard has. Records in others may still be stored since
	// a split; nobody may see them.
	Slots key.Slots
	// Drops hide records that were deleted in bulk but are still stored. They must be obtained
	// before the engine is read. In the other order, a sweep could delete a record and forget its
	// rule in between, and the reader would see the record without the rule.
	Drops *kv.Drops
	Watch DropsWatch
	// Indexes are those of the shard, and Declared those that a table of model records is to have.
	Indexes  *kv.Indexes
	Declared []setting.Index
	// TimeForms, if set, must belong to the same engine as Engine, which must not be a snapshot.
	TimeForms TimeForms
	// Recent, if set, tells for how long transactions and all writes have left a slot alone.
	Recent interface {
		Quiet(slot uint16) (ofTransactions, ofWrites time.Duration)
	}
	// Shows, if set, hides records of a range from this caller, whoever has opened it. It may
	// replace the record's value.
	Shows func(stored []byte, r *kv.Record) bool
	// Conceals says that the caller of a range learns kv.Rows.Next, which must then reveal no hidden key. The caller
	// of a select always does.
	Conceals bool
	// MaxRead ends the page of a select after so many kv.Work.Bytes; 0 = no limit.
	MaxRead int
	// Neighbour, if set, opens the shard of another slot for a select. The Reader is nil unless this server can answer
	// for that shard at once.
	Neighbour func(slot uint16) (*Reader, View)
}

// moment is what says whether a stored record is there.
type moment struct {
	sec   uint32
	drops *kv.Drops
}

func (v *View) moment() moment { return moment{v.NowSec, v.Drops} }

// Reader answers the reads of one shard. It is safe for concurrent use; the fields do
// not change after the first call.
type Reader struct {
	// Contexts holds the shard's open scans.
	Contexts *Contexts
	// Clock measures time limits; nil means time.Now.
	Clock func() time.Time
	// Examined counts the rows that reads have walked in this shard, and Cost adds up their kv.Work.Cost.
	Examined, Cost atomic.Uint64

	pace pace
	// cold counts down the gets until Cold is false.
	cold atomic.Int32
}

// Get reads a record into rec, whose value is valid if the status is OK. The stored
// bytes are appended to dst and returned; the value aliases them, so reuse neither
// before the other.
func (r *Reader) Get(v View, stored, dst []byte, rec *kv.Record) ([]byte, kv.Status, error) {
	if v.Watch.Changing() { // a later wipe does not matter to one record, which was alive when the view was made
		return r.getOnSnapshot(v, stored, dst, rec)
	}
	entered := r.pace.enter()
	defer r.pace.leave(entered)
	found, status, err := r.get(v, stored, dst, rec)
	if n := len(found) - len(dst); entered && err == nil || n >= largeRecord {
		r.pace.next(1, n)
	}
	return found, status, err
}

func (r *Reader) getOnSnapshot(v View, stored, dst []byte, rec *kv.Record) ([]byte, kv.Status, error) {
	*rec = kv.Record{}
	var status kv.Status
	err := v.onSnapshot(true, func(v View) (err error) {
		dst, status, err = r.get(v, stored, dst, rec)
		return err
	})
	if err != nil {
		status = statusOf(err)
	}
	return dst, status, err
}

func (r *Reader) get(v View, encoded, dst []byte, rec *kv.Record) ([]byte, kv.Status, error) {
	*rec = kv.Record{}
	if status, err := r.check(&v, encoded); status != kv.OK {
		return dst, status, err
	}
	stored, found, err := v.Engine.Get(encoded, dst)
	r.noteLookup(v.Engine, err)
	if errors.Is(err, engine.ErrNotInMemory) { // too frequent to be described
		return dst, kv.Unreadable, err
	}
	if err != nil {
		return dst, statusOf(err), fmt.Errorf("get %x: %w", encoded, err)
	}
	if !found {
		return dst, kv.NotFound, nil
	}
	status, err := decodeLive(encoded, stored[len(dst):], v.moment(), rec)
	return stored, status, err
}

// check refuses what is no key, or that of another shard. How keys go on behind the slot is
// a matter of the table's model.
func (r *Reader) check(v *View, stored []byte) (kv.Status, error) {
	switch {
	case len(stored) <= key.SlotLen:
		return kv.Invalid, nil
	case !v.Slots.Owns(stored):
		return kv.NotFound, kv.ErrForeign
	}
	return kv.OK, nil
}

// decodeLive decodes the stored value of the key encoded. For a live record it fills rec, whose Value
// then aliases stored. An expired or dropped record is NotFound, and leaves rec unchanged.
func decodeLive(encoded, stored []byte, now moment, rec *kv.Record) (kv.Status, error) {
	var value []byte
	var err error
	if record.Plain(stored) {
		value = stored[record.HeaderLen:]
	} else if _, value, err = decodeRecord(encoded, stored); err != nil {
		return statusOf(err), err
	}
	expire, version, writtenMS := record.ExpireOf(stored), record.IndexOf(stored), record.WriteTimeOf(stored)
	if !eval.Visible(now.sec, now.drops, encoded, value, expire, version, writtenMS) {
		return kv.NotFound, nil
	}
	// One by one: a copied structure costs more than all of the above.
	rec.Value, rec.Expire, rec.Version, rec.WriteTimeMS = value, expire, version, writtenMS
	return kv.OK, nil
}

// decodeRecord is record.Decode with the error an operator needs.
func decodeRecord(encoded, stored []byte) (record.Header, []byte, error) {
	h, value, err := record.Decode(stored)
	if err != nil {
		return h, nil, corrupt(encoded, err)
	}
	return h, value, nil
}

func corrupt(encoded []byte, err error) error {
	return fmt.Errorf("record %x: %w: %w", encoded, engine.ErrCorruption, err)
}

// statusOf says to a client what an engine's error means.
func statusOf(err error) kv.Status {
	switch {
	case err == nil:
		return kv.OK
	case errors.Is(err, engine.ErrCorruption):
		return kv.Corrupt
	case errors.Is(err, engine.ErrClosed):
		return kv.Closing
	}
	return kv.Unreadable
}

// room is the memory that a growing reply may take. A page of it costs nothing, so
// that most reads never ask.
type room struct {
	afford  func(bytes int) bool
	granted int
	denied  bool
}

// replyCopies is how often the records of a reply are in memory: as they are gathered
// and as they are sent.
const replyCopies = 2

// covers reports whether a reply of so many bytes may grow.
func (r *room) covers(bytes int) bool {
	return !r.denied && (bytes < r.granted+pageBytes || r.ask(bytes))
}

// ask is the rare part of covers, which can thus be inlined.
func (r *room) ask(bytes int) bool {
	for r.afford != nil && !r.denied && bytes >= r.granted+pageBytes {
		r.denied = !r.afford(replyCopies * pageBytes)
		r.granted += pageBytes
	}
	return !r.denied
}

// timer tells when a request has used up its time.
type timer struct {
	clock    func() time.Time
	deadline time.Time
}

func (r *Reader) timer(limit time.Duration) timer {
	t := timer{clock: r.Clock}
	if t.clock == nil {
		t.clock = time.Now
	}
	if limit > 0 {
		t.deadline = t.clock().Add(limit)
	}
	return t
}

func (t timer) late() bool { return !t.deadline.IsZero() && !t.clock().Before(t.deadline) }

// scratch is memory that lives for one request.
type scratch struct {
	page  engine.Page
	picks []int    // rows of page to return
	keys  [][]byte // encoded keys of a lookup
	buf   []byte
	peak  int // most bytes page has held: it never shrinks
}

// filled is called whenever page was.
func (s *scratch) filled() { s.peak = max(s.peak, s.page.Bytes()) }

// maxIdleScratch is the largest scratch kept for the next request: a page and
// some; one huge record must not stay in memory for good.
const maxIdleScratch = 4 * pageBytes

var scratches = sync.Pool{New: func() any { return new(scratch) }}

func getScratch() *scratch { return scratches.Get().(*scratch) }

func putScratch(s *scratch) {
	if s.peak+cap(s.buf) > maxIdleScratch {
		return
	}
	clear(s.keys)
	scratches.Put(s)
}
