package query

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

const (
	// changeBatch is the number of separate writes between progress reports.
	changeBatch = 256
	// firstStep is the number of records after which a run with a Timeout first checks the elapsed time.
	firstStep = 16
	// maxWrites is the maximum number of concurrent writes of a Change.
	maxWrites = 64
	// writeGrace is how long in-flight writes may continue after their context is done, so that their outcomes
	// are known.
	writeGrace = 2 * time.Second
)

// Change deletes or updates the records that match a query. Each record is changed separately, with the
// query's filter as the condition, so a record that no longer matches by the time of its write is left
// unchanged.
//
// Every record that matches for the whole duration of the run is processed exactly once, unless
// Tally.MayHaveMissed is set. See changekeys.go.
type Change struct {
	// Update is the update to apply. If it is nil, the records are deleted.
	Update *expr.Update
	// Options further restrict the query.
	Options Options
	// DryRun only counts the matching records, without changing them.
	DryRun bool
	// Write applies the write for one record to the table that was read, at most once. It is called
	// concurrently. If the ID is zero, Write chooses one that lasts for WriteIDLife, and stores it if the outcome is
	// Unknown. Otherwise the call repeats such a write, and must use exactly that ID.
	Write func(context.Context, *kv.Txn, *kv.WriteID) (Outcome, error)
	// WriteBatch, if not nil, is like Write for a kv.Batch; see changebatch.go. It returns the results for the keys
	// that were processed, or else an error and the outcome for the whole batch.
	WriteBatch func(context.Context, *kv.Batch, *kv.WriteID) ([]Result, Outcome, error)
	// Progress, if not nil, is called with the totals after each batch. If it returns an error, the run stops.
	Progress func(Tally) error
	// Batch, if positive, is the maximum number of records per batch. With Progress, the default is 1,000.
	Batch int
	// Checkpoint, if not nil, is called after each batch of an update that has no limit, even if the batch was
	// interrupted. Its argument is what Tally.Resume would be if the run ended there.
	Checkpoint func(cursor string)
	// Timeout, if not 0, pauses the run after approximately this long, and sets Tally.Cursor. A query with a
	// limit never pauses.
	Timeout time.Duration
}

// Outcome is the result of writing one record.
type Outcome uint8

// The values of Outcome. Rejected, Failed and Unknown are accompanied by an error. Failed and Unknown also
// stop the run.
const (
	Changed  Outcome = iota
	Skipped          // the record no longer matches
	Rejected         // not applied, for a reason specific to this record
	Failed           // not applied
	Unknown          // may or may not have been applied
)

// Tally counts the records that a Change has processed. Except in a dry run, Matched is the sum of the other
// counts.
type Tally struct {
	Matched, Changed, Skipped, Failed, Unknown int64
	// Index is the name of the index that was used, if any.
	Index string
	// Cursor is set if the run has paused. Pass it as Query.Cursor to resume.
	Cursor string
	// Resume is for a run that has stopped with an error, or has ended with a FirstFailure. The same change with
	// this Query.Cursor, which may be empty, changes exactly the records that are left.
	Resume string
	// Unlisted is the number of rejected records that Resume omits, because their keys exceed its size limit.
	Unlisted int64
	// MayHaveMissed is true if concurrent writes may have moved matching records past the run's position, and
	// the run was not allowed to scan for them.
	MayHaveMissed bool
	// FirstFailure is the error for the first record that was rejected, or that has ErrForgotten. It includes the
	// record's key.
	FirstFailure error
}

// Key identifies a record.
type Key struct{ HashKey, SortKey []byte }

func (k Key) stored() []byte { return key.AppendStored(nil, k.HashKey, k.SortKey) }

// changeRun is the state of a Change in progress.
type changeRun struct {
	*Change
	table  Table
	query  Query
	filter *expr.Filter
	began  time.Time
	tally  Tally

	reader *Run   // the latest read, which identifies the query and the table
	start  string // the position at which the run began
	rest   remainder
	paused bool

	unbatched bool // the run has begun to write each record separately
}

