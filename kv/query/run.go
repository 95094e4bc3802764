package query

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

const (
	// maxCalls is the maximum number of shards that an index query reads concurrently. maxScans is the same
	// limit for a scan.
	maxCalls = 64
	maxScans = 8
	// maxPageBytes is the default for Options.MaxBytes, the size limit of a page.
	maxPageBytes = 16 << 20
)

// Table gives a Run access to a table.
type Table struct {
	Name   string
	Layout *Layout
	// Ask sends a request to the shard that holds its first slot. It is called concurrently, and the results
	// must remain valid after later calls.
	Ask func(context.Context, *kv.Select) (Answer, error)
	// Describe is called before Ask, and all calls to Ask must then go to the same table. If Describe is nil,
	// the table number is unknown.
	Describe func(context.Context) (Description, error)
	// Refresh, if not nil, is called before a query is rejected because of its Description, which may be stale.
	Refresh func(context.Context)
	// ServerOf, if not nil, returns the server that is believed to lead the shard of a slot, or "" if that is
	// unknown.
	ServerOf func(slot uint16) string
	// SealKey, if not nil, returns the secret with which tokens are encrypted, or nil if there is none.
	// If fresh is true, it must bypass its cache.
	SealKey func(ctx context.Context, fresh bool) []byte
	// Reserve, if not nil, is called before a query with many groups uses more memory. If it returns false, the query
	// makes more passes over the records instead, or fails.
	Reserve func(bytes int) bool
	// Note, if not nil, is stored in the cursors, and can be read back with NoteOf.
	Note *string
}

// Description is the information that a Run needs before it sends any request.
type Description struct {
	// Number is the table's random number, or 0 if it is unknown.
	Number int64
	// Level is the cluster's release level, or 0 if it is unknown.
	Level int32
}

// Answer is one page of results from a shard.
type Answer struct {
	kv.Selected
	Rows []kv.Row
	// Table is the number of the table that replied, or 0 if it is the table in the Description.
	Table int64
}

// Check returns an error if the answer reports an obstacle or comes from the wrong shard. q must be the
// corresponding request.
func (a *Answer) Check(q *kv.Select) error {
	if a.Obstacle == kv.NoObstacle && q.Settled && q.Chosen != a.IndexID {
		a.Obstacle = kv.IndexChanged
	}
	if err := refusalOf(q, &a.Selected); err != nil {
		return err
	}
	if !a.Shard.Has(uint16(q.Slots.From)) {
		return fmt.Errorf("%w: the shard %v replied to a request for the slots %v", kv.ErrWire, a.Shard, q.Slots)
	}
	return nil
}

// Left returns the part of the given range of positions that remains to be read after this page. The Next field
// of a must not be empty.
func (a *Answer) Left(positions expr.Span, reverse bool) expr.Span {
	if reverse {
		positions.To = above(a.Next)
	} else {
		positions.From = bytes.Clone(a.Next)
	}
	return positions
}

// Record is a record returned by a query.
type Record struct {
	HashKey, SortKey []byte
	kv.Record
}

