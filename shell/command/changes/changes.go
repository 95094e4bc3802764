package changes

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

// The changes command copies a table's change feed to a sink and checkpoints its position in a cursor file.
// The sink is always made durable before the cursor is written, so a restart can repeat changes but never
// skip any. On restart, a file sink is truncated to the length saved with the cursor, and the NATS sink
// relies on message IDs for deduplication. A consumer of standard output must tolerate duplicates.

// Verbs returns the command that follows a table's change feed.
func Verbs() []cli.Verb {
	return []cli.Verb{{
		Use: "changes [table]", Short: "print each change to a table as a line of JSON, until you press q",
		Example: "changes temp -n 1 --copy\nchanges temp --copy --to /tmp/temp.changes -n 1",
		Max:     1, Flags: changesFlags, Run: runChanges, Related: []string{"envs set", "export"},
	}}
}

func changesFlags(f *pflag.FlagSet) {
	f.String("to", cli.StdStream, "destination: a file, nats://HOST:PORT/SUBJECT, or - for standard output; a file "+
		"or subject resumes where the last run stopped")
	f.String("cursor_file", "", "file that records the progress; default: next to the output file")
	f.Bool("follow", false, "run until you press q or Ctrl-C; this is the default without --count")
	f.Bool("copy", false, "start with a copy of all existing records")
	addStartFlag(f, "start", client.StartNow, "starting position, unless a cursor is saved")
	f.Bool("in_order", false, "with --copy: keep each record's versions in order, even if the copy is resumed")
	f.Bool("details", false,
		"include old values and expiry events, if the table has changes.old_values or changes.expiries")
	f.IntP("count", "n", 0,
		"stop after this many changes, or at the end of that page if a cursor file is used; 0 = no limit")
	cli.WhereFlags(f)
	f.Bool("departures", false, "with --where: also include puts that make a record stop matching; implies --details")
	natsFlags(f)
}

// checkpoint is the content of a cursor file: a position in the change feed, and the length of the output file
// at that position.
type checkpoint struct {
	Cursor client.ChangesCursor
	File   string // base name of --to; only this file may be truncated to Bytes
	Bytes  int64  // length of the output file
	// Replay is the random part of the NATS message IDs of a feed that began with a copy or in the past.
	Replay string `json:",omitempty"`
}

// A sink is the destination of a change feed. It is not safe for concurrent use.
type sink interface {
	// put writes the line for change c, which has no trailing newline. The sink may buffer the line.
	put(ctx context.Context, c *client.Change, line []byte) error
	// flush writes out buffered lines at the end of a page. It need not make them durable.
	flush() error
	// keep blocks until all lines written so far are durable, after which the cursor may advance past them. It
	// returns the file length for a file sink, and 0 for other sinks.
	keep(ctx context.Context) (bytes int64, err error)
	io.Closer
}

// runChanges follows a table's change feed. If the destination is a file, the name of the cursor file defaults
// to the destination's name plus ".cursor". Other destinations have no default cursor file. If there is no saved
// cursor, the feed starts where --start or --copy says.
func runChanges(ctx context.Context, c *cli.Run) error {
	defer c.Session.UseTable(c.Optional(0, c.Session.Table))()
	where, mistake := c.Where()
	if mistake != nil {
		return mistake
	}
	departures := c.FlagOn("departures")
	if departures && where == nil {
		return cli.Usagef("--departures needs --where")
	}
	start, err := startFlag(c, "start")
	if err != nil {
		return err
	}
	if c.FlagOn("copy") {
		if c.Flags.Changed("start") {
			return cli.Usagef("specify either --copy or --start")
		}
		start = client.StartWithCopy
	}
	if c.FlagOn("in_order") && start != client.StartWithCopy {
		return cli.Usagef("--in_order needs --copy")
	}
	t, err := c.Session.CurrentTable(ctx)
	if err != nil {
		return err
	}
	to, kept := c.FlagText("to"), c.FlagText("cursor_file")
	if kept == "" && to != cli.StdStream && !strings.Contains(to, "://") {
		kept = to + ".cursor"
	}
	var from checkpoint
	if err := cli.ReadCursor(kept, &from); err != nil {
		return err
	}
	if isNATS(to) && from.File == "" && start != client.StartNow {
		from.Replay = rand.Text()
	}
	out, err := openSink(c, to, from)
	if err != nil {
		return err
	}
	defer out.Close()
	ctx, stop := c.UntilQuit(ctx)
	defer stop()
	follower, err := t.Changes(ctx, client.ChangesOptions{
		Cursor: from.Cursor, Start: start, Details: c.FlagOn("details") || departures,
		Filter: where.String(), Departures: departures, InOrder: c.FlagOn("in_order"),
	})
	if errors.Is(err, client.ErrDisabled) {
		return &cli.Refusal{Code: "NOT_FOLLOWED", Exit: cli.ExitFailed, What: c.Verb + ": table " + cli.Quoted(t.Name()) +
			" does not have a change feed",
			Try: "envs set " + setting.KeepChanges + " 86400, which retains changes for one day"}
	}
	if err != nil {
		return err
	}
	defer func() { _ = follower.Close() }()
	return followChanges(ctx, c, follower, out, kept, from.Replay)
}

