package bulk

import (
	"context"
	"errors"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/hashexpiry"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// This file reads and writes what the expiry time of a scanned row does not say: whether a record is permanent despite
// a default TTL, and whether the time is that of a whole Redis hash.

// marksOf returns the marks that the records of t, the current table, can need.
func marksOf(ctx context.Context, c *cli.Run, t *client.Table) (transfer.Marks, error) {
	rules, err := toolapi.Of(t).ExpiryRules(ctx)
	marks := transfer.Marks{Permanent: rules.Default, Hashes: rules.HashKeys}
	if err == nil && !marks.Permanent { // Apache Pegasus shows a default TTL only in the table's settings
		marks.Permanent = c.Session.DefaultTTLOf(ctx, t.Name()) > 0
	}
	return marks, err
}

// appendMarked appends the records for a page of a scan of t, with the given marks.
func appendMarked(
	ctx context.Context, dst []transfer.Record, t *client.Table, marks transfer.Marks, rows []client.Row,
) (_ []transfer.Record, err error) {
	var times []*hashexpiry.Times
	if marks.Hashes {
		if times, err = hashexpiry.Read(ctx, toolapi.Of(t), rows); err != nil {
			return dst, err
		}
	}
	for i := range rows {
		r := transfer.RecordOf(&rows[i])
		r.Permanent = marks.Permanent && r.Expires.IsZero()
		if marks.Hashes && times[i] != nil {
			r.SetHashExpiry(*times[i])
		}
		dst = append(dst, r)
	}
	return dst, nil
}

// withHashExpiries returns an importTarget that passes each batch to the given target, and also stores the expiries
// of the batch's Redis hashes in t. With keepsStored, a hash that t already has keeps its expiry.
func withHashExpiries(c *cli.Run, t *client.Table, keepsStored bool, target importTarget) importTarget {
	hashes := hashexpiry.Writer[client.Row]{Table: toolapi.Of(t), KeepsStored: keepsStored}
	return func(ctx context.Context, batch []transfer.Record) (refused map[int]error, err error) {
		if !slices.ContainsFunc(batch, func(r transfer.Record) bool { return r.Hash != nil }) {
			return target(ctx, batch)
		}
		times := make([]*hashexpiry.Times, len(batch))
		for i := range batch {
			times[i] = batch[i].Hash
		}
		err = hashes.Write(ctx, rowsOf(batch), times, func(rows []client.Row) (err error) {
			own := slices.Clone(batch)
			for i, row := range rows {
				own[i].Expires, own[i].Permanent = row.Expires, row.Permanent
			}
			refused, err = target(ctx, own)
			return err
		})
		// Otherwise a resumed run writes the batch again, and sets the expiries then.
		isFinal := keepsStored || errors.Is(err, client.ErrTableReplaced)
		if unset, ok := errors.AsType[*hashexpiry.UnsetError](err); ok && isFinal {
			c.PrintWarnings(warn.ExpiryChanged.Newf("the table that was being written may lack the expiries of these "+
				"keys: %q", unset.HashKeys))
		}
		return refused, err
	}
}
