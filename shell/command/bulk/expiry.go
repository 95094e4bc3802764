package bulk

import (
	"cmp"
	"context"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/hashexpiry"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// latestExpiry is the latest expiry time that a record can store.
var latestExpiry = hashexpiry.Latest

// expiryRules adjusts the expiry times of records for a target table, and counts the records whose expiry
// will differ from the source.
type expiryRules struct {
	table      string
	defaultTTL time.Duration // the table's TTL for records that have no expiry
	merges     bool          // a record that has no expiry keeps the stored one
	onlyNew    bool          // defaultTTL does not affect records that exist
	permanent  bool          // a record that has no expiry is written as permanent
	keepsMarks bool          // so is a record that its source has marked as permanent
	far        int64         // records that expire after latestExpiry
	defaulted  int64
}

// apply handles a record whose expiry time is later than latestExpiry. It normally removes the expiry, because
// dates such as 9999-12-31 usually mean "never". If the record could then expire early, apply sets the expiry to
// latestExpiry instead.
func (e *expiryRules) apply(r *transfer.Record) {
	if r.Expires.After(latestExpiry) {
		e.far++
		r.Expires, r.Hash = time.Time{}, nil
		if e.impliesExpiry() {
			r.Expires = latestExpiry
		}
	}
	permanent := e.permanent || (e.keepsMarks && r.Permanent)
	switch r.Permanent = false; {
	case !r.Expires.IsZero():
	case permanent && (len(r.HashKey) > 0 || !e.onlyNew): // a permanent write with a condition needs a hash key
		r.Permanent = true
	case e.defaultTTL > 0:
		e.defaulted++
	}
}

// impliesExpiry reports whether a record that is written without an expiry can have one nevertheless.
func (e *expiryRules) impliesExpiry() bool { return !e.permanent && (e.defaultTTL > 0 || e.merges) }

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

// optionalSettings returns the settings of t, which may be in another cluster. It returns the defaults and false if
// the settings cannot be read, because the user may have only the right to write to the table.
func optionalSettings(ctx context.Context, c *cli.Run, t *client.Table) (_ setting.Values, known bool) {
	ctx, cancel := context.WithTimeout(ctx, c.Session.Timeout)
	defer cancel()
	info, err := admin.New(t.Client()).GetTable(ctx, t.Name())
	values, _ := setting.Parse(info.Envs) // settings that fail to parse are not in effect
	return values, err == nil
}

// levelOf returns the release level of t's cluster, or 0 for Apache Pegasus.
func levelOf(ctx context.Context, c *cli.Run, t *client.Table) (level int32, err error) {
	err = c.Brief(ctx, func(ctx context.Context) error {
		routing, err := toolapi.Of(t.Client()).QueryRouting(ctx, t.Name())
		if err == nil && routing.NowUnixMs != nil { // only Arion reports its time, and it may omit the latest level
			level = *cmp.Or(routing.ReleaseLevel, new(int32(release.Latest)))
		}
		return err
	})
	return level, err
}

// fitTo completes the rules for writing to t, a table with the records model. On entry, e.permanent says whether the
// user has asked for permanent records.
func (e *expiryRules) fitTo(ctx context.Context, c *cli.Run, t *client.Table) (err error) {
	settings, known := optionalSettings(ctx, c, t)
	e.table, e.defaultTTL = t.Name(), time.Duration(settings.DefaultTTL)*time.Second
	// Otherwise an ordinary write is permanent too, and is cheaper.
	if e.permanent || e.impliesExpiry() || !known {
		var level int32
		level, err = levelOf(ctx, c, t)
		e.keepsMarks = release.Retention.In(level)
		e.permanent = e.permanent && e.keepsMarks
	}
	return err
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
