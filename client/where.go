package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
)

// BulkOptions adjust DeleteWhere and UpdateWhere.
type BulkOptions struct {
	// DryRun changes nothing, and only counts the records that match. It does not call Progress.
	DryRun bool
	// Progress, unless nil, gets the totals after every few hundred records. It may wait in order to limit the rate.
	// Its error ends the run, and is returned as it is. Only a retryable error is wrapped, to make IsRetryable false,
	// if a second run would change more.
	Progress func(BulkResult) error
	// Batch, if positive, is the most records between two calls of Progress.
	Batch int
	// Checkpoint, unless nil, gets a cursor after each batch of an UpdateWhere without a limit. If the run stops early,
	// the last one, as Query.Cursor, continues it with the records that it has not tried. The cursor is empty if a write
	// has ended the run, which then cannot be continued.
	Checkpoint func(cursor string)
}

// BulkResult counts the records of DeleteWhere, UpdateWhere or BatchDelIf. It is also valid with an error.
type BulkResult struct {
	// Matched is the sum of the four counts below. In a dry run, it counts the records that would be tried.
	Matched int64
	Changed int64 // deleted or updated
	Skipped int64 // left alone, because they no longer matched or existed
	Failed  int64 // left alone because of an error
	Unknown int64 // whose writes have an unknown outcome
	// Index is the name of the index that was used, if any.
	Index string
	// MayHaveMissed says that other writers can have moved matching records past the run, by changing their indexed
	// fields. See docs/reference/queries.md for the queries that rule this out.
	MayHaveMissed bool
}

var (
	opDeleteWhere = opSpec{name: "delete-where", class: classWrite, write: true, once: true}
	opUpdateWhere = opSpec{name: "update-where", class: classWrite, write: true, once: true}
)

// DeleteWhere deletes the records of a query, which must have a filter. q.Limit bounds the matches. The server tests
// the filter again as it deletes each record, so a record that has stopped matching stays. The whole is not atomic.
//
// A failure that concerns one record, such as a missing right on it, does not end the run. The error is then a
// *BatchError. Any other failure ends the run, and the result says how far it has come.
func (t *Table) DeleteWhere(ctx context.Context, q Query, o BulkOptions) (BulkResult, error) {
	return t.changeWhere(&opDeleteWhere, q, nil, o)(ctx)
}

// DeleteWhereAsync is DeleteWhere without waiting.
func (t *Table) DeleteWhereAsync(ctx context.Context, q Query, o BulkOptions) *Deferred[BulkResult] {
	return writeInBackground(ctx, t, mayLinger(t.changeWhere(&opDeleteWhere, q, nil, o)))
}

// UpdateWhere applies u.Set to the records of a query, and is otherwise like DeleteWhere. It updates each record at
// most once, through failovers and splits, and also if the update moves the record within the index.
//
// A second call updates the records again. To make a run safe to repeat, let the update make the filter false.
// IsRetryable is false once a record has changed.
func (t *Table) UpdateWhere(ctx context.Context, q Query, u Update, o BulkOptions) (BulkResult, error) {
	return t.changeWhere(&opUpdateWhere, q, &u, o)(ctx)
}

// UpdateWhereAsync is UpdateWhere without waiting.
func (t *Table) UpdateWhereAsync(ctx context.Context, q Query, u Update, o BulkOptions) *Deferred[BulkResult] {
	return writeInBackground(ctx, t, mayLinger(t.changeWhere(&opUpdateWhere, q, &u, o)))
}

// bulkCall runs a change whose arguments have been copied.
type bulkCall = func(context.Context) (BulkResult, error)

func failingBulk(err error) bulkCall {
	return func(context.Context) (BulkResult, error) { return BulkResult{}, err }
}

func (t *Table) changeWhere(spec *opSpec, q Query, u *Update, o BulkOptions) bulkCall {
	w := &guardedWriter{t: t.forQuery(&q), spec: spec}
	change := &query.Change{DryRun: o.DryRun, Write: w.write, Batch: o.Batch, Checkpoint: o.Checkpoint}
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
		halfDone := (u != nil || q.Limit > 0) && result.Changed+result.Unknown > 0 // a second run would change more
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

// ownedQuery returns a copy of q that shares no memory with it. Its filter has the parameters written in.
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
	if u.If != "" || len(u.IfArgs) > 0 || u.Create || u.Return {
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

// guardedWriter carries out the writes of query.GuardedWrite.
type guardedWriter struct {
	t    *Table // pinned
	spec *opSpec
}

// bulkTimeout is the least time that each request of a run gets. A long run must outlast a failover or a
// throttle, since it cannot always be repeated.
const bulkTimeout = 30 * time.Second

func (w *guardedWriter) read(ctx context.Context, s *kv.Select) (query.Answer, error) {
	ctx, cancel := withDefaultTimeout(ctx, max(bulkTimeout, w.t.c.cfg.timeouts.Read))
	defer cancel()
	return w.t.askShard(ctx, s)
}

func (w *guardedWriter) write(ctx context.Context, txn *kv.Txn) (query.Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, max(bulkTimeout, w.t.c.cfg.timeouts.Write))
	defer cancel()
	backoff := retry.Conflicts()
	held, err := w.try(ctx, txn)
	for errors.Is(err, ErrOverloaded) && backoff.Wait(ctx) { // the run's own writes may fill the client
		held, err = w.try(ctx, txn)
	}
	switch {
	case err == nil && held:
		return query.Changed, nil
	case err == nil:
		return query.Skipped, nil
	case IsUnknownOutcome(err):
		return query.Unknown, err
	case errors.Is(err, ErrInvalidArgument), errors.Is(err, ErrTooLarge), errors.Is(err, ErrDenied),
		errors.Is(err, ErrConflict):
		return query.Rejected, err
	}
	return query.Failed, err
}

func (w *guardedWriter) try(ctx context.Context, txn *kv.Txn) (held bool, _ error) {
	deletes := txn.Then[0].Kind == kv.KindRemove
	r, err := prepareTxn(w.t, w.spec, txn, decodeTxn).wait(ctx)
	switch {
	case !errors.Is(err, ErrNotSupported):
	case deletes:
		return w.deleteByValue(ctx, txn)
	case len(txn.HashKey) == 0: // the other records can be updated
		err = invalid(w.spec.name, w.t.name, "updating a record with an empty hash key requires release level %d",
			release.UnhashedUpdates.Level())
	}
	return r.Held, err
}

// result returns the counts and the error of a run that err, unless nil, has ended.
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
		err = timeouts.Mark(err) // writes get a grace after the deadline, and are then cancelled
	}
	return bulkResultOf(tally), timeouts.Expose(err)
}
