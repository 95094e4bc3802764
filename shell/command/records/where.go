package records

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/parse"
)

// This file adds filter expressions to transactions and to the commands on one hash key, whose ordinary
// requests cannot carry a filter.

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
	// Apache Pegasus has no queries, so a scanner evaluates the filter in the client.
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

// parseUpdate parses the changes of an "update" or "upsert" step in a transaction. The "place" parameter identifies the
// step in error messages.
func (s *step) parseUpdate(
	p *cli.Parameters, place, arg string, build func([]byte, string, ...any) client.Mutation,
) (err error) {
	if s.update, err = p.Update(place, parse.Text(arg)); err == nil {
		s.mutation = build(s.SortKey, s.update.String())
	}
	return err
}

// checkUpdates returns a Refusal for a mistake in an update of a transaction.
func checkUpdates(ctx context.Context, c *cli.Run, t *client.Table, steps []step) error {
	// A transaction may be meant to do nothing if it has a condition, or if it repeats an earlier one.
	isCondition := func(s step) bool { return s.form.name == "if" }
	mayBeSkipped := c.Flags.Changed("id") || slices.ContainsFunc(steps, isCondition)
	for i, s := range steps {
		if s.update == nil {
			continue
		}
		isChanged := slices.ContainsFunc(steps[:i], func(earlier step) bool {
			return earlier.form.name != "get" && bytes.Equal(earlier.HashKey, s.HashKey) &&
				bytes.Equal(earlier.SortKey, s.SortKey)
		})
		if err := c.CheckUpdate(ctx, t, s.Key, s.update, !mayBeSkipped && !isChanged); err != nil {
			return err
		}
	}
	return nil
}
