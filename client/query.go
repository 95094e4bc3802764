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

// Query selects the records that match a filter, from one hash key, an index or the whole table. The servers
// evaluate the filter:
//
//	client.Query{Index: "by_status", Where: "status = ? and total > 100", Args: []any{"open"}, Reverse: true, Limit: 20}
//
// A record must satisfy all the conditions of the query. The fields are:
//
//	Where         string         // a filter; see docs/reference/expressions.md
//	Args          []any          // the values for the filter's ? placeholders
//	Now           time.Time      // the time of now(); by default, the start of the query's first page
//	HashKey       []byte         // if not nil, read only this hash key
//	SortKeyPrefix []byte         // the prefix that sort keys must have
//	SortKeyFrom   []byte         // the inclusive lower bound of the sort keys
//	SortKeyBelow  []byte         // the exclusive upper bound of the sort keys
//	Index         string         // the index to use; by default the servers choose
//	Scan          bool           // allow a full table scan if no index is suitable
//	OrderBy       []string       // terms to sort by, each optionally followed by "desc"
//	Reverse       bool           // reverse the order
//	Fields        []string       // paths to return instead of the whole value, or terms such as "a * b as c"
//	NoValue       bool           // return only keys
//	GroupBy       []string       // for Aggregate: the terms to group by
//	Aggregates    []string       // for Aggregate: terms with count, sum, min, max or avg, such as sum(qty * price)
//	Having        string         // for Aggregate: a filter on the groups, such as count(*) > ?
//	HavingArgs    []any          // the values for the ? placeholders of Having
//	Limit         int            // maximum number of records; 0 means 1,000 for a page, otherwise unlimited
//	Cursor        string         // continue after an earlier page of the same query
//	Patience      time.Duration  // if not 0, return a page after about this time even if it is not full
//
// FirstPerHashKey returns only the first matching record of each hash key, or the last with Reverse. It skips the other
// records without reading them, and cannot be combined with Index, OrderBy or aggregates.
//
// A query sees every write that was acknowledged before the query started. It does not read from a snapshot:
// a record whose indexed fields change while the query runs may be missed or returned twice. With Apache
// Pegasus and older Arion servers, queries fail with ErrNotSupported.
type Query = query.Query

// Match is a record returned by a query.
type Match struct {
	HashKey, SortKey []byte
	Versioned
}

// QueryPage is one page of the results of a query.
type QueryPage struct {
	Records []Match
	// Cursor is the value to pass as Query.Cursor to get the next page. It is empty if there are no more
	// records. A cursor remains valid across splits and failovers. It is safe to give to a browser: it reveals
	// the keys and indexed fields of the last record, but tampering with it cannot widen the query.
	Cursor string
	// Index is the name of the index that was used, if any. Examined is the number of records that the servers
	// evaluated.
	Index    string
	Examined int64
}

var opQuery = opSpec{name: "query", class: classRead}

// Query returns the first page of q, or the page after q.Cursor. The page contains q.Limit records, unless
// there are fewer left or their size would exceed 16 MiB. The last page may be empty.
func (t *Table) Query(ctx context.Context, q Query) (QueryPage, error) {
	return queryCall(t, q, readPage)(ctx)
}

func (t toolTable) QueryWith(ctx context.Context, q Query, o query.Options) (QueryPage, error) {
	return queryCallWith(t.Table, q, o, readPage)(ctx)
}

// QueryAsync is the asynchronous version of Query.
func (t *Table) QueryAsync(ctx context.Context, q Query) *Deferred[QueryPage] {
	return inBackground(ctx, t, queryCall(t, q, readPage))
}

// QueryCount returns the number of records that match q, up to q.Limit. The servers do the counting.
func (t *Table) QueryCount(ctx context.Context, q Query) (int64, error) {
	return queryCall(t, q, readCount)(ctx)
}

// QueryCountAsync is the asynchronous version of QueryCount.
func (t *Table) QueryCountAsync(ctx context.Context, q Query) *Deferred[int64] {
	return inBackground(ctx, t, queryCall(t, q, readCount))
}

// QueryAll returns an iterator over the records that match q, up to q.Limit. The iteration stops after
// yielding an error.
func (t *Table) QueryAll(ctx context.Context, q Query) iter.Seq2[Match, error] {
	return func(yield func(Match, error) bool) {
		_, err := queryCall(t, q, func(ctx context.Context, r *query.Run) (nothing, error) {
			var ended error // check ctx here, since yielding buffered records makes no request that would check it
			err := r.Each(ctx, func(rec query.Record) bool {
				ended = ctx.Err()
				return ended == nil && yield(matchOf(r, &rec), nil)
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
		page.Records[i] = matchOf(r, &records[i])
	}
	return page, err
}

func matchOf(run *query.Run, r *query.Record) Match {
	return Match{r.HashKey, r.SortKey, Versioned{
		Value: run.Selected(r), Version: r.Version,
		Expires: expiresAt(r.Expire), Written: time.UnixMilli(int64(r.WriteTimeMS)),
	}}
}

// queryCall copies q immediately, and returns a function that runs the query.
func queryCall[T any](t *Table, q Query, read func(context.Context, *query.Run) (T, error)) func(context.Context) (T, error) {
	return queryCallWith(t, q, query.Options{}, read)
}

func queryCallWith[T any](
	t *Table, q Query, o query.Options, read func(context.Context, *query.Run) (T, error),
) func(context.Context) (T, error) {
	r, err := query.NewWith(t.forQuery(&q).queryTable(), q, o)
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
	query.ErrOldServer:     ErrNotSupported,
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
