package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/query"
)

// BulkOptions configure DeleteWhere and UpdateWhere.
type BulkOptions struct {
	// DryRun only counts the matching records, without changing them. Progress is not called in a dry run.
	DryRun bool
	// Progress, if not nil, is called with the running totals after at most 1,000 records. It may block to
	// limit the rate. If it returns an error, the run stops and returns that error unchanged. The one exception
	// is a retryable error when a second run would make further changes: it is wrapped so that IsRetryable is
	// false.
	Progress func(BulkResult) error
	// Batch, if positive, replaces 1,000 as the maximum number of records between two calls of Progress.
	Batch int
	// Checkpoint, if not nil, is called with a cursor after each batch of an UpdateWhere that has no limit. If
	// the run stops early, pass the last cursor as Query.Cursor to continue with the records that were not
	// attempted. If a failed write stopped the run, the cursor is empty and the run cannot be continued.
	Checkpoint func(cursor string)
}

// BulkResult contains the record counts of a DeleteWhere, UpdateWhere or BatchDelIf. It is valid even if the
// call returns an error.
type BulkResult struct {
	// Matched is the sum of the four counts below. In a dry run, it is the number of records that the call
	// would attempt to change.
	Matched int64
	Changed int64 // deleted or updated
	Skipped int64 // not changed, because they no longer matched or existed
	Failed  int64 // not changed, because of an error
	Unknown int64 // the outcome of the write is unknown
	// Index is the name of the index that was used, if any.
	Index string
	// MayHaveMissed is set if the run may have missed matching records, because concurrent writers could change
	// their indexed fields and so move them to a part of the index that was already read. See
	// docs/reference/queries.md for the queries that are not affected.
	MayHaveMissed bool
}

var (
	opDeleteWhere = opSpec{name: "delete-where", class: classWrite, write: true, once: true}
	opUpdateWhere = opSpec{name: "update-where", class: classWrite, write: true, once: true}
)

// DeleteWhere deletes the records that match a query, which must have a filter. q.Limit limits the number of
// matches. The server evaluates the filter again when it deletes each record, so a record that no longer
// matches is kept. The operation as a whole is not atomic.
//
// A failure that affects only one record, such as a missing right on that record, does not stop the run, and
// is reported at the end in a *BatchError. Any other failure stops the run, and the result shows how far it
// got.
func (t *Table) DeleteWhere(ctx context.Context, q Query, o BulkOptions) (BulkResult, error) {
	return t.changeWhere(&opDeleteWhere, q, nil, o)(ctx)
}

// DeleteWhereAsync is the asynchronous version of DeleteWhere.
func (t *Table) DeleteWhereAsync(ctx context.Context, q Query, o BulkOptions) *Deferred[BulkResult] {
	return writeInBackground(ctx, t, mayLinger(t.changeWhere(&opDeleteWhere, q, nil, o)))
}

// UpdateWhere applies u.Set to the records that match a query, and otherwise behaves like DeleteWhere. It
// updates each record at most once, even across failovers and splits, and even if the update moves the record
// within the index.
//
// Calling it a second time updates the records again. To make a run safe to repeat, write the update so that
// updated records no longer match the filter. Once any record has changed, IsRetryable is false for the
// returned error.
func (t *Table) UpdateWhere(ctx context.Context, q Query, u Update, o BulkOptions) (BulkResult, error) {
	return t.changeWhere(&opUpdateWhere, q, &u, o)(ctx)
}

// UpdateWhereAsync is the asynchronous version of UpdateWhere.
func (t *Table) UpdateWhereAsync(ctx context.Context, q Query, u Update, o BulkOptions) *Deferred[BulkResult] {
	return writeInBackground(ctx, t, mayLinger(t.changeWhere(&opUpdateWhere, q, &u, o)))
}

// bulkCall runs a bulk change whose arguments have already been copied.
type bulkCall = func(context.Context) (BulkResult, error)

func failingBulk(err error) bulkCall {
	return func(context.Context) (BulkResult, error) { return BulkResult{}, err }
}

func (t *Table) changeWhere(spec *opSpec, q Query, u *Update, o BulkOptions) bulkCall {
	w := &guardedWriter{t: t.forQuery(&q), spec: spec}
	change := &query.Change{
		DryRun: o.DryRun, Write: w.write, WriteBatch: w.writeBatch, Batch: o.Batch, Checkpoint: o.Checkpoint,
	}
	q, err := ownedQuery(q)
	if err == nil && u != nil {
		change.Update, err = u.onlyActions()
	}
	if err != nil {
		return failingBulk(invalid(spec.name, t.name, "%w", err))
	}
	var stopped error
	if o.Progress != nil {
		change.Progress = func(tally query.Tally) error {
			stopped = o.Progress(bulkResultOf(&tally))
			return stopped
		}
	}
	return func(ctx context.Context) (BulkResult, error) {
		defer t.c.work.begin().end()
		table := w.t.queryTable()
		table.Ask = w.read
		tally, err := change.Run(ctx, table, q)
		result, err := w.result(ctx, &tally, err)
		// repeating the call would make additional changes
		halfDone := (u != nil || q.Limit > 0) && result.Changed+result.Unknown > 0
		switch {
		case halfDone && IsRetryable(stopped): // errors.Is must still find the application's error
			return result, &amendedError{original: stopped, inner: unrepeatable(stopped)}
		case stopped != nil:
			return result, stopped
		case halfDone:
			return result, unrepeatable(err)
		}
		return result, err
	}
}

