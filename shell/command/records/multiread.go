package records

import (
	"context"
	"errors"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
)

// A server cuts the reply to a multi-get at a number of records or bytes. This file reads the rest, so that only the
// user's --limit can shorten a result.

// readSortKeys reads the records with the given sort keys, up to --limit.
func readSortKeys(ctx context.Context, c *cli.Run, hashKey []byte, sortKeys [][]byte) (all client.Records, _ error) {
	limit := c.FlagInt("limit")
	for !all.Complete && (limit == 0 || len(all.Records) < limit) {
		var got client.Records
		err := c.OnTable(ctx, func(ctx context.Context, t *client.Table) (err error) {
			got, err = t.MultiGet(ctx, hashKey, sortKeys, client.MultiGetOptions{MaxCount: max(limit-len(all.Records), 0)})
			return err
		})
		if err != nil {
			return all, err
		}
		if len(got.Records) == 0 && !got.Complete {
			return all, errors.New("the server returned an incomplete reply without records")
		}
		returned := map[string]bool{}
		for _, record := range got.Records {
			returned[string(record.SortKey)] = true
		}
		sortKeys = slices.DeleteFunc(sortKeys, func(key []byte) bool { return returned[string(key)] })
		all.Records, all.Complete = append(all.Records, got.Records...), got.Complete || len(sortKeys) == 0
	}
	return all, nil
}

// readRange passes the selected records to show, in ascending order and up to --limit. With --reverse, the limit takes
// the records from the end of the range.
func readRange(
	ctx context.Context, c *cli.Run, selected walk.Selection, show func(client.Row) error,
) (n int, complete bool, err error) {
	limit := c.FlagInt("limit")
	selected.Reverse = selected.Reverse && limit > 0
	var held []client.Row
	err = eachInRange(ctx, c, selected, limit, func(row client.Row) error {
		if limit > 0 && n == limit {
			return errEnough
		}
		n++
		if selected.Reverse {
			held = append(held, row)
			return nil
		}
		return show(row)
	})
	if err != nil && !errors.Is(err, errEnough) {
		return n, false, err
	}
	for _, row := range slices.Backward(held) {
		if err := show(row); err != nil {
			return n, false, err
		}
	}
	return n, err == nil, nil
}

// eachInRange calls f for the selected records. It returns errEnough if the server has stopped at the limit. It begins
// with a multi-get, which sees one moment, and continues with a scan if that reply is incomplete. A multi-get cannot
// carry a filter expression.
func eachInRange(ctx context.Context, c *cli.Run, selected walk.Selection, limit int, f func(client.Row) error) error {
	within := *selected.Within
	if !selected.HasWhere() {
		options := client.RangeOptions{
			Range: within, Reverse: selected.Reverse,
			MultiGetOptions: client.MultiGetOptions{MaxCount: limit, NoValue: selected.NoValue},
		}
		var got client.Records
		err := c.OnTable(ctx, func(ctx context.Context, t *client.Table) (err error) {
			got, err = t.MultiGetRange(ctx, selected.HashKey, options)
			return err
		})
		if err != nil {
			return err
		}
		if selected.Reverse {
			slices.Reverse(got.Records)
		}
		for _, r := range got.Records {
			if err := f(client.Row{HashKey: selected.HashKey, SortKey: r.SortKey, Value: r.Value}); err != nil {
				return err
			}
			if selected.Reverse {
				within.Stop, within.StopInclusive = r.SortKey, false
				got.Complete = got.Complete || len(r.SortKey) == 0 // an empty Stop would mean no bound
			} else {
				within.Start, within.StartExclusive = append(slices.Clip(r.SortKey), 0), false
			}
		}
		if got.Complete {
			return nil
		}
		if limit > 0 && len(got.Records) == limit {
			return errEnough
		}
	}
	selected.Within = &within
	s, err := selected.Narrow(newScanner(ctx, c, selected))
	if err != nil {
		return err
	}
	return eachRow(ctx, c, s, selected, false, f)
}
