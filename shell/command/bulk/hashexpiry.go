package bulk

import (
	"context"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/hashexpiry"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// This file reads what the expiry time of a scanned row does not say: whether a record is permanent despite a default
// TTL, and whether the time is that of a whole Redis hash.

// marksOf returns the marks that the records of t, the current table, can need. It warns if it cannot tell.
func marksOf(ctx context.Context, c *cli.Run, t *client.Table) (marks transfer.Marks, _ error) {
	rules, err := toolapi.Of(t).ExpiryRules(ctx)
	if err != nil {
		return marks, err
	}
	level, err := levelOf(ctx, c, t)
	if err != nil {
		return marks, err
	}
	// Apache Pegasus shows a default TTL only in the table's settings.
	marks.Permanent = rules.Default || c.Session.DefaultTTLOf(ctx, t.Name()) > 0
	if hashexpiry.Calls.In(level) {
		marks.Hashes = rules.HashKeys
	} else if settings, _ := optionalSettings(ctx, c, t); rules.HashKeys || settings.Redis.Database != "" {
		c.PrintWarnings(warn.ExpiryChanged.Newf("the expiry of a Redis hash may become the TTL of each of its "+
			"records, because the source's cluster is below release level %d; upgrade and finalize it first",
			hashexpiry.Calls))
	}
	return marks, nil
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