// Run applies the change to the records that match q, up to q.Limit of them. The tally is valid even if an
// error is returned. Rejected records do not by themselves cause an error.
func (c *Change) Run(ctx context.Context, t Table, q Query) (Tally, error) {
	r, err := c.newRun(ctx, t, q)
	switch {
	case err != nil:
		return Tally{Resume: q.Cursor}, err
	case c.DryRun:
		err = r.count(ctx)
		return r.tally, err
	}
	err = r.changeAll(ctx)
	switch {
	case err == nil && r.paused:
		r.tally.Cursor = r.pauseCursor()
	case err != nil || r.tally.FirstFailure != nil || len(r.rest.failed) > 0:
		r.rest.exhausted = r.rest.exhausted || err == nil
		r.tally.Resume = r.finishCursor()
	}
	if c.Update != nil {
		r.tally.Unlisted = r.rest.unlisted
	}
	return r.tally, err
}

func (c *Change) newRun(ctx context.Context, t Table, q Query) (*changeRun, error) {
	c = new(*c)
	c.Options.forChange = true
	switch {
	case q.Where == "":
		return nil,
			refuse(ErrInvalid, "an update or delete by filter needs a filter; use exists($value) to match every record")
	case len(q.Fields) > 0:
		return nil, refuse(ErrInvalid, "an update or delete by filter cannot return fields")
	case q.FirstPerHashKey:
		return nil,
			refuse(ErrInvalid, "an update or delete by filter cannot be limited to the first record of each hash key")
	}
	filter, err := expr.ParseFilter(q.Where, q.Args...)
	if err != nil {
		return nil, &Refusal{ErrInvalid, err}
	}
	q.NoValue, q.Now = true, NowOf(q)
	r := &changeRun{Change: c, table: t, query: q, filter: filter.At(q.Now), began: time.Now()}
	err = r.restore(ctx)
	r.start = r.rest.position
	return r, err
}

// changeAll works through r.rest.
func (r *changeRun) changeAll(ctx context.Context) error {
	if err := r.resolveDoubts(ctx); err != nil {
		return err
	}
	if err := r.writePending(ctx); err != nil {
		return err
	}
	if r.paused || r.rest.exhausted || (r.rest.taken > 0 && r.left() <= 0) {
		return nil
	}
	cursor, needsSweep := strings.CutPrefix(r.start, sweepCursorMark)
	if strings.HasPrefix(cursor, keyCursorMark) {
		return r.byKeys(ctx, cursor)
	}
	return r.byPages(ctx, cursor, needsSweep)
}

func (r *changeRun) count(ctx context.Context) error {
	q := r.query
	q.Cursor = strings.TrimPrefix(r.start, sweepCursorMark)
	run, err := NewWith(r.table, q, r.Options)
	if err != nil {
		return err
	}
	r.tally.Matched, err = run.Count(ctx)
	r.tally.Index = run.Index
	return err
}

// sweepCursorMark is a cursor prefix for a paused delete. It means that the delete originally started without a
// cursor, and must finish with a second pass to find records that it may have missed; see byPages.
const sweepCursorMark = "s."

// left returns how many more matches the query's limit allows.
func (r *changeRun) left() int { return cmp.Or(r.query.Limit, math.MaxInt) - r.rest.taken }

