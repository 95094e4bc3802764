package typed

import (
	"context"
	"iter"

	"github.com/arionkv/arion/client"
)

// Page is one page of the results of a query.
type Page[V any] struct {
	Records []Record[V]
	// Cursor is the token for the next page, and is empty on the last page; see client.QueryPage.
	Cursor string
}

// Query is like Find, but takes a client.Query. If q.Fields is set, the other fields of V are left at their
// zero values, and if q.NoValue is set, all of them are. If a record cannot be decoded, the whole page fails
// with ErrCodec.
func (t *Table[V]) Query(ctx context.Context, q client.Query) (Page[V], error) {
	q.Args = argsFor[V](q.Args)
	raw, err := t.raw.Query(ctx, q)
	if err != nil {
		return Page[V]{}, err
	}
	return t.pageOf(raw, q.NoValue)
}

func (t *Table[V]) pageOf(raw client.QueryPage, noValue bool) (_ Page[V], err error) {
	page := Page[V]{Records: make([]Record[V], len(raw.Records)), Cursor: raw.Cursor}
	for i := range raw.Records {
		page.Records[i], err = t.recordOf(&raw.Records[i], noValue)
		if err != nil {
			return Page[V]{}, err
		}
	}
	return page, nil
}

// QueryAll is like FindAll, but takes a client.Query.
func (t *Table[V]) QueryAll(ctx context.Context, q client.Query) iter.Seq2[Record[V], error] {
	q.Args = argsFor[V](q.Args)
	return func(yield func(Record[V], error) bool) {
		for m, err := range t.raw.QueryAll(ctx, q) {
			var r Record[V]
			if err == nil {
				r, err = t.recordOf(&m, q.NoValue)
			}
			if !yield(r, err) {
				return
			}
		}
	}
}

func (t *Table[V]) recordOf(m *client.Match, noValue bool) (r Record[V], err error) {
	if r.HashKey, r.SortKey = string(m.HashKey), string(m.SortKey); !noValue {
		r.Value, err = t.decode(r.HashKey, r.SortKey, m.Value)
	}
	return r, err
}
