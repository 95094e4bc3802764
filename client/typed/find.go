package typed

import (
	"context"
	"iter"

	"github.com/arionkv/arion/client"
)

// Query selects records. All of its conditions must hold:
//
//	typed.Query{Where: `tags[*] = ?`, Args: []any{"gift"}, OrderBy: []string{"placed_at desc"}, Limit: 20}
//
// It needs a hash key, an index that fits, or Scan. The language is described in docs/reference/expressions.md.
type Query struct {
	// Where is a filter, and Args are the values of its question marks. They are encoded as the document's fields are.
	Where string
	Args  []any
	// HashKey, unless nil, confines the query to one hash key: write new("ada"). It is a pointer so that an id which is
	// empty by mistake is an error, and does not select everybody's records.
	HashKey *string
	// SortKeyPrefix, SortKeyFrom (included) and SortKeyBelow (excluded) bound the sort keys, unless they are empty.
	SortKeyPrefix, SortKeyFrom, SortKeyBelow string
	// Index names the index to read. Without a name, the servers choose.
	Index string
	// Scan allows reading the whole table if no index fits.
	Scan bool
	// OrderBy lists paths, each of which may be followed by "desc". Reverse turns the order round.
	OrderBy []string
	Reverse bool
	// Fields, unless empty, are the only paths to return. The other fields of a value stay zero.
	Fields []string
	// Limit is the most records. 0 means 1,000 for Find, and otherwise no limit.
	Limit int
	// Cursor continues behind an earlier Page of the same query.
	Cursor string
}

// untyped leaves the parameters as they are.
func (q *Query) untyped() client.Query {
	raw := client.Query{
		Where: q.Where, Args: q.Args, Index: q.Index, Scan: q.Scan, OrderBy: q.OrderBy, Reverse: q.Reverse,
		SortKeyPrefix: []byte(q.SortKeyPrefix), SortKeyFrom: []byte(q.SortKeyFrom), SortKeyBelow: []byte(q.SortKeyBelow),
		Fields: q.Fields, Limit: q.Limit, Cursor: q.Cursor,
	}
	if q.HashKey != nil {
		raw.HashKey = []byte(*q.HashKey)
	}
	return raw
}

func (t *Table[V]) rawQuery(q Query) client.Query {
	q.Args = argsFor[V](q.Args)
	return q.untyped()
}

// Find returns the first page of q, or the page behind q.Cursor. A record that cannot be decoded is ErrCodec.
func (t *Table[V]) Find(ctx context.Context, q Query) (Page[V], error) {
	return t.Query(ctx, q.untyped())
}

// FindAll iterates over the records of q. Errors are as with Scan.
func (t *Table[V]) FindAll(ctx context.Context, q Query) iter.Seq2[Record[V], error] {
	return t.QueryAll(ctx, q.untyped())
}

// Count counts the records of q at the servers.
func (t *Table[V]) Count(ctx context.Context, q Query) (int64, error) {
	return t.raw.QueryCount(ctx, t.rawQuery(q))
}

// Explain returns the index that q would use, and why.
func (t *Table[V]) Explain(ctx context.Context, q Query) (client.Explanation, error) {
	return t.raw.Explain(ctx, t.rawQuery(q))
}

// DeleteWhere deletes the records of q that still match at that moment; see client.Table.DeleteWhere.
func (t *Table[V]) DeleteWhere(ctx context.Context, q Query, o client.BulkOptions) (client.BulkResult, error) {
	return t.raw.DeleteWhere(ctx, t.rawQuery(q), o)
}

// UpdateWhere changes fields of the records of q, each at most once; see client.Table.UpdateWhere.
func (t *Table[V]) UpdateWhere(
	ctx context.Context, q Query, u client.Update, o client.BulkOptions,
) (client.BulkResult, error) {
	u.Args = argsFor[V](u.Args)
	return t.raw.UpdateWhere(ctx, t.rawQuery(q), u, o)
}
