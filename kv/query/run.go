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
	// maxCalls bounds the shards that are asked at once by an index, and maxScans those that are scanned at once.
	maxCalls = 64
	maxScans = 8
	// maxPageBytes bounds the records of a page, unless Options.MaxBytes does.
	maxPageBytes = 16 << 20
)

// Table is what a Run needs of a table.
type Table struct {
	Name   string
	Layout *Layout
	// Ask takes a request to the shard of its first slot. It is called concurrently, and its results must stay valid.
	Ask func(context.Context, *kv.Select) (Answer, error)
	// Describe is called before Ask, whose calls must all go to one table. nil stands for level 9 and no number.
	Describe func(context.Context) (Description, error)
	// Refresh, unless nil, is called before a query is refused for its Description, which may be stale.
	Refresh func(context.Context)
	// ServerOf, unless nil, names the server that is believed to lead the shard of a slot, or returns "".
	ServerOf func(slot uint16) string
	// SealKey, unless nil, returns the secret that seals tokens, or nil if the meta servers are too old to have one.
	// fresh asks it to pass over its cache.
	SealKey func(ctx context.Context, fresh bool) []byte
	// OwnCursors says that no server reads the cursors, so they have the newest form at any level.
	OwnCursors bool
	// Note, unless nil, goes into the cursors, where NoteOf finds it.
	Note *string
	// DropsHints says that Ask keeps kv.Hints from servers that do not know them, so it is told the Turn at any level.
	DropsHints bool
}

// Description is what a Run has to know before it asks.
type Description struct {
	// Number is the table's random number, or 0 if it is not known.
	Number int64
	// Level is the cluster's release level.
	Level int32
}

// Answer is one shard's page.
type Answer struct {
	kv.Selected
	Rows []kv.Row
	// Table is the number of the table that has answered, or 0 if that is the described one.
	Table int64
}

// Check returns the error of an answer to q that has an obstacle, or comes from the wrong shard.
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

// Left returns those of the positions that a page with a Next has not examined.
func (a *Answer) Left(positions expr.Span, reverse bool) expr.Span {
	if reverse {
		positions.To = above(a.Next)
	} else {
		positions.From = bytes.Clone(a.Next)
	}
	return positions
}

// Record is a record that a query has found.
type Record struct {
	HashKey, SortKey []byte
	kv.Record
}

// Run is a query that is ready to run. Call one of its methods, once.
//
// Only the caller's goroutine changes a Run, and no request outlives the call of fetch that has sent it. Between those
// calls, these invariants hold:
//
//   - Each slot that may still have a match belongs to exactly one of the streams.
//   - A stream's rows are in the order of the query, and precede the positions that it has left. Its earlier matches
//     have been delivered, or added to count, top or grouping.
//   - While planned is true, all answers that have been taken are by the index request.Chosen. Turning to another index
//     restarts the query, which forgets them. That needs mayChoose, which ends with the first delivered record.
//   - A merge delivers a record only when no stream can have an earlier one, so last suffices for a cursor.
//   - At most one request has kv.TurnFirst, so a throttle counts the query once.
type Run struct {
	// Index is the name of the index that was used, and Examined the number of records or index entries that were tested.
	Index    string
	Examined int64
	// Repeated counts those entries that belong to a further element of an array whose record was found anyway.
	Repeated int64
	// Left is the positions behind a Page that has a cursor. They may tell of a record that the filter excludes.
	Left expr.Span

	// What is asked; see compile.go.
	table      Table
	options    Options
	request    kv.Select
	where      *expr.Filter // without the options' tests of keys
	testsKeys  bool         // the servers cannot test those exactly
	hashSlots  []uint16     // of the hash keys to which the query is confined, if any
	order      *order
	fold       *fold
	aggregates int // of the fold that are returned
	groupOrder []groupTerm
	limit      int
	timeout    time.Duration

	// Where the query goes on; see cursor.go.
	description Description
	selection   []byte
	token       Token
	progress    []shardStream
	last        []byte // the place of the last record that was merged

	// The choice of index; see fetch.go.
	planned   bool // a shard has answered with its plan
	ordering  ordering
	reason    string
	mayChoose bool      // another index would do as well
	refusals  []uint64  // the indexes that some shard has lacked
	refusedBy key.Slots // the last of those shards
	notReady  error     // of an index that was passed over

	// Whether writers can have hidden a match; see moved.go.
	perShard   bool // each shard is asked for all that is wanted, in a request of its own
	stopIfTorn bool
	torn       bool

	// What has been read.
	began    time.Time
	turn     kv.Turn // of the next request
	wanted   int     // records that are still to be delivered
	streams  []*shardStream
	ahead    readAhead
	top      topList
	grouping *grouping
	count    int64
	built    uint32             // slots
	shards   map[key.Slots]bool // that have answered, for Explain
}

// start completes the request for a mode and for the cluster's level, and opens the query.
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
	err := r.describe(ctx)
	if r.table.Refresh != nil && (errors.Is(err, ErrTableChanged) || errors.Is(err, ErrNeedsUpgrade)) {
		r.table.Refresh(ctx)
		err = r.describe(ctx)
	}
	if err != nil {
		return err
	}
	if err := r.resumeProgress(ctx); err != nil {
		return err
	}
	switch {
	case !r.extended():
		if err := r.fitLevel9(); err != nil {
			return err
		}
	case len(q.HashKey) > 0 && q.Where != nil && r.mayChoose && r.order == nil && r.fold == nil && mode != kv.SelectCount:
		r.order = new(order) // lets the shard find a few records by an index, and sort them by their keys
	}
	q.HideParameters(r.description.Level)
	r.restart()
	return r.open(ctx)
}

// describe learns the table's number and the cluster's level, and checks the query against them.
func (r *Run) describe(ctx context.Context) (err error) {
	if r.table.Describe != nil {
		if r.description, err = r.table.Describe(ctx); err != nil {
			return err
		}
	}
	return cmp.Or(r.checkTable(), r.checkLevel())
}

// extended reports whether all servers know the extended form of a kv.Select.
func (r *Run) extended() bool { return release.Scans.In(r.description.Level) }

// byIndex reports whether positions are known to be those of an index.
func (r *Run) byIndex() bool {
	return (r.request.Index != "" || r.request.Chosen != 0) && r.request.Mode != kv.SelectMissing
}

// reduces reports whether the shards are known to answer with the rows of a Reducer.
func (r *Run) reduces() bool { return r.fold != nil || r.ordering.has(needsSort) }
