package query

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

const (
	// changeBatch is the number of records between two reports of progress.
	changeBatch = 256
	// firstStep is the number of records after which a run with a Timeout first looks at the time.
	firstStep = 16
	// maxWrites bounds the writes of a Change that are in flight.
	maxWrites = 64
	// writeGrace is the time that writes in flight get after their context has ended, so that their outcomes are known.
	writeGrace = 2 * time.Second
)

// Change deletes or updates the records of a query. Each record gets a write of its own, whose condition is the query's
// filter, so a record that has stopped matching since it was read stays as it is.
//
// Every record that matches throughout is reached once, or else Tally.MayHaveMissed is set. See changekeys.go.
type Change struct {
	// Update is nil to delete.
	Update *expr.Update
	// Options confine the query further.
	Options Options
	// DryRun only counts the records that match.
	DryRun bool
	// Write applies the write of one record at most once, to the table that was read. It is called concurrently.
	Write func(context.Context, *kv.Txn) (Outcome, error)
	// Progress, unless nil, gets the totals after each batch. Its error ends the run.
	Progress func(Tally) error
	// Batch, if positive, lowers the number of records in a batch.
	Batch int
	// Checkpoint, unless nil, is called after each batch of an update without a limit, also if that was cut short. It
	// gets the Query.Cursor for the records that have not been tried, or "" if a write has ended the run.
	Checkpoint func(cursor string)
	// Timeout, unless 0, pauses the run after about that time with a Tally.Cursor. A query with a limit never pauses.
	Timeout time.Duration
}

// Outcome is what has become of the write of one record.
type Outcome uint8

// The outcomes. The last three come with an error, and the last two end the run.
const (
	Changed  Outcome = iota
	Skipped          // the record no longer matches
	Rejected         // not applied, for a reason that concerns only this record
	Failed           // not applied
	Unknown          // perhaps applied
)

// Tally counts the records of a Change. Except in a dry run, Matched is the sum of the other counts.
type Tally struct {
	Matched, Changed, Skipped, Failed, Unknown int64
	// Index is the name of the index that was used, if any.
	Index string
	// Cursor is set if the run has paused, and continues it as Query.Cursor.
	Cursor string
	// MayHaveMissed says that writers can have moved matching records past the run, which was not allowed to scan.
	MayHaveMissed bool
	// FirstFailure is the error of the first rejected record, and names it.
	FirstFailure error
}

// Key names a record.
type Key struct{ HashKey, SortKey []byte }

// changeRun is a Change under way.
type changeRun struct {
	*Change
	table  Table
	query  Query
	filter *expr.Filter
	began  time.Time
	tally  Tally
}

// Run carries the change out, for at most q.Limit matches. The tally is also valid with an error.
// Rejected records alone cause no error.
func (c *Change) Run(ctx context.Context, t Table, q Query) (Tally, error) {
	switch {
	case q.Where == "":
		return Tally{},
			refuse(ErrInvalid, "an update or delete by filter needs a filter; use exists($value) to match every record")
	case len(q.Fields) > 0:
		return Tally{}, refuse(ErrInvalid, "an update or delete by filter cannot return fields")
	}
	filter, err := expr.ParseFilter(q.Where, q.Args...)
	if err != nil {
		return Tally{}, &Refusal{ErrInvalid, err}
	}
	q.NoValue = true
	var owesSweep bool
	q.Cursor, owesSweep = strings.CutPrefix(q.Cursor, sweepCursorMark)
	r := &changeRun{Change: c, table: t, query: q, filter: filter, began: time.Now()}
	switch {
	case c.DryRun:
		err = r.count(ctx)
	case strings.HasPrefix(q.Cursor, keyCursorMark):
		err = r.byKeys(ctx, q.Cursor)
	default:
		err = r.byPages(ctx, q.Cursor, owesSweep)
	}
	return r.tally, err
}

func (r *changeRun) count(ctx context.Context) error {
	run, err := NewWith(r.table, r.query, r.Options)
	if err != nil {
		return err
	}
	r.tally.Matched, err = run.Count(ctx)
	r.tally.Index = run.Index
	return err
}

// sweepCursorMark precedes the cursor of a delete that has begun without a cursor, and has to end with a sweep.
const sweepCursorMark = "s."

// left returns the number of matches that the query's limit still allows.
func (r *changeRun) left() int { return cmp.Or(r.query.Limit, math.MaxInt) - int(r.tally.Matched) }

// byPages alternates between reading a page and changing its records. If a delete may have missed records that way,
// it ends with a sweep: byKeys deletes the matches that are left.
func (r *changeRun) byPages(ctx context.Context, cursor string, owesSweep bool) error {
	fromStart := cursor == "" || owesSweep // the records before a query's cursor must stay
	for {
		run, keys, next, err := r.readPage(ctx, cursor)
		if err != nil {
			return err
		}
		if r.Update != nil && (run.Index != "" || len(r.query.OrderBy) > 0) {
			return r.byKeys(ctx, cursor)
		}
		r.tally.Index = cmp.Or(run.Index, r.tally.Index)
		err = r.change(ctx, keys, func(last []byte) string {
			return run.cursorAt(boundOf(startingBehind(last, r.query.Reverse), r.query.Reverse))
		})
		if err != nil || r.left() == 0 {
			return err
		}
		paged := cursor != "" || next != ""
		owesSweep = owesSweep || run.torn || (paged && (run.movesInIndex() || run.movesInOrder()))
		sweeps := owesSweep && fromStart && r.tally.Failed == 0 // it would count rejected records again
		switch {
		case next != "" && !r.shouldPause():
			cursor = next
			continue
		case sweeps && next == "":
			return r.byKeys(ctx, "")
		case sweeps && release.ElementWise.In(run.description.Level): // so every server knows the mark
			r.tally.Cursor = sweepCursorMark + next
		default:
			r.tally.Cursor, r.tally.MayHaveMissed = next, owesSweep
		}
		return nil
	}
}

