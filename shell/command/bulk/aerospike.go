package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/records"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer/live"
	"github.com/arionkv/arion/shell/warn"
)

// AerospikeVerbs returns the command that copies data from an Aerospike cluster.
func AerospikeVerbs() []cli.Verb {
	return []cli.Verb{{
		Use:     "copy_aerospike <address> [namespace]",
		Short:   "copy a namespace from a running Aerospike cluster into the table, which must use the bins model",
		Example: "copy_aerospike 10.0.0.5:3000\ncopy_aerospike 10.0.0.5:3000 shop --rate 20000 --cursor_file /tmp/shop.cursor",
		Min:     1, Max: 2, Flags: copyAerospikeFlags, Run: runCopyAerospike,
		Copies: true, Related: []string{"copy_data"},
	}}
}

func copyAerospikeFlags(f *pflag.FlagSet) {
	f.String("set", "", "copy only this set")
	f.String("since", "", "copy only records written since this time; deletes are not copied")
	f.Int("rate", 0, "maximum records per second")
	f.String("cursor_file", "", "file in which to save progress; if the file exists, the copy resumes from it")
	f.String("source_user", "", "user name for the Aerospike cluster")
	f.String("source_password_file", "", "file that contains the password of --source_user")
	f.String("source_ca", "", "connect with TLS, and trust the certificates in this file")
	f.String("source_tls_name", "", "TLS name in the certificate of the node at <address>")
	f.Bool("alternate", false, "connect to the other nodes at their alternate addresses")
}

// AerospikeCursor is the saved progress of copy_aerospike, as stored in its cursor file.
type AerospikeCursor struct {
	Copy        string // identifies the source and target, so that another copy's cursor file is detected
	Began       time.Time
	Since       time.Time // the value of --since as resolved in the first run, because the flag may be a relative age
	Done        []uint16
	TableNumber int64 `json:",omitempty"`
}

// maxNamedRefusals is the maximum number of rejected items that the error lists. Further items are only
// counted.
const maxNamedRefusals = 10

// runCopyAerospike copies Lua modules, index definitions and records, in that order. A resumed run copies the
// modules and index definitions again. Items that the target table rejects do not stop the copy, but the
// command fails at the end. The summary includes the start time of the first run, which helps the user to
// choose --since for a second pass.
func runCopyAerospike(ctx context.Context, c *cli.Run) error {
	a, err := aerospikeCopy(ctx, c)
	if err != nil {
		return err
	}
	cursor, err := ResumeAerospike(a, c.FlagText("since"), c.FlagText("cursor_file"))
	if err != nil {
		return err
	}
	if err := c.KeepTable(ctx, a.To, &cursor.TableNumber); err != nil {
		return err
	}
	warnings := aerospikeWarnings(ctx, c, a)
	var records, indexes, refused int
	var reasons []string
	p := c.Progress("records")
	a.Copied = func(n int) { records += n; p.Add(int64(n), 0) }
	a.Refused = func(what string, why error) {
		if refused++; refused <= maxNamedRefusals {
			reasons = append(reasons, what+": "+why.Error())
		}
	}
	scripts, err := a.Scripts(ctx)
	if err == nil {
		indexes, err = a.Indexes(ctx)
	}
	if err == nil {
		err = a.Records(ctx)
	}
	p.End()
	if err != nil || refused > 0 {
		c.PrintWarnings(warnings...)
	}
	if errors.Is(err, client.ErrTableReplaced) {
		return err
	}
	if err != nil {
		return cmp.Or(ctx.Err(), copyFailed(c, err.Error()))
	}
	text := fmt.Sprintf("%s, %s and %s copied to %s", plural.Count(records, "record"), plural.Count(indexes, "index"), plural.Count(scripts, "script"), cli.Quoted(a.To.Name()))
	if refused > 0 {
		return &cli.Refusal{Code: "COPY_INCOMPLETE", Exit: cli.ExitFailed,
			What: fmt.Sprintf("%s: %s, but %d rejected", c.Verb, text, refused), Cause: strings.Join(reasons, "; ")}
	}
	began := cursor.Began.UTC().Format(time.RFC3339)
	return c.DoneWithWarnings(render.Summary{Text: text + "; started at " + began, Fields: []render.Field{
		{Name: "copied", Value: records}, {Name: "indexes", Value: indexes}, {Name: "scripts", Value: scripts}, {Name: "began", Value: began},
	}}, warnings)
}

