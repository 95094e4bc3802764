package records

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/parse"
)

// This file gives expressions to the verbs on one hash key, whose plain requests cannot carry a filter, and to transactions.

// The bounds of a filtered multi_get_range, which are the servers' for a plain one.
const (
	rangeRecords = 3000
	rangeBytes   = 30 << 20
)

// showFilteredRange shows what a plain multi_get_range would, of the records that pass the selection's expression.
func showFilteredRange(ctx context.Context, c *cli.Run, selected walk.Selection) error {
	selected.NoValue = c.FlagOn("no_value")
	s, err := selected.Narrow(newScanner(ctx, c, selected))
	if err != nil {
		return err
	}
	var got client.Records
	limit, size := cmp.Or(c.FlagInt("limit"), rangeRecords), 0
	err = eachRow(ctx, c, s, selected, false, func(row client.Row) error {
		if len(got.Records) == limit || size >= rangeBytes {
			return errEnough
		}
		got.Records = append(got.Records, client.Record{SortKey: row.SortKey, Value: row.Value})
		size += len(row.SortKey) + len(row.Value)
		return nil
	})
	if got.Complete = err == nil; !got.Complete && !errors.Is(err, errEnough) {
		return err
	}
	if selected.Reverse {
		slices.Reverse(got.Records)
	}
	return showRecords(c, selected.HashKey, got, selected.NoValue)
}

// countRecords counts the records of a hash key that pass a filter, which may be nil.
func countRecords(ctx context.Context, t *client.Table, hashKey []byte, where *expr.Filter) (int64, error) {
	if where == nil {
		return t.SortKeyCount(ctx, hashKey)
	}
	return t.QueryCount(ctx, client.Query{HashKey: append([]byte{}, hashKey...), Where: where.String()}) // nil would be the whole table
}

// filterCheck reads the operand of a transaction's check "where".
func filterCheck(p *cli.Parameters, place string, sortKey []byte, arg string) (client.Check, error) {
	filter, err := p.Filter(place, parse.Text(arg))
	if err != nil {
		return client.Check{}, err
	}
	return client.Matches(sortKey, filter.String()), nil
}

// updateMutation reads the changes of a transaction's step "update".
func updateMutation(p *cli.Parameters, place string, sortKey []byte, arg string) (client.Mutation, error) {
	changes, err := p.Update(place, parse.Text(arg))
	if err != nil {
		return client.Mutation{}, err
	}
	return client.UpdateMutation(sortKey, changes.String()), nil
}
