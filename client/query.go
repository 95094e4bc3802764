package client

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/query"
)

// Query selects the records of one hash key, of an index or of the whole table that pass a filter, which the servers evaluate:
//
//	client.Query{Index: "by_status", Where: "status = ? and total > 100", Args: []any{"open"}, Reverse: true, Limit: 20}
//
// All of its conditions must hold. Its fields are:
//
//	Where         string         // a filter; see docs/reference/expressions.md
//	Args          []any          // the values of its question marks
//	HashKey       []byte         // unless nil, the only hash key to read
//	SortKeyPrefix []byte         // with which the sort keys begin
//	SortKeyFrom   []byte         // the lowest sort key
//	SortKeyBelow  []byte         // the sort key above the last
//	Index         string         // the index to read; by default the servers choose
//	Scan          bool           // allows reading the whole table if no index fits
//	OrderBy       []string       // paths, each of which may be followed by "desc"
//	Reverse       bool           // turns the order round
//	Fields        []string       // the paths to return in place of the whole value
//	NoValue       bool           // returns only keys
//	GroupBy       []string       // for Aggregate: the paths that tell groups apart
//	Aggregates    []string       // for Aggregate: count(*), or count, sum, min, max or avg of a path
//	Limit         int            // the most records; 0 is 1,000 for a page, and otherwise no limit
//	Cursor        string         // continues behind an earlier page of the same query
//	Patience      time.Duration  // unless 0, ends a page after about that time even if it is short
//
// A query sees every write that was acknowledged before it. It is no snapshot: a record whose indexed fields change while
// the query runs may be missed or come twice. Apache Pegasus and older servers answer ErrNotSupported.
type Query = query.Query

// Match is a record that a query has found.
type Match struct {
	HashKey, SortKey []byte
	Versioned
}

// QueryPage is a page of a query's records.
type QueryPage struct {
	Records []Match
	// Cursor is for Query.Cursor, and is empty if no more records can follow. It outlasts splits and failovers, and is safe to hand
	// to a browser: it tells the keys and indexed fields of the last record, and no edit of it widens the query.
	Cursor string
	// Index is the name of the index that was used, if any, and Examined the number of records that the servers have tested.
	Index    string
	Examined int64
}

var opQuery = opSpec{name: "query", class: classRead}

// Query returns the first page of q, or the page behind q.Cursor. It has q.Limit records, unless there are no more or they
// exceed 16 MiB. The last page may be empty.
func (t *Table) Query(ctx context.Context, q Query) (QueryPage, error) {
	return queryCall(t, q, readPage)(ctx)
}

// QueryAsync is Query without waiting.
func (t *Table) QueryAsync(ctx context.Context, q Query) *Deferred[QueryPage] {
	return inBackground(ctx, t, queryCall(t, q, readPage))
}

// QueryCount counts the records of q at the servers, up to q.Limit.
func (t *Table) QueryCount(ctx context.Context, q Query) (int64, error) {
	return queryCall(t, q, readCount)(ctx)
}

// QueryCountAsync is QueryCount without waiting.
func (t *Table) QueryCountAsync(ctx context.Context, q Query) *Deferred[int64] {
	return inBackground(ctx, t, queryCall(t, q, readCount))
}

// QueryAll yields the records of q, up to q.Limit. An error ends the loop.
func (t *Table) QueryAll(ctx context.Context, q Query) iter.Seq2[Match, error] {
	return func(yield func(Match, error) bool) {
		_, err := queryCall(t, q, func(ctx context.Context, r *query.Run) (nothing, error) {
			var ended error // buffered records need no request that would notice the end of ctx
			err := r.Each(ctx, func(rec query.Record) bool {
				ended = ctx.Err()
				return ended == nil && yield(matchOf(&rec), nil)
			})
			return nothing{}, cmp.Or(err, ended)
		})(ctx)
		if err != nil {
			yield(Match{}, err)
		}
	}
}

func readCount(ctx context.Context, r *query.Run) (int64, error) { return r.Count(ctx) }

func readPage(ctx context.Context, r *query.Run) (QueryPage, error) {
	records, cursor, err := r.Page(ctx)
	page := QueryPage{Records: make([]Match, len(records)), Cursor: cursor, Index: r.Index, Examined: r.Examined}
	for i := range records {
		page.Records[i] = matchOf(&records[i])
	}
	return page, err
}

func matchOf(r *query.Record) Match {
	return Match{r.HashKey, r.SortKey, Versioned{Value: r.Value, Version: r.Version, Expires: expiresAt(r.Expire), Written: time.UnixMilli(int64(r.WriteTimeMS))}}
}

// queryCall copies q at once, and returns the function that runs it.
func queryCall[T any](t *Table, q Query, read func(context.Context, *query.Run) (T, error)) func(context.Context) (T, error) {
	r, err := query.New(t.forQuery(&q).queryTable(), q)
	return func(ctx context.Context) (none T, _ error) {
		defer t.c.work.begin().end()
		if err != nil {
			return none, t.queryError(&opQuery, err)
		}
		v, err := read(ctx, r)
		if err != nil {
			return none, t.queryError(&opQuery, err)
		}
		return v, nil
	}
}

var kindOfRefusal = map[error]error{
	query.ErrInvalid:       ErrInvalidArgument,
	query.ErrNoIndex:       ErrNoIndex,
	query.ErrIndexNotReady: ErrIndexNotReady,
	query.ErrHidden:        ErrIncomplete,
	query.ErrNeedsUpgrade:  ErrNotSupported,
	query.ErrTooLarge:      ErrTooLarge,
}

func (t *Table) queryError(spec *opSpec, err error) error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	e := &Error{Op: spec.name, Table: t.name, Partition: -1, Class: code.ClassPermanent, Kind: ErrProtocol, Cause: err}
	if errors.Is(err, query.ErrTableChanged) {
		e.Kind, e.Cause = ErrTableNotFound, ErrTableReplaced
	} else if refusal, ok := errors.AsType[*query.Refusal](err); ok {
		e.Kind, e.Cause = kindOfRefusal[refusal.Reason], refusal.Cause
	} else if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		e.Kind = kindOfLocal(err)
	}
	return e
}