// aerospikeWarnings returns warnings about changes that a repeated copy does not pick up. It must be called
// before anything is written to the target.
func aerospikeWarnings(ctx context.Context, c *cli.Run, a *live.Aerospike) (warnings []warn.Warning) {
	if len(a.Done) == aerospike.Partitions {
		c.Note("the cursor file belongs to a finished copy, so no record was read; name a new --cursor_file to copy again")
	}
	if len(a.Done) > 0 {
		return nil
	}
	// a write-only user cannot scan, and gets no warning
	_ = records.OnBins(ctx, c, func(ctx context.Context, b *client.Bins) error {
		return b.Scan(ctx, a.Set, 1, func(*client.BinRecord) error {
			warnings = []warn.Warning{keepsDeleted}
			return nil
		})
	})
	return warnings
}

// ResumeAerospike loads the cursor file at path, if it exists, and configures the given copy to save its
// progress there. The cursor does not record the source address, so a copy can be resumed through a different
// Aerospike node.
func ResumeAerospike(a *live.Aerospike, since, path string) (*AerospikeCursor, error) {
	what := fmt.Sprintf("namespace %q, set %q, since %q, to %q", a.From.Namespace, a.Set, since, a.To.Name())
	cursor := &AerospikeCursor{Copy: what, Began: time.Now(), Since: a.Since}
	if err := readCopyCursor(path, cursor, &cursor.Copy); err != nil {
		return nil, err
	}
	a.Done, a.Since = cursor.Done, cursor.Since
	a.Keep = func(done []uint16) error {
		cursor.Done = done
		return cli.WriteCursor(path, cursor)
	}
	return cursor, nil
}

// aerospikeCopy parses the arguments and validates the source and the target. Only tables with the bins model
// appear as Aerospike namespaces, so it checks the target's model by querying the namespace of that name.
func aerospikeCopy(ctx context.Context, c *cli.Run) (a *live.Aerospike, err error) {
	a = &live.Aerospike{Set: c.FlagText("set"), PerSecond: c.FlagInt("rate")}
	if a.To, err = c.Session.CurrentTable(ctx); err != nil {
		return nil, err
	}
	if c.Flags.Changed("since") {
		if a.Since, err = c.Moment("since"); err != nil {
			return nil, err
		}
	}
	if a.From, err = aerospikeSource(c, a.To.Name()); err != nil {
		return nil, err
	}
	if err := a.From.Check(ctx); err != nil {
		return nil, unreadableSource(ctx, c, "cannot read from Aerospike", err, "help copy_aerospike")
	}
	return a, records.OnBins(ctx, c, func(ctx context.Context, b *client.Bins) error {
		if answer, err := b.Info(ctx, "namespace/"+a.To.Name()); answer != "type=unknown" {
			return err
		}
		return &cli.Refusal{Code: "NOT_BINS", Exit: cli.ExitFailed, What: c.Verb + ": table " + cli.Quoted(a.To.Name()) +
			" does not use the bins model", Try: "create <table> --model bins"}
	})
}

// aerospikeSource parses the flags that describe the source cluster.
func aerospikeSource(c *cli.Run, table string) (from live.AerospikeCluster, err error) {
	from = live.AerospikeCluster{Seed: c.Text(0), Namespace: c.Optional(1, table), Alternate: c.FlagOn("alternate")}
	from.User, from.Password, err = sourceLogin(c)
	switch {
	case err != nil:
	case from.User == "" && from.Password != "":
		err = cli.Usagef("--source_password_file needs --source_user")
	case c.FlagText("source_ca") != "":
		from.TLS, err = sourceTLS(c)
	case c.Flags.Changed("source_tls_name"):
		err = cli.Usagef("--source_tls_name needs --source_ca, which enables TLS")
	}
	return from, err
}
