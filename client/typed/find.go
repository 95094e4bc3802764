package typed

import (
	"context"
	"iter"

	"github.com/arionkv/arion/client"
)

// Query selects the records that satisfy all of its conditions:
//
//	typed.Query{Where: `tags[*] = ?`, Args: []any{"gift"}, OrderBy: []string{"placed_at desc"}, Limit: 20}
//
// A query requires a hash key, a suitable index, or Scan. The filter language is described in
// docs/reference/expressions.md.
type Query struct {
	// Where is a filter, and Args are the values for its ? placeholders. The arguments are encoded in the same
	// way as the document's fields.
	Where string
	Args  []any
	// Having is a filter on the groups of Aggregate, such as "count(*) > ?", and HavingArgs are its arguments.
	Having     string
	HavingArgs []any
	// HashKey, if not nil, restricts the query to one hash key, as in new("ada"). It is a pointer so that an
	// accidentally empty key causes an error instead of selecting all records.
	HashKey *string
	// SortKeyPrefix, SortKeyFrom (inclusive) and SortKeyBelow (exclusive) restrict the sort keys. Empty values
	// are ignored.
	SortKeyPrefix, SortKeyFrom, SortKeyBelow string
	// Index is the name of the index to use. If it is empty, the servers choose.
	Index string
	// Scan allows a full table scan if no index is suitable.
	Scan bool
	// OrderBy lists the field paths to sort by, each optionally followed by "desc". Reverse reverses the order.
	OrderBy []string
	Reverse bool
	// FirstPerHashKey returns only the first matching record of each hash key, or the last with Reverse.
	FirstPerHashKey bool
	// Fields, if not empty, lists the only field paths to return. The other fields of each value are left at
	// their zero values.
	Fields []string
	// Limit is the maximum number of records. 0 means 1,000 for Find, and no limit for other calls.
	Limit int
	// Cursor continues the query after an earlier Page of the same query.
	Cursor string
}

// untyped converts q to a client.Query without converting its arguments.
func (q *Query) untyped() client.Query {
	raw := client.Query{
		Where: q.Where, Args: q.Args, Index: q.Index, Scan: q.Scan, OrderBy: q.OrderBy, Reverse: q.Reverse,
		SortKeyPrefix: []byte(q.SortKeyPrefix), SortKeyFrom: []byte(q.SortKeyFrom), SortKeyBelow: []byte(q.SortKeyBelow),
		Fields: q.Fields, Limit: q.Limit, Cursor: q.Cursor, FirstPerHashKey: q.FirstPerHashKey,
		Having: q.Having, HavingArgs: q.HavingArgs,
	}
	if q.HashKey != nil {
		raw.HashKey = []byte(*q.HashKey)
	}
	return raw
}

func (t *Table[V]) rawQuery(q Query) client.Query {
	q.Args, q.HavingArgs = argsFor[V](q.Args), argsFor[V](q.HavingArgs)
	return q.untyped()
}

// Find returns the first page of q, or the page after q.Cursor. It fails with ErrCodec if a record cannot be
// decoded.
func (t *Table[V]) Find(ctx context.Context, q Query) (Page[V], error) {
	return t.Query(ctx, q.untyped())
}

// FindAll returns an iterator over the records that match q. It reports errors in the same way as Scan.
func (t *Table[V]) FindAll(ctx context.Context, q Query) iter.Seq2[Record[V], error] {
	return t.QueryAll(ctx, q.untyped())
}

// Count returns the number of records that match q. The servers do the counting.
func (t *Table[V]) Count(ctx context.Context, q Query) (int64, error) {
	return t.raw.QueryCount(ctx, t.rawQuery(q))
}

// Explain reports which index q would use, and why.
func (t *Table[V]) Explain(ctx context.Context, q Query) (client.Explanation, error) {
	return t.raw.Explain(ctx, t.rawQuery(q))
}

// DeleteWhere deletes the records that match q, rechecking the filter as it deletes each one; see
// client.Table.DeleteWhere.
func (t *Table[V]) DeleteWhere(ctx context.Context, q Query, o client.BulkOptions) (client.BulkResult, error) {
	return t.raw.DeleteWhere(ctx, t.rawQuery(q), o)
}

// UpdateWhere changes fields of the records that match q, updating each record at most once; see
// client.Table.UpdateWhere.
func (t *Table[V]) UpdateWhere(
	ctx context.Context, q Query, u client.Update, o client.BulkOptions,
) (client.BulkResult, error) {
	u.Args = argsFor[V](u.Args)
	return t.raw.UpdateWhere(ctx, t.rawQuery(q), u, o)
}