// byPages alternates between reading a page of matching records and changing those records. A delete can miss a
// record if a concurrent write moves the record from an unread page to a page that was already read. If that may
// have happened, byPages finishes with a second pass, called a sweep, in which byKeys deletes the remaining
// matches.
func (r *changeRun) byPages(ctx context.Context, cursor string, needsSweep bool) error {
	fromStart := cursor == "" || needsSweep // records before a caller's cursor must not be deleted
	pages := pageReader{changeRun: r}
	defer pages.stop()
	for {
		run, keys, next, err := pages.read(ctx, cursor)
		if err != nil {
			return err
		}
		if r.Update != nil && (run.Index != "" || len(r.query.OrderBy) > 0) {
			return r.byKeys(ctx, cursor)
		}
		r.reader, r.tally.Index = run, cmp.Or(run.Index, r.tally.Index)
		err = r.change(ctx, keys, func(last []byte) string {
			return run.cursorAt(boundOf(startingAfter(last, r.query.Reverse), r.query.Reverse))
		})
		if err != nil || r.left() == 0 {
			return err
		}
		paged := cursor != "" || next != ""
		needsSweep = needsSweep || run.torn || (paged && (run.movesInIndex() || run.movesInOrder()))
		sweeps := needsSweep && fromStart && r.tally.Failed == 0 // a sweep would count rejected records twice
		switch {
		case next != "" && !r.shouldPause():
			cursor = next
			continue
		case sweeps && next == "":
			return r.byKeys(ctx, "")
		case sweeps:
			r.pauseAt(sweepCursorMark + next)
		case next != "":
			r.pauseAt(next)
			fallthrough
		default:
			r.tally.MayHaveMissed = needsSweep
		}
		return nil
	}
}

func (r *changeRun) pauseAt(position string) { r.rest.position, r.paused = position, true }

func (r *changeRun) mayPause() bool { return r.Timeout > 0 && r.query.Limit == 0 }

func (r *changeRun) shouldPause() bool { return r.mayPause() && time.Since(r.began) >= r.Timeout }

// step returns how many records to change before the run next checks whether to pause. The argument is the
// maximum number. If writes are throttled, changing that many records could take longer than the request's
// timeout. The number therefore starts small and doubles, so that no batch takes much longer than all previous
// batches together.
func (r *changeRun) step(full int) int {
	if !r.mayPause() {
		return full
	}
	return min(full, firstStep+int(r.tally.Matched))
}

// batchSize returns the number of records between two progress reports.
func (r *changeRun) batchSize() int {
	if r.batches() {
		return r.largestBatch()
	}
	return min(changeBatch, r.largestBatch())
}

// largestBatch is smaller for an update, whose cursor may have to list the keys of a whole batch.
func (c *Change) largestBatch() int {
	most := deletePage
	if c.Update != nil || (c.Progress != nil && c.Batch <= 0) {
		most = defaultPage
	}
	if c.Batch > 0 {
		return min(c.Batch, most)
	}
	return most
}

// change writes the given records in batches, and moves the position past them. cursorAfter must return the cursor
// that resumes an update after a stored key.
func (r *changeRun) change(ctx context.Context, keys []Key, cursorAfter func(last []byte) string) error {
	for len(keys) > 0 {
		batch := keys[:min(len(keys), r.batchSize())]
		keys = keys[len(batch):]
		unwritten, err := r.writeAll(ctx, batch)
		// The unwritten records at the end of the batch need not be listed, because the next run reads them again.
		slices.SortFunc(unwritten, bytes.Compare)
		for len(batch) > 0 {
			last := batch[len(batch)-1].stored()
			i, found := slices.BinarySearchFunc(unwritten, last, bytes.Compare)
			if !found {
				r.rest.position = cursorAfter(last)
				break
			}
			unwritten, batch = slices.Delete(unwritten, i, i+1), batch[:len(batch)-1]
		}
		r.rest.taken += len(batch)
		r.rest.pending = append(r.rest.pending, unwritten...)
		if err := r.report(err); err != nil {
			return err
		}
	}
	return nil
}

// report calls the callbacks after a batch that has ended with err.
func (r *changeRun) report(err error) error {
	if r.Checkpoint != nil && r.Update != nil && r.query.Limit == 0 {
		r.Checkpoint(r.finishCursor())
	}
	if err == nil && r.Progress != nil {
		return r.Progress(r.tally)
	}
	return err
}