// ownedQuery returns a deep copy of q, with the arguments substituted into its filter.
func ownedQuery(q Query) (Query, error) {
	for _, b := range []*[]byte{&q.HashKey, &q.SortKeyPrefix, &q.SortKeyFrom, &q.SortKeyBelow} {
		*b = slices.Clone(*b)
	}
	q.OrderBy = slices.Clone(q.OrderBy)
	if len(q.Args) == 0 {
		return q, nil
	}
	filter, err := expr.ParseFilter(q.Where, q.Args...)
	if err != nil {
		return q, err
	}
	q.Where, q.Args = filter.String(), nil
	return q, nil
}

func (u *Update) onlyActions() (*expr.Update, error) {
	if u.If != "" || len(u.IfArgs) > 0 || u.Create || u.CreateTTL != 0 || u.Return {
		return nil, errors.New("an update by filter accepts only Set and Args; put the condition in the query's filter")
	}
	return expr.ParseUpdate(u.Set, u.Args...)
}

func bulkResultOf(t *query.Tally) BulkResult {
	return BulkResult{
		Matched: t.Matched, Changed: t.Changed, Skipped: t.Skipped, Failed: t.Failed, Unknown: t.Unknown, Index: t.Index,
		MayHaveMissed: t.MayHaveMissed,
	}
}

// guardedWriter executes the conditional writes that query.GuardedWrite builds.
type guardedWriter struct {
	t    *Table // a pinned handle
	spec *opSpec
}

// bulkTimeout is the minimum timeout for each request of a bulk change. A long run must survive a failover or
// throttling, because it cannot always be repeated.
const bulkTimeout = 30 * time.Second

func (w *guardedWriter) read(ctx context.Context, s *kv.Select) (query.Answer, error) {
	ctx, cancel := withDefaultTimeout(ctx, max(bulkTimeout, w.t.c.cfg.timeouts.Read))
	defer cancel()
	return w.t.askShard(ctx, s)
}

func (w *guardedWriter) write(ctx context.Context, txn *kv.Txn) (query.Outcome, error) {
	held, err := sendBulk(ctx, w.t, func(ctx context.Context) (bool, error) { return w.try(ctx, txn) })
	switch {
	case err != nil:
		return outcomeAfter(err), err
	case held:
		return query.Changed, nil
	}
	return query.Skipped, nil
}

func (w *guardedWriter) writeBatch(ctx context.Context, batch *kv.Batch) ([]query.Result, query.Outcome, error) {
	request := &arion.TxnRequest{Txn: batch.AppendTo(make([]byte, 0, batch.Size()))}
	slot, _ := batch.Place().Slot()
	results, err := sendBulk(ctx, w.t, func(ctx context.Context) ([]query.Result, error) {
		p := prepare(w.t, w.spec, key.HashIn(slot), frame.RPCArionTxn, request, decodeBatch)
		p.op.c.level, p.op.c.updates = batch.ReleaseLevel(), [][]byte{batch.Update}
		return p.wait(ctx)
	})
	if err != nil {
		return nil, outcomeAfter(err), err
	}
	return results, query.Changed, nil
}

func decodeBatch(c *pendingCall, body []byte) ([]query.Result, error) {
	resp := arion.NewTxnResponse()
	err := wire.Decode(body, resp)
	if err := c.check(resp.Status, err); err != nil {
		return nil, err
	}
	c.unchanged = !slices.Contains(resp.Results, byte(kv.BatchChanged))
	return query.ResultsOf(resp.Results, func(f object.Fault) error { return c.faulted(f, c.updates...) }), nil
}

// sendBulk makes one write of a bulk change, and repeats it while the client is overloaded.
func sendBulk[T any](ctx context.Context, t *Table, send func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, max(bulkTimeout, t.c.cfg.timeouts.Write))
	defer cancel()
	backoff := retry.Conflicts()
	result, err := send(ctx)
	// the run's own writes may have reached the client's limit on calls
	for errors.Is(err, ErrOverloaded) && backoff.Wait(ctx) {
		result, err = send(ctx)
	}
	return result, err
}

// outcomeAfter classifies the error of a write.
func outcomeAfter(err error) query.Outcome {
	switch {
	case IsUnknownOutcome(err):
		return query.Unknown
	case errors.Is(err, ErrInvalidArgument), errors.Is(err, ErrTooLarge), errors.Is(err, ErrDenied),
		errors.Is(err, ErrConflict):
		return query.Rejected
	}
	return query.Failed
}

func (w *guardedWriter) try(ctx context.Context, txn *kv.Txn) (held bool, _ error) {
	r, err := prepareTxn(w.t, w.spec, txn, decodeTxn).wait(ctx)
	if errors.Is(err, ErrNotSupported) && txn.Then[0].Kind == kv.KindRemove {
		return w.deleteByValue(ctx, txn)
	}
	return r.Held, err
}

// result returns the final counts and error of a run. err is the error that stopped the run, or nil.
func (w *guardedWriter) result(ctx context.Context, tally *query.Tally, err error) (BulkResult, error) {
	_, ofCall := errors.AsType[*Error](err)
	switch {
	case err != nil && !ofCall:
		err = w.t.queryError(w.spec, err)
	case err == nil && tally.Failed > 0:
		err = &BatchError{
			Op: w.spec.name, Table: w.t.name, Failed: int(tally.Failed), Total: int(tally.Matched), First: tally.FirstFailure,
		}
	}
	if isCancellation(err) && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = timeouts.Mark(err) // writes are cancelled after a grace period that follows the deadline
	}
	return bulkResultOf(tally), timeouts.Expose(err)
}
