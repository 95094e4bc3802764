package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/mistake"
	"github.com/arionkv/arion/shell/warn"
)

// This file turns the findings of package mistake into refusals and warnings.

// MistakesHelp summarises Run.CheckChange. It is meant for Verb.Details.
const MistakesHelp = `a change by filter is refused if the table shows that it misspells a field, tests it with
  another type, compares times as text, or would fail for a record; --accept CODE:FIELD overrides that for one field
`

// AsWrittenFlag adds --as_written, which disables Run.CheckChange, and the flags for strict mode.
func AsWrittenFlag(f *pflag.FlagSet) {
	f.Bool("as_written", false, "run the expressions as they are written, without checking them for mistakes")
	StrictFlags(f)
}

// asWrittenVariable is the environment variable equivalent to --as_written. Strict mode ignores it, so that a leftover
// variable cannot disable the checks.
const asWrittenVariable = "ARION_AS_WRITTEN"

func (c *Run) isAsWritten() (bool, error) {
	text := os.Getenv(asWrittenVariable)
	isConsole := c.Session.Allow != nil // the console's environment is the server's, not the user's
	if text == "" || c.Flags.Lookup("as_written") == nil || c.Flags.Changed("as_written") || isConsole || c.IsStrict() {
		return c.FlagOn("as_written"), nil
	}
	on, err := strconv.ParseBool(text)
	if err != nil {
		return false, Usagef(fmt.Sprintf("%s is %q; give 1 or 0", asWrittenVariable, text))
	}
	return on, nil
}

func (c *Run) statement(t *client.Table, q client.Query, update *expr.Update) mistake.Statement {
	q.Patience = c.Session.Timeout / 10
	return mistake.Statement{Table: t, Query: q, Update: update, Quoted: c.quoted, Accepts: c.isAccepted}
}

// warnOfRead prints what a check finds in the filter of a read, unless the read continues an earlier page.
func (c *Run) warnOfRead(
	ctx context.Context, q client.Query, check func(mistake.Statement, context.Context) []warn.Warning,
) {
	if q.Where == "" || c.Position != "" || c.Flags.Changed("cursor") {
		return
	}
	if t, err := c.Session.CurrentTable(ctx); err == nil { // the read itself reports an error
		c.PrintWarnings(check(c.statement(t, q, nil), ctx)...)
	}
}

// CheckRead prints a warning if a short search shows that a bound of the filter selects the wrong times.
func (c *Run) CheckRead(ctx context.Context, q client.Query) {
	c.warnOfRead(ctx, q, mistake.Statement.Read)
}

// ExplainNoMatch prints a warning if the filter of q appears to misspell a field, or to test it with another type. Call
// it after a command has found no records.
func (c *Run) ExplainNoMatch(ctx context.Context, q client.Query) {
	c.warnOfRead(ctx, q, mistake.Statement.NoMatch)
}

// CheckRange returns a Refusal if a time in the bounds of a range delete selects the wrong records. The query expresses
// the bounds as a filter.
func (c *Run) CheckRange(ctx context.Context, t *client.Table, q client.Query) error {
	if c.Accepts(warn.TimeFormat) {
		return nil
	}
	found, err := c.statement(t, q, nil).Range(ctx)
	if CannotQuery(err) {
		return nil
	}
	return cmp.Or(err, c.Refuse(found...))
}

// CannotQuery reports whether a query has failed because the user has no right to read, or the servers have no queries.
// A range delete needs neither.
func CannotQuery(err error) bool {
	return errors.Is(err, client.ErrDenied) || errors.Is(err, client.ErrNotSupported)
}

// CheckChange checks an update or, if that is nil, a delete. It returns a Refusal if the command would change
// records or fields that the user has probably not meant or, in strict mode, if there is any warning.
func (c *Run) CheckChange(ctx context.Context, q client.Query, update *expr.Update) error {
	if asWritten, err := c.isAsWritten(); asWritten || err != nil || q.Where == "" {
		return cmp.Or(err, c.CheckStrict(nil))
	}
	t, err := c.Session.CurrentTable(ctx)
	if err != nil {
		return err
	}
	found, err := c.statement(t, q, update).Change(ctx)
	if errors.Is(err, client.ErrNotSupported) {
		return &Refusal{
			Code: "NOT_CONFIRMED", What: c.Verb + ": this server cannot check the filter, so nothing was changed",
			Cause: err.Error(), Try: "add --as_written if the filter is right",
		}
	}
	if err != nil {
		return c.BlameModel(ctx, ModelRecords, err)
	}
	if err := c.CheckStrict(found); err != nil {
		return err
	}
	c.PrintWarnings(found...)
	return nil
}

// CheckUpdate returns a Refusal for a mistake in the update of one record. See mistake.Statement.Record for isDue.
func (c *Run) CheckUpdate(ctx context.Context, t *client.Table, k client.Key, update *expr.Update, isDue bool) error {
	if asWritten, err := c.isAsWritten(); asWritten || err != nil {
		return err
	}
	stored, err := t.GetRecord(ctx, k.HashKey, k.SortKey)
	if client.IsRetryable(err) {
		return err
	}
	if err != nil { // the update may create the record, and needs no right to read; otherwise it fails likewise
		return nil //nolint:nilerr // see above
	}
	r := expr.Row{HashKey: k.HashKey, SortKey: k.SortKey, Value: stored.Value, Expire: expr.ExpireOf(stored.Expires)}
	found, err := c.statement(t, client.Query{}, update).Record(ctx, r, isDue)
	return cmp.Or(err, c.Refuse(found...))
}

// CountExpiring returns the number of records that an update by filter would delete, because their new expiry has
// passed.
func (c *Run) CountExpiring(ctx context.Context, t *client.Table, q client.Query, update *expr.Update) (int, error) {
	return c.statement(t, q, update).Expiring(ctx)
}