// writeAll writes the records, counts the outcomes, and adds the rejected records and the doubts to r.rest. After an
// error, unwritten has the stored keys of the other records that have not been changed or skipped.
func (r *changeRun) writeAll(ctx context.Context, keys []Key) (unwritten [][]byte, err error) {
	w := &writeQueue{tally: &r.tally, rest: &r.rest, keys: keys, err: ctx.Err()}
	if r.batches() && w.err == nil {
		w.keys = r.writeBatches(ctx, keys, w)
	}
	if w.err == nil && len(w.keys) > 0 {
		r.unbatched = true
		w.writeEach(ctx, r.write)
	}
	for _, k := range w.keys {
		w.unwritten = append(w.unwritten, k.stored())
	}
	return w.unwritten, w.err
}

func (r *changeRun) write(ctx context.Context, k Key, id *kv.WriteID) (Outcome, error) {
	return r.Write(ctx, GuardedWrite(k, r.Update, kv.Condition{Test: kv.IfMatch, Operand: r.filter.Encoded()}), id)
}

// GuardedWrite returns a write that updates a record, or deletes it if update is nil, provided that the
// record exists and satisfies the conditions. The SortKey fields of the conditions are ignored.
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

// WriteEach calls write concurrently for the keys, and counts the outcomes. Once ctx is done or an outcome
// stops the run, it starts no more writes and returns the corresponding error. The error for an Unknown
// outcome takes precedence.
func (t *Tally) WriteEach(ctx context.Context, keys []Key, write WriteFunc) error {
	w := &writeQueue{tally: t, rest: new(remainder), keys: keys}
	w.writeEach(ctx, write)
	return w.err
}

// A WriteFunc writes one record. See Change.Write for the ID.
type WriteFunc = func(context.Context, Key, *kv.WriteID) (Outcome, error)

func (w *writeQueue) writeEach(ctx context.Context, write WriteFunc) {
	writing, cancel := withGrace(ctx)
	defer cancel()
	var workers panics.WaitGroup
	for range min(len(w.keys), maxWrites) {
		workers.Go(func() {
			for k, ok := w.take(ctx); ok; k, ok = w.take(ctx) {
				d := doubt{sent: time.Now()}
				outcome, err := write(writing, k, &d.id)
				w.record(k, Result{outcome, err})
				if outcome == Unknown {
					d.keys = [][]byte{k.stored()}
					w.addDoubt(d)
				}
			}
		})
	}
	workers.Wait()
}

// withGrace returns a context that outlives ctx by a grace period. The length of that period is writeGrace.
func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(writeGrace, cancel) })
	return longer, func() {
		stop()
		cancel()
	}
}

// writeQueue distributes keys to the workers of writeEach, and collects the outcomes.
type writeQueue struct {
	mu        sync.Mutex
	tally     *Tally
	rest      *remainder
	keys      []Key    // not taken yet
	unwritten [][]byte // the stored keys whose outcome is Failed
	err       error    // the error that stopped the run
}

func (w *writeQueue) take(ctx context.Context) (k Key, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.keys) == 0 {
		return k, false
	}
	if w.err = cmp.Or(w.err, ctx.Err()); w.err != nil {
		return k, false
	}
	k, w.keys = w.keys[0], w.keys[1:]
	return k, true
}

func (w *writeQueue) addDoubt(d doubt) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rest.doubts = append(w.rest.doubts, d)
}

func (w *writeQueue) stopped() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err != nil
}

// recordAll records the results for the first stored keys.
func (w *writeQueue) recordAll(stored [][]byte, results []Result) {
	for i, k := range decodeKeys(stored[:len(results)]) {
		w.record(k, results[i])
	}
}

func (w *writeQueue) record(k Key, result Result) {
	err := result.Err
	if err != nil {
		err = errorOf(k, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	t := w.tally
	t.Matched++
	switch result.Outcome {
	case Changed:
		t.Changed++
	case Skipped:
		t.Skipped++
	case Rejected:
		t.Failed++
		t.FirstFailure = cmp.Or(t.FirstFailure, err)
		w.rest.addFailed(k.stored())
	case Failed:
		t.Failed++
		w.err = cmp.Or(w.err, err)
		w.unwritten = append(w.unwritten, k.stored())
	case Unknown:
		t.Unknown++
		w.err = err
	}
}
