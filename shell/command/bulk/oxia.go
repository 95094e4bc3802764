package bulk

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/records"
	"github.com/arionkv/arion/shell/transfer/live"
	"github.com/arionkv/arion/shell/warn"
)

// OxiaVerbs returns the command that copies data from an Oxia cluster.
func OxiaVerbs() []cli.Verb {
	return []cli.Verb{{
		Use:     "copy_oxia <address> [namespace]",
		Short:   "copy a namespace from a running Oxia cluster into the table, which must use the ordered model",
		Example: "copy_oxia 10.0.0.5:6648\ncopy_oxia 10.0.0.5:6648 pulsar --cursor_file /tmp/pulsar.cursor --follow",
		Min:     1, Max: 2, Flags: copyOxiaFlags, Run: runCopyOxia,
		Copies: true, Related: []string{"copy_data"},
	}}
}

func copyOxiaFlags(f *pflag.FlagSet) {
	f.String("token", "", "token for logging in to Oxia")
	f.StringArray("index", nil, "secondary index to copy; repeat for each index, since Oxia cannot list its indexes")
	f.Bool("follow", false, "keep copying changes until you press q or Ctrl-C")
	f.String("cursor_file", "", "file that records the progress; if it exists, the copy resumes from it")
}

// OxiaCursor is the saved progress of copy_oxia, as stored in its cursor file.
type OxiaCursor struct {
	Copy        string // identifies the source and target
	Shards      live.OxiaState
	TableNumber int64 `json:",omitempty"`
}

// runCopyOxia copies an Oxia namespace; see live.Oxia. The cursor file is kept after a successful copy,
// so that repeating the command copies only newer changes.
func runCopyOxia(ctx context.Context, c *cli.Run) error {
	t, count, err := c.Session.ExistingTable(ctx)
	if err != nil {
		return err
	}
	if _, err := records.OrderedTable(ctx, c); err != nil {
		return err
	}
	settings, err := c.Session.SettingsOf(ctx, t.Name())
	if err != nil {
		return err
	}
	namespace := c.Optional(1, "default")
	indexes := slices.Compact(slices.Sorted(slices.Values(c.FlagList("index"))))
	what := fmt.Sprintf("namespace %q, indexes %q, to %q", namespace, indexes, t.Name())
	kept, cursor := c.FlagText("cursor_file"), OxiaCursor{Copy: what, Shards: live.OxiaState{}}
	if err := readCopyCursor(kept, &cursor, &cursor.Copy); err != nil {
		return err
	}
	if err := c.KeepTable(ctx, t, &cursor.TableNumber); err != nil {
		return err
	}
	var warnings []warn.Warning
	if len(cursor.Shards) == 0 && hasOrderedRecords(ctx, c, t.Ordered()) { // with a cursor, deletes are copied too
		warnings = append(warnings, keepsDeleted)
	}
	total, p := 0, c.Progress("records")
	o := live.Oxia{
		From: c.Text(0), Namespace: namespace, Token: c.FlagText("token"), Indexes: indexes,
		To: t.Ordered(), Natural: settings.KeyOrder == setting.Natural, Count: count, State: cursor.Shards,
		Copied: func(n int) { total += n; p.Add(int64(n), 0) },
		Keep: func(s live.OxiaState) error {
			return cli.WriteCursor(kept, OxiaCursor{what, s, cursor.TableNumber})
		},
	}
	ctx, stop := c.UntilQuit(ctx)
	defer stop()
	err = o.Run(ctx, c.FlagOn("follow"))
	p.End()
	if err != nil {
		c.PrintWarnings(warnings...)
		err = cmp.Or(ctx.Err(), err) // gRPC reports cancellation with its own error type
		if kept != "" {
			err = fmt.Errorf("%w; run the same command again to resume from %s", err, kept)
		}
		return err
	}
	summary := fmt.Sprintf("%d records and changes copied to %s", total, cli.Quoted(t.Name()))
	if total == 1 {
		summary = "1 record or change copied to " + cli.Quoted(t.Name())
	}
	if o.VersionsMayRecur {
		summary += "; the table may reuse their version ids: to prevent that, copy again as a user who may write all keys"
	}
	return c.DoneWithWarnings(cli.SummaryWith(summary, "copied", total), warnings)
}

// hasOrderedRecords reports whether the ordered table contains at least one record that the user can read.
func hasOrderedRecords(ctx context.Context, c *cli.Run, o *client.Ordered) bool {
	ctx, cancel := context.WithTimeout(ctx, c.Session.Timeout)
	defer cancel()
	for _, err := range o.Scan(ctx, "", "") {
		if err == nil {
			return true
		}
	}
	return false
}
