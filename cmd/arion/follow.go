//go:build unix

package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/documents"
	"github.com/arionkv/arion/client/embedded"
)

// With --stdin, `arion follow` is a child process of a client library in another language. The
// library reads the local copy directly and sends its writes to standard input, one JSON object per
// line, with field values in base64. Each is answered in order by one JSON line on standard output,
// where the READY line also appears, or FAILED and a reason. The process exits when its input is
// closed, so it does not outlive its parent.

// followOptions holds the flags of `arion follow`. dir may be empty only if stdin is set.
type followOptions struct {
	metas        []string
	table, dir   string
	stdin        bool
	startTimeout time.Duration
	options      []client.Option
	log          documents.Log
}

func newFollow() *cobra.Command {
	var o followOptions
	var metas, cert, account, level string
	cmd := &cobra.Command{
		Use:   "follow --meta HOST:PORT[,…] --table T --dir DIR",
		Short: "Keep an up-to-date copy of a table in a local directory",
		Long: "Keeps a copy of a table in a local directory, where Go, C and Python programs can read it. Prints " +
			"a\nline starting with READY once the copy contains all writes made before the command started, and " +
			"then\nkeeps it up to date. The table's change feed must be enabled with the setting changes.keep.",
		Example: "  arion --table users envs set changes.keep 86400\n" +
			"  arion follow --meta 127.0.0.1:34601 --table users --dir /var/lib/users",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := fromRoot(cmd, "ctx", "meta", "cluster-id", "table", "cert"); err != nil {
				return err
			}
			switch {
			case o.table == "":
				return usageError{errors.New("--table is required")}
			case o.dir == "" && !o.stdin:
				return usageError{errors.New("--dir is required")}
			}
			o.metas = splitList(metas)
			var err error
			if o.log, err = documents.NewLog(level, os.Stderr); err != nil {
				return usageError{err}
			}
			o.options = append(documents.Login(cert, account, os.Getenv(envOf("password"))), o.log.ClientOptions()...)
			id, err := clusterIDOf(cmd)
			if err != nil {
				return usageError{err}
			}
			if id != 0 {
				o.options = append(o.options, client.WithClusterID(id))
			}
			return o.run(untilSignal(), os.Stdin, os.Stdout)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&metas, "meta", cmp.Or(os.Getenv(envOf("meta")), defaultMeta), "comma-separated meta servers (host:port)")
	f.String("cluster-id", "", clusterIDHelp)
	f.String("ctx", "", ctxHelp)
	f.StringVar(&o.table, "table", "", "table to follow (required)")
	f.StringVar(&o.dir, "dir", "", "directory for the copy (required)")
	f.StringVar(&cert, "cert", os.Getenv(envOf("cert")), strings.Replace(certHelp, "--user", "--account", 1))
	f.StringVar(&account, "account", "", "user to log in as if --cert is ca.crt; the password is read from ARION_PASSWORD")
	f.StringVar(&level, "log-level", "info", "error, warn, info, debug or trace")
	f.DurationVar(&o.startTimeout, "start-timeout", time.Minute,
		"how long to try to catch up before reporting an existing, older copy as READY")
	f.BoolVar(&o.stdin, "stdin", false,
		"read write requests from standard input and exit when it closes; used by client libraries")
	return cmd
}