// Run is a validated query that is ready to execute. Call exactly one of its methods, once.
//
// Only the caller's goroutine modifies a Run, and no request outlives the call to fetch that sent it. Between
// calls to fetch, these invariants hold:
//
//   - Every slot that may still contain a match belongs to exactly one stream.
//   - A stream's rows are in the query's order, and precede its unread positions. Its earlier matches have
//     been delivered, or added to count, top or merger.
//   - While planned is true, all processed replies used the index request.Chosen. Switching to another index
//     restarts the query and discards those replies. A switch requires mayChoose, which is cleared when the
//     first record is delivered.
//   - A merge delivers a record only when no stream can contain an earlier record, so last is sufficient for
//     a cursor.
//   - At most one request has kv.TurnFirst, so a throttle counts the query only once.
type Run struct {
	// Index is the name of the index that was used. Examined is the number of records or index entries that
	// were tested.
	Index    string
	Examined int64
	// Repeated is the number of examined entries that were redundant, because their record was already found
	// through another element of the indexed array.
	Repeated int64

	// The query itself; see compile.go.
	table      Table
	options    Options
	request    kv.Select
	now        time.Time // of now()
	readsClock bool      // the query uses now(), so its cursors must keep that time
	hashSlots  []uint16  // slots of the hash keys that the query is restricted to, if any
	order      *order
	firsts     bool // see Query.FirstPerHashKey
	fold       *fold
	groups     *groupList
	limit      int
	timeout    time.Duration

	// The position at which the query resumes; see cursor.go.
	description Description
	selection   []byte
	token       Token
	progress    []shardStream
	last        []byte // position of the last merged record

	// The choice of index; see fetch.go.
	planned   bool // a shard has replied with its plan
	ordering  ordering
	reason    string
	mayChoose bool      // the query may still switch to another index
	refusals  []uint64  // indexes that some shard did not have ready
	refusedBy key.Slots // the last shard that rejected an index
	notReady  error     // the error for an index that was skipped as not ready

	// Whether concurrent writes may have hidden a match; see moved.go.
	perShard   bool // request all wanted records from each shard, in a separate request
	stopIfTorn bool
	torn       bool

	// The progress of the read.
	began    time.Time
	turn     kv.Turn // for the next request
	wanted   int     // number of records still to be delivered
	streams  []*shardStream
	ahead    readAhead
	top      topList
	sortsAll bool // some shard reads all its matches for every pass of a sort
	keep     int  // the most rows that the shards were last asked to keep in a sorted reply
	maxReply int  // the size at which a shard must end a reply for the external sort
	merger   *groupMerger
	count    int64
	built    uint32             // number of slots for which the index is built
	shards   map[key.Slots]bool // shards that have replied, for Explain
}

// start completes the request for the given mode, and sends the query's initial requests;
// see Run.open.
func (r *Run) start(ctx context.Context, mode kv.SelectMode) error {
	q := &r.request
	q.Mode, r.began = mode, time.Now()
	r.wanted = cmp.Or(r.limit, math.MaxInt)
	r.mayChoose = q.Index == "" && !q.Settled
	if r.fold != nil {
		if mode != kv.SelectFold && mode != kv.SelectPlan {
			return refuse(ErrInvalid, "a query with groups or aggregates returns no records")
		}
		q.Fold, r.wanted = r.fold.encode(), math.MaxInt
	}
	if r.firsts && mode != kv.SelectPlan {
		q.Mode, q.NoValues = kv.SelectFirsts, q.NoValues || mode == kv.SelectCount
	}
	if err := r.describeAfresh(ctx); err != nil {
		return err
	}
	if err := r.resumeProgress(ctx); err != nil {
		return err
	}
	if r.order != nil && r.turn != kv.TurnResumed { // a cursor keeps the rule of its first page
		r.order.exact = release.Ranks.In(r.description.Level)
	}
	q.ForChange = r.options.forChange && release.Terms.In(r.description.Level)
	unordered := r.order == nil && r.fold == nil && mode != kv.SelectCount
	if len(q.HashKey) > 0 && q.Where != nil && r.mayChoose && unordered {
		r.order = new(order) // lets the shard find a few records through an index, and sort them by key
	}
	q.HideParameters()
	r.restart()
	if r.options.ExternalSort.isComplete() {
		return nil
	}
	return r.open(ctx)
}

// describeAfresh is like describe, but refreshes the description before it rejects the query.
func (r *Run) describeAfresh(ctx context.Context) error {
	err := r.describe(ctx)
	if r.table.Refresh != nil && errors.Is(err, ErrTableChanged) {
		r.table.Refresh(ctx)
		err = r.describe(ctx)
	}
	return err
}

// describe fetches the table's number, and validates the cursor against it.
func (r *Run) describe(ctx context.Context) (err error) {
	if r.table.Describe != nil {
		if r.description, err = r.table.Describe(ctx); err != nil {
			return err
		}
	}
	return r.checkTable()
}

// byIndex reports whether the query is known to use an index, so that positions are index positions.
func (r *Run) byIndex() bool {
	return (r.request.Index != "" || r.request.Chosen != 0) && r.request.Mode != kv.SelectMissing
}

// listsRecords reports whether the shards are asked for records.
func (r *Run) listsRecords() bool {
	return r.request.Mode == kv.SelectRecords || r.request.Mode == kv.SelectFirsts
}

// reduces reports whether the shards are known to return partial aggregates or top-N lists (see Reducer), rather
// than plain records.
func (r *Run) reduces() bool { return r.fold != nil || r.ordering.has(needsSort) }