func (r *changeRun) readPage(ctx context.Context, cursor string) (run *Run, keys []Key, next string, err error) {
	q := r.query
	q.Cursor, q.Patience = cursor, r.Timeout
	q.Limit = min(r.left(), r.step(defaultPage))
	if run, err = NewWith(r.table, q, r.Options); err != nil {
		return nil, nil, "", err
	}
	records, next, err := run.Page(ctx)
	keys = make([]Key, len(records))
	for i := range records {
		keys[i] = Key{records[i].HashKey, records[i].SortKey}
	}
	return run, keys, next, err
}

func (r *changeRun) mayPause() bool { return r.Timeout > 0 && r.query.Limit == 0 }

func (r *changeRun) shouldPause() bool { return r.mayPause() && time.Since(r.began) >= r.Timeout }

// step returns how many records to change before the next chance to pause. Under a throttle, a full step could outlast
// the request. So steps double, and none takes much longer than all those before it.
func (r *changeRun) step(full int) int {
	if !r.mayPause() {
		return full
	}
	return min(full, firstStep+int(r.tally.Matched))
}

// change writes records in batches. cursorBehind returns the cursor by which an update goes on after a stored key.
func (r *changeRun) change(ctx context.Context, keys []Key, cursorBehind func(last []byte) string) error {
	size := changeBatch
	if r.Batch > 0 {
		size = min(size, r.Batch)
	}
	for batch := range slices.Chunk(keys, size) {
		before := r.tally
		err := r.tally.WriteEach(ctx, batch, r.write)
		tried := batch[:r.tally.Matched-before.Matched]
		switch {
		case r.Checkpoint == nil || r.Update == nil || r.query.Limit > 0 || len(tried) == 0:
		case err != nil && (r.tally.Unknown > 0 || r.tally.Failed > before.Failed):
			r.Checkpoint("")
		default:
			last := tried[len(tried)-1]
			r.Checkpoint(cursorBehind(key.AppendStored(nil, last.HashKey, last.SortKey)))
		}
		if err == nil && r.Progress != nil {
			err = r.Progress(r.tally)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *changeRun) write(ctx context.Context, k Key) (Outcome, error) {
	return r.Write(ctx, GuardedWrite(k, r.Update, kv.Condition{Test: kv.IfMatch, Operand: r.filter.Encoded()}))
}

// GuardedWrite returns the write that updates a record, or deletes it if update is nil, provided that the record exists
// and passes the conditions. Their sort keys are ignored.
func GuardedWrite(k Key, update *expr.Update, conditions ...kv.Condition) *kv.Txn {
	mutation := kv.Mutation{Kind: kv.KindRemove, SortKey: k.SortKey}
	if update != nil {
		mutation.Kind, mutation.Value = kv.KindPatch, update.Encoded()
	}
	conditions = append([]kv.Condition{{Test: kv.IfExists}}, conditions...)
	for i := range conditions {
		conditions[i].SortKey = k.SortKey
	}
	return &kv.Txn{HashKey: k.HashKey, If: conditions, Then: []kv.Mutation{mutation}}
}

// WriteEach calls write for the keys, several at a time, and counts the outcomes. It starts no further write once ctx
// or an outcome has ended the run, and returns that error. The error of an unknown outcome takes precedence.
func (t *Tally) WriteEach(ctx context.Context, keys []Key, write func(context.Context, Key) (Outcome, error)) error {
	writing, cancel := withGrace(ctx)
	defer cancel()
	w := &writeQueue{tally: t, keys: keys}
	var workers panics.WaitGroup
	for range min(len(keys), maxWrites) {
		workers.Go(func() {
			for k, ok := w.take(ctx); ok; k, ok = w.take(ctx) {
				outcome, err := write(writing, k)
				w.record(k, outcome, err)
			}
		})
	}
	workers.Wait()
	return w.err
}

// withGrace returns a context that ends writeGrace after ctx.
func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(writeGrace, cancel) })
	return longer, func() {
		stop()
		cancel()
	}
}

// writeQueue hands keys to the workers of WriteEach, and takes their outcomes.
type writeQueue struct {
	mu    sync.Mutex
	tally *Tally
	keys  []Key
	err   error // that has ended the run
}

func (w *writeQueue) take(ctx context.Context) (k Key, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.keys) == 0 {
		return k, false
	}
	w.err = cmp.Or(w.err, ctx.Err())
	k, w.keys = w.keys[0], w.keys[1:]
	return k, w.err == nil
}

func (w *writeQueue) record(k Key, outcome Outcome, err error) {
	if err != nil {
		err = fmt.Errorf("record %.64q %.64q: %w", k.HashKey, k.SortKey, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	t := w.tally
	t.Matched++
	switch outcome {
	case Changed:
		t.Changed++
	case Skipped:
		t.Skipped++
	case Rejected:
		t.Failed++
		t.FirstFailure = cmp.Or(t.FirstFailure, err)
	case Failed:
		t.Failed++
		w.err = cmp.Or(w.err, err)
	case Unknown:
		t.Unknown++
		w.err = err
	}
}