// run follows the table, serves writes from in, or both. Without a directory it keeps no copy and
// only writes. The goroutine that reads in is not waited for after a signal, since that read cannot
// be interrupted.
func (o *followOptions) run(ctx context.Context, in io.Reader, out io.Writer) error {
	// The derived context also ends with the input, in which case the writer's error is wanted.
	signalled := ctx.Done()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	written := make(chan error, 1)
	if o.stdin {
		go func() {
			defer stop()
			written <- o.write(ctx, in, out)
		}()
	}
	if o.dir == "" {
		fmt.Fprintln(out, "READY to write", o.table)
		select {
		case err := <-written:
			return err
		case <-signalled:
			return nil
		}
	}
	err := o.follow(ctx, out)
	if ctx.Err() != nil {
		return nil // was asked to end
	}
	if err != nil && o.stdin { // the parent may not be able to read the log
		_, _ = fmt.Fprintln(out, "FAILED", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	return err
}

// follow maintains the local copy until ctx ends. With --stdin the directory may be shared with
// other processes.
func (o *followOptions) follow(ctx context.Context, out io.Writer) error {
	r, err := embedded.Open(ctx, o.metas, o.table, o.dir, embedded.Options{StartTimeout: o.startTimeout, Shared: o.stdin, Client: o.options, OnError: o.log.Errors(), OnProgress: o.log.Progress(o.table)})
	if err != nil {
		return o.explain(err)
	}
	fmt.Fprintf(out, "READY %s in %s, complete up to %v ago\n", o.table, o.dir, r.Behind().Round(time.Millisecond))
	<-ctx.Done()
	return r.Close()
}

// order is one write, as a line of the standard input:
//
//	{"do":"delete_fields","document":{"id":"YWRh"},"names":["city"]}
//
// Document is used by the first three kinds and must contain the primary key. Names holds field
// names, or prefixes of them.
type order struct {
	Do       string // upsert, delete_fields, delete, drop_fields, drop_prefixes or drop_all
	Document documents.Document
	Names    []string
}

// answer is the reply to an order, {} after success. It has no ID: the parent pairs the two by
// their sequence, so even a malformed line must get exactly one answer.
type answer struct {
	Error string `json:"error,omitempty"`
}

// orderTimeout bounds the execution of one order, and separately the connection attempt before it.
const orderTimeout = 10 * time.Second

// write carries out orders until the input ends. It connects at the first order, and again at the
// next if that failed, so the process can start while the cluster is down. A failed order is
// reported in its answer and does not end the loop.
func (o *followOptions) write(ctx context.Context, in io.Reader, out io.Writer) error {
	lines, answers := bufio.NewReader(in), json.NewEncoder(out)
	var table *documents.Table
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			// The parent has ended. A last line without its newline may be incomplete, and is
			// dropped.
			return nil
		}
		if table == nil {
			table, err = o.open(ctx)
		}
		if err == nil {
			err = carryOut(ctx, table, line)
		}
		var a answer
		if err != nil {
			a.Error = err.Error()
		}
		if err := answers.Encode(a); err != nil {
			return err
		}
	}
}

// open connects and looks up the table's primary key. The client lives as long as the process.
func (o *followOptions) open(ctx context.Context) (*documents.Table, error) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	c, err := client.Open(ctx, o.metas, o.options...)
	if err != nil {
		return nil, err
	}
	t, err := documents.Open(ctx, c, o.table)
	if err != nil {
		return nil, errors.Join(o.explain(err), c.Close())
	}
	return t, nil
}

// explain adds the remedy to the error for a missing store, if the caller is a package for IKV's programs.
func (o *followOptions) explain(err error) error {
	if o.stdin && errors.Is(err, client.ErrTableNotFound) {
		return fmt.Errorf("%w; create the store with `arion table create %s --ikv FIELD`", err, o.table)
	}
	return err
}

func carryOut(ctx context.Context, t *documents.Table, line []byte) error {
	var w order
	if err := json.Unmarshal(line, &w); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	switch w.Do {
	case "upsert":
		return t.Upsert(ctx, w.Document)
	case "delete_fields":
		return t.DeleteFields(ctx, w.Document, w.Names...)
	case "delete":
		return t.Delete(ctx, w.Document)
	case "drop_fields":
		return t.DropLikeIKV(ctx, w.Names, nil)
	case "drop_prefixes":
		return t.DropLikeIKV(ctx, nil, w.Names)
	case "drop_all":
		return t.DropAll(ctx)
	}
	return fmt.Errorf("unknown operation %q", w.Do)
}
