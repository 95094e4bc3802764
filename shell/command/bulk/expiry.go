package bulk

import (
	"context"
	"math"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// latestExpiry is the latest expiry time that a record can store.
var latestExpiry = time.Unix(key.EpochUnix+math.MaxUint32, 0).UTC()

// expiryRules adjusts the expiry times of records for a target table, and counts the records whose expiry
// will differ from the source.
type expiryRules struct {
	table      string
	defaultTTL time.Duration // the table's TTL for records that have no expiry
	merges     bool          // a record that has no expiry keeps the stored one
	onlyNew    bool          // defaultTTL does not affect records that exist
	far        int64         // records that expire after latestExpiry
	defaulted  int64
}

// apply handles a record whose expiry time is later than latestExpiry. It normally removes the expiry, because
// dates such as 9999-12-31 usually mean "never". If the record could then expire early, apply sets the expiry to
// latestExpiry instead.
func (e *expiryRules) apply(r *transfer.Record) {
	switch {
	case r.Expires.After(latestExpiry):
		if e.far, r.Expires, r.Hash = e.far+1, (time.Time{}), nil; e.impliesExpiry() {
			r.Expires = latestExpiry
		}
	case r.Expires.IsZero() && e.defaultTTL > 0:
		e.defaulted++
	}
}

// impliesExpiry reports whether a record that is written without an expiry can have one nevertheless.
func (e *expiryRules) impliesExpiry() bool { return e.defaultTTL > 0 || e.merges }

func (e *expiryRules) warnings() (all []warn.Warning) {
	if last := latestExpiry.Format(time.DateOnly); e.far > 0 && e.impliesExpiry() {
		all = append(all, warn.ExpiryChanged.Newf(
			"the expiry of %s is after %s, and is set to that day", plural.Count(e.far, "record"), last))
	} else if e.far > 0 {
		all = append(all, warn.ExpiryChanged.Newf(
			"the expiry of %s is after %s, and is dropped", plural.Count(e.far, "record"), last))
	}
	if e.defaulted > 0 {
		affected := plural.Count(e.defaulted, "record")
		if e.onlyNew {
			affected = "new records"
		}
		all = append(all, warn.ExpiryChanged.Newf(
			"the default_ttl of table %s makes %s without an expiry expire after %s",
			cli.Quoted(e.table), affected, e.defaultTTL))
	}
	return all
}

// optionalSettings returns the settings of t, which may be in another cluster. It returns the defaults if the
// settings cannot be read, because the user may have only the right to write to the table.
func optionalSettings(ctx context.Context, c *cli.Run, t *client.Table) setting.Values {
	ctx, cancel := context.WithTimeout(ctx, c.Session.Timeout)
	defer cancel()
	info, _ := admin.New(t.Client()).GetTable(ctx, t.Name()) // on error, info has no settings and the defaults apply
	values, _ := setting.Parse(info.Envs)                    // settings that fail to parse are not in effect
	return values
}

// clusterAhead returns how far the clock of t's cluster is ahead of the local clock. It returns 0 if the
// cluster does not respond; the next write then reports the error.
func clusterAhead(ctx context.Context, t *client.Table) time.Duration {
	now, err := t.Now(ctx)
	if err != nil {
		return 0
	}
	return time.Until(now)
}