// keepEvery is the minimum interval between checkpoints. Each checkpoint syncs the output and the cursor
// file, but a longer interval means that more changes are repeated after a crash.
const keepEvery = time.Second

// followChanges delivers changes to the sink until --count is reached or the feed ends. The "kept" parameter is
// the path of the cursor file, or empty if there is none.
//
// The first checkpoint is saved before the first line is written, so that a non-empty output file always has a
// cursor. Later checkpoints are saved only between pages of the feed, so that a checkpoint never separates the
// changes of one atomic write. For the same reason, the current page is finished even after --count is reached.
// No checkpoint is saved after the sink fails.
func followChanges(ctx context.Context, c *cli.Run, follower *client.Changes, out sink, kept, replay string) error {
	at := checkpoint{File: filepath.Base(c.FlagText("to")), Replay: replay}
	var last time.Time
	keep := func() (err error) {
		if at.Bytes, err = out.keep(ctx); err != nil {
			return err
		}
		at.Cursor, last = follower.Cursor(), time.Now()
		return cli.WriteCursor(kept, at)
	}
	most, inPage := cmp.Or(c.FlagInt("count"), math.MaxInt), false
	for n := 0; n < most || inPage && kept != ""; {
		if !inPage && time.Since(last) >= keepEvery {
			if err := keep(); err != nil {
				return err
			}
		}
		next, err := follower.Next()
		if err != nil {
			if unsaved := keep(); unsaved != nil {
				return unsaved
			}
			return c.Ended(err)
		}
		if err := deliver(ctx, out, &next); err != nil {
			return err
		}
		if inPage = next.Kind != 0; inPage {
			n++
		}
	}
	if err := keep(); err != nil {
		return err
	}
	return c.Done(render.Summary{Local: true})
}

// deliver writes a change to the sink. A change with no kind marks the end of a page, and flushes the sink.
func deliver(ctx context.Context, out sink, c *client.Change) error {
	if c.Kind == 0 {
		return out.flush()
	}
	line, err := transfer.ChangeLine(c)
	if err != nil {
		return err
	}
	return out.put(ctx, c, line)
}

// openSink opens the destination named by --to. If the destination is a file, openSink truncates it to the
// length saved in the checkpoint. It returns an error if the file is shorter than the saved length. It also
// returns an error for a non-empty file if the checkpoint was saved for a different file.
func openSink(c *cli.Run, to string, from checkpoint) (sink, error) {
	if isNATS(to) {
		return connectNATS(c, to, from.Replay)
	}
	if err := refuseNATSFlags(c); err != nil {
		return nil, err
	}
	if to == cli.StdStream {
		return &fileSink{out: bufio.NewWriterSize(c.Session.Printer.Out, sinkBuffer)}, nil
	}
	if info, err := os.Stat(to); err == nil && info.Size() > 0 && from.File != filepath.Base(to) {
		return nil, fmt.Errorf("%s exists, but there is no matching cursor file", to)
	}
	f, err := cli.ReopenAt(to, os.O_CREATE, from.Bytes)
	if err != nil {
		return nil, err
	}
	return &fileSink{out: bufio.NewWriterSize(f, sinkBuffer), file: f, size: from.Bytes}, nil
}

const sinkBuffer = 64 << 10

// fileSink writes lines to a file, or to standard output.
type fileSink struct {
	out  *bufio.Writer
	file *os.File
	size int64
}

func (s *fileSink) put(_ context.Context, _ *client.Change, line []byte) error {
	n, err := s.out.Write(append(line, '\n'))
	s.size += int64(n)
	return err
}

func (s *fileSink) flush() error { return s.out.Flush() }

func (s *fileSink) keep(context.Context) (int64, error) {
	if err := s.out.Flush(); err != nil || s.file == nil {
		return 0, err
	}
	return s.size, s.file.Sync()
}

func (s *fileSink) Close() error {
	if s.file == nil {
		return nil
	}
	return s.file.Close()
}
