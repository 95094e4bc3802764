package typed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
)

// ErrSkipped means that an aggregate ignored values of the wrong type, such as strings in a sum.
var ErrSkipped = errors.New("values were skipped")

// Aggregate computes aggregates over the records that match q on the servers, and returns one R for each
// group. R must be a struct whose field tags specify what to compute. A tag with an aggregate (count, sum,
// min, max or avg) is computed for each group, and any other tag is a term to group by:
//
//	type Sales struct {
//		Status string `select:"status"`
//		Orders int    `select:"count(*)"`
//		Total  int64  `select:"sum(qty * price)"`
//	}
//	sales, err := typed.Aggregate[Sales](ctx, orders, typed.Query{Scan: true, OrderBy: []string{"count(*) desc"}})
//
// q.Having, q.OrderBy and q.Limit apply to the groups. A field without a result keeps its zero value. If a result
// cannot be stored in its field, Aggregate fails with ErrCodec. If the error is ErrSkipped, the groups are
// returned as well.
func Aggregate[R, V any](ctx context.Context, t *Table[V], q Query) ([]R, error) {
	a, err := newAggregation[R](t.raw.Name(), t.rawQuery(q))
	if err != nil {
		return nil, err
	}
	result, err := t.raw.Aggregate(ctx, a.query)
	if err != nil {
		return nil, err
	}
	return a.decode(result)
}

// aggregation is an aggregate query whose groups are decoded into values of type R.
type aggregation[R any] struct {
	table  string
	query  client.Query
	fields []reflect.StructField
}

func newAggregation[R any](table string, q client.Query) (_ *aggregation[R], err error) {
	a := &aggregation[R]{table: table, query: q}
	a.fields, err = selectFields(reflect.TypeFor[R](), &a.query)
	if err != nil {
		return nil, a.fail(client.ErrInvalidArgument, err)
	}
	return a, nil
}

func (a *aggregation[R]) fail(kind, cause error) error {
	return fmt.Errorf("aggregate %s: %w: %w", a.table, kind, cause)
}

func (a *aggregation[R]) decode(result client.AggregateResult) ([]R, error) {
	groups := make([]R, len(result.Rows))
	for i, row := range result.Rows {
		group := reflect.ValueOf(&groups[i]).Elem()
		for j, value := range slices.Concat(row.Keys, row.Values) {
			if err := json.Unmarshal(value, group.FieldByIndex(a.fields[j].Index).Addr().Interface()); err != nil {
				return nil, a.fail(ErrCodec, fmt.Errorf("field %s: %w", a.fields[j].Name, err))
			}
		}
	}
	if err := describeSkipped(a.query.Aggregates, result.Rows); err != nil {
		return groups, a.fail(ErrSkipped, err)
	}
	return groups, nil
}

// selectFields fills in q.GroupBy and q.Aggregates from the tags of a struct type. It returns the struct
// fields for q.GroupBy, followed by those for q.Aggregates.
func selectFields(t reflect.Type, q *client.Query) ([]reflect.StructField, error) {
	if t.Kind() != reflect.Struct {
		return nil, fmt.Errorf("%v is not a struct", t)
	}
	var keys, values []reflect.StructField
	for field := range t.Fields() {
		tag := field.Tag.Get("select")
		outline, err := expr.OutlineOf(tag)
		switch {
		case tag == "" || !field.IsExported():
			return nil, fmt.Errorf(`field %s must be exported, and have a tag such as select:"count(*)"`, field.Name)
		case err != nil:
			return nil, fmt.Errorf("field %s: %w", field.Name, err)
		case outline.Aggregated:
			q.Aggregates = append(q.Aggregates, tag)
			values = append(values, field)
		default:
			q.GroupBy = append(q.GroupBy, tag)
			keys = append(keys, field)
		}
	}
	return append(keys, values...), nil
}

func describeSkipped(aggregates []string, rows []client.AggregateRow) (err error) {
	for i, name := range aggregates {
		var skipped int64
		for _, row := range rows {
			skipped += row.Skipped[i]
		}
		if skipped > 0 {
			err = errors.Join(err, fmt.Errorf("%d in %s", skipped, name))
		}
	}
	return err
}
