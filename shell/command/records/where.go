package records

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/parse"
)

// This file adds filter expressions to transactions and to the commands on one hash key, whose ordinary
// requests cannot carry a filter.

// rangeLimit returns the maximum number of records that the servers would return for an unfiltered
// multi_get_range.
func rangeLimit(ctx context.Context, c *cli.Run) int {
	if limit := c.FlagInt("max_count"); limit > 0 {
		return limit
	}
	ctx, cancel := context.WithTimeout(ctx, c.Session.Timeout)
	defer cancel()
	// on error use the default; the result still reports whether it is complete
	values, _ := c.Session.SettingsOf(ctx, c.Session.Table)
	return max(values.MultiGetRows, setting.DefaultMultiGetRows)
}

// showFilteredRange implements multi_get_range with a filter expression. It scans for matching records, and
// applies the same limits and order as an unfiltered multi_get_range.
func showFilteredRange(ctx context.Context, c *cli.Run, selected walk.Selection) error {
	selected.NoValue = c.FlagOn("no_value")
	s, err := selected.Narrow(newScanner(ctx, c, selected))
	if err != nil {
		return err
	}
	var got client.Records
	limit, size := rangeLimit(ctx, c), 0
	err = eachRow(ctx, c, s, selected, false, func(row client.Row) error {
		if len(got.Records) == limit || size >= setting.MultiGetBytes {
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

// countRecords counts the records of a hash key that match where, which may be nil.
func countRecords(ctx context.Context, t *client.Table, hashKey []byte, where *expr.Filter) (int64, error) {
	if where == nil {
		return t.SortKeyCount(ctx, hashKey)
	}
	hashKey = append([]byte{}, hashKey...) // a nil hash key would select the whole table
	n, err := t.QueryCount(ctx, client.Query{HashKey: hashKey, Where: where.String()})
	if !errors.Is(err, client.ErrNotSupported) {
		return n, err
	}
	// The servers are too old for queries. Fall back to a scanner, which evaluates the filter in the client.
	s, err := t.Scan(hashKey, client.Range{}, client.ScanOptions{NoValue: true}).Where(where.String())
	if err != nil {
		return 0, err
	}
	defer s.Close()
	for {
		rows, err := s.NextPage(ctx)
		if errors.Is(err, io.EOF) {
			return n, nil
		}
		if err != nil {
			return 0, err
		}
		n += int64(len(rows))
	}
}

// filterCheck parses the operand of a "where" check in a transaction. The "place" parameter identifies the
// transaction step in error messages.
func filterCheck(p *cli.Parameters, place string, sortKey []byte, arg string) (client.Check, error) {
	filter, err := p.Filter(place, parse.Text(arg))
	if err != nil {
		return client.Check{}, err
	}
	return client.Matches(sortKey, filter.String()), nil
}

// updateMutation parses the changes of an "update" step in a transaction. The "place" parameter identifies the
// step in error messages.
func updateMutation(p *cli.Parameters, place string, sortKey []byte, arg string) (client.Mutation, error) {
	changes, err := p.Update(place, parse.Text(arg))
	if err != nil {
		return client.Mutation{}, err
	}
	p.WarnOfShifts(changes)
	return client.UpdateMutation(sortKey, changes.String()), nil
}
