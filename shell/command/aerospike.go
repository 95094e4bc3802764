package command

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

// aerospikeVerbs bring data from Aerospike.
func aerospikeVerbs() []verb {
	return []verb{{
		use: "copy_aerospike <address> [namespace]", short: "copy a namespace of a running Aerospike into the table, which is one of bins",
		example: "copy_aerospike 10.0.0.5:3000\ncopy_aerospike 10.0.0.5:3000 shop --rate 20000 --cursor_file /tmp/shop.cursor",
		min:     1, max: 2, flags: copyAerospikeFlags, run: runCopyAerospike, related: []string{"copy_data"},
	}}
}

func copyAerospikeFlags(f *pflag.FlagSet) {
	f.String("set", "", "only this set")
	f.String("since", "", "only records written since this time; deletes are not seen")
	f.Int("rate", 0, "at most so many records a second")
	f.String("cursor_file", "", "keeps the progress; with an existing file the copy resumes")
	f.String("source_user", "", "user of Aerospike")
	f.String("source_password_file", "", "file with that user's password")
	f.String("source_ca", "", "connect with TLS, and trust the certificates in this file")
	f.String("source_tls_name", "", "name in the certificate of the node at <address>")
	f.Bool("alternate", false, "reach the other nodes by their alternate addresses")
}

// aerospikeCursor is the content of a cursor file.
type aerospikeCursor struct {
	Copy  string // what is copied where, so that the file is not taken for that of another copy
	Began time.Time
	Since time.Time // what --since meant at the first run: it may be an age
	Done  []uint16
}

// maxNamedRefusals are listed; the rest is counted.
const maxNamedRefusals = 10

// runCopyAerospike copies Lua modules, index definitions and records, in that order. A resumed run
// repeats the first two. What the table refuses does not stop the copy, but makes it fail at the
// end. The summary gives the start of the first run, from which to choose --since for a second
// pass.
func runCopyAerospike(ctx context.Context, c *verbRun) error {
	a, err := c.aerospikeCopy(ctx)
	if err != nil {
		return err
	}
	cursor, err := resumeAerospike(a, c.flagText("since"), c.flagText("cursor_file"))
	if err != nil {
		return err
	}
	var records, indexes, refused int
	var reasons []string
	p := c.progress("records")
	a.Copied = func(n int) { records += n; p.add(int64(n), 0) }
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
	if p.end(); err != nil {
		// Not wrapped: the shell would explain a failure of Aerospike as one of its own cluster.
		return cmp.Or[error](ctx.Err(), &refusal{code: "COPY_FAILED", exit: ExitFailed, what: c.verb + ": " + err.Error(), try: "the same command again; with --cursor_file it resumes"})
	}
	text := fmt.Sprintf("%s, %s and %s copied to %s", counted(records, "record"), counted(indexes, "index"), counted(scripts, "script"), quoted(a.To.Name()))
	if refused > 0 {
		return &refusal{code: "COPY_INCOMPLETE", exit: ExitFailed, what: fmt.Sprintf("%s: %s, but %d refused", c.verb, text, refused), cause: strings.Join(reasons, "; ")}
	}
	began := cursor.Began.UTC().Format(time.RFC3339)
	return c.done(render.Summary{Text: text + "; began at " + began, Fields: []render.Field{
		{Name: "copied", Value: records}, {Name: "indexes", Value: indexes}, {Name: "scripts", Value: scripts}, {Name: "began", Value: began},
	}})
}

// resumeAerospike loads the cursor file, if there is one, and has the copy update it. The source's
// address is not part of a copy's identity, so it can be resumed through another node.
func resumeAerospike(a *transfer.Aerospike, since, path string) (*aerospikeCursor, error) {
	what := fmt.Sprintf("namespace %q, set %q, since %q, to %q", a.From.Namespace, a.Set, since, a.To.Name())
	cursor := &aerospikeCursor{Copy: what, Began: time.Now(), Since: a.Since}
	if err := readCursor(path, cursor); err != nil {
		return nil, err
	}
	if cursor.Copy != what {
		return nil, anotherCopy(path, cursor.Copy)
	}
	a.Done, a.Since = cursor.Done, cursor.Since
	a.Keep = func(done []uint16) error {
		cursor.Done = done
		return writeCursor(path, cursor)
	}
	return cursor, nil
}

// aerospikeCopy parses the arguments and checks both ends. Only tables of the model bins appear as
// namespaces, so the target's model is checked by asking for its namespace.
func (c *verbRun) aerospikeCopy(ctx context.Context) (a *transfer.Aerospike, err error) {
	a = &transfer.Aerospike{Set: c.flagText("set"), PerSecond: c.flagInt("rate")}
	if a.To, err = c.session.table(ctx); err != nil {
		return nil, err
	}
	if c.flags.Changed("since") {
		if a.Since, err = c.moment("since"); err != nil {
			return nil, err
		}
	}
	if a.From, err = c.aerospikeSource(a.To.Name()); err != nil {
		return nil, usagef(err.Error())
	}
	if err := a.From.Check(ctx); err != nil {
		return nil, cmp.Or[error](ctx.Err(), &refusal{code: "NO_SOURCE", exit: ExitFailed, what: c.verb + ": Aerospike cannot be read", cause: err.Error(), try: "help copy_aerospike"})
	}
	return a, c.onBins(ctx, func(ctx context.Context, b *client.Bins) error {
		if answer, err := b.Info(ctx, "namespace/"+a.To.Name()); answer != "type=unknown" {
			return err
		}
		return &refusal{code: "NOT_BINS", exit: ExitFailed, what: c.verb + ": table " + quoted(a.To.Name()) + " has another model", try: "create <table> --model bins"}
	})
}

// aerospikeSource reads the flags that describe the source. The password comes from a file, which
// keeps it out of the history and the process list.
func (c *verbRun) aerospikeSource(table string) (transfer.AerospikeCluster, error) {
	from := transfer.AerospikeCluster{Seed: c.text(0), Namespace: c.optional(1, table), User: c.flagText("source_user"), Alternate: c.flagOn("alternate")}
	if from.User != "" {
		password, err := os.ReadFile(c.flagText("source_password_file"))
		if err != nil {
			return from, fmt.Errorf("--source_user needs --source_password_file: %w", err)
		}
		from.Password = strings.TrimRight(string(password), "\r\n")
	}
	if path := c.flagText("source_ca"); path != "" {
		pem, err := os.ReadFile(path)
		if err != nil {
			return from, err
		}
		from.TLS = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: c.flagText("source_tls_name")}
		if !from.TLS.RootCAs.AppendCertsFromPEM(pem) {
			return from, fmt.Errorf("%s has no certificate in PEM form", path)
		}
	} else if c.flags.Changed("source_tls_name") {
		return from, errors.New("--source_tls_name needs --source_ca, without which there is no TLS")
	}
	return from, nil
}
