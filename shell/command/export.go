package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

// fileVerbs move records between tables and files.
func fileVerbs() []verb {
	return []verb{
		{
			use: "export <file>", short: "write the records of the table to a file, - for standard output: jsonl, csv or binary",
			example: "export /tmp/temp.jsonl\nexport /tmp/users.csv -h prefix -x user\nexport /tmp/temp.bin --rate 10000",
			min:     1, max: 1, flags: exportFlags, run: runExport, related: []string{"import", "copy_data"},
		}, {
			use: "import <file>", short: "write the records of a file, - for standard input, into the table",
			example: "import /tmp/temp.jsonl\nimport people.csv --hash_key_column id --spread\nimport /tmp/temp.bin --rate 5000 --rejects /tmp/bad.jsonl",
			min:     1, max: 1, flags: importFlags, run: runImport, related: []string{"export"},
		},
	}
}

func exportFlags(f *pflag.FlagSet) {
	f.StringP("format", "F", "", "jsonl, csv or binary; default: by the ending of the file")
	tableFilterFlags(f)
	walkFlags(f)
	f.Bool("overwrite", false, "replace a file that exists")
}

// fileFormat is that of the flag, or else of the name.
func (c *verbRun) fileFormat(name string) (transfer.Format, error) {
	if !c.flags.Changed("format") {
		return transfer.FormatOf(name), nil
	}
	f, err := transfer.ParseFormat(c.flagText("format"))
	if err != nil {
		return "", usagef("--format: " + err.Error())
	}
	return f, nil
}

// exporter writes the pages of all scanners to one output, in the order in which they arrive. It
// is also the export's part of the resume file.
type exporter struct {
	mu   sync.Mutex
	file *os.File // nil: to standard output
	out  transfer.Writer
	// Bytes is the length of the file after the last complete page. A resumed export truncates the
	// file to it, which removes what was written of a page that failed.
	Bytes int64 `json:"bytes"`
}

// stream is the name of standard input or output.
const stream = "-"

// runExport prepares the walk before it opens the file, so that a wrong filter or a missing table
// does not destroy an earlier export under --overwrite.
func runExport(ctx context.Context, c *verbRun) error {
	path := c.text(0)
	format, err := c.fileFormat(path)
	if err != nil {
		return err
	}
	selected, err := readSelection(c.pegasusFilter)
	if err != nil {
		return err
	}
	selected.Expiry = true
	e := &exporter{Bytes: -1} // so that a resume file without a length truncates nothing
	w, err := c.newWalk(ctx, selected, e)
	if err != nil {
		return err
	}
	if path == stream {
		return c.exportStream(ctx, format, w, e)
	}
	if e.file, err = c.openExport(path, e.Bytes); err != nil {
		return err
	}
	defer e.file.Close()
	if err := cmp.Or(e.run(ctx, w, format, e.file), e.file.Sync()); err != nil {
		return err
	}
	size, _ := e.file.Seek(0, io.SeekCurrent)
	return c.done(render.Summary{
		Text:   fmt.Sprintf("%d records of %s exported to %s, %s", w.state.Records, quoted(c.session.Table), path, render.HumanBytes(size)),
		Fields: []render.Field{{Name: "records", Value: w.state.Records}, {Name: "file", Value: path}, {Name: "bytes", Value: size}},
	})
}

// exportStream writes nothing but records to standard output. The summary goes to standard error.
func (c *verbRun) exportStream(ctx context.Context, format transfer.Format, w *tableWalk, e *exporter) error {
	if c.flags.Changed("resume") {
		return usagef("what went to standard output cannot be gone on with; export to a file to resume")
	}
	w.path = "" // nothing to resume from
	if err := e.run(ctx, w, format, c.session.Printer.Out); err != nil {
		return err
	}
	c.say("%d records of %s exported", w.state.Records, quoted(c.session.Table))
	return nil
}

// openExport creates the output file, or with --resume reopens it at the saved length.
func (c *verbRun) openExport(path string, saved int64) (file *os.File, err error) {
	switch {
	case c.flags.Changed("resume"):
		file, err = reopenAt(path, 0, saved)
	case c.flagOn("overwrite"):
		file, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	default:
		file, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	}
	if errors.Is(err, os.ErrExist) {
		return nil, usagef(path + " exists; --overwrite replaces it")
	}
	if err != nil {
		return nil, usagef(err.Error())
	}
	return file, nil
}

// reopenAt opens a file to write behind its first size bytes, and discards the rest. It refuses a
// shorter file, which has lost data that a checkpoint counts as written.
func reopenAt(path string, flag int, size int64) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|flag, 0o600)
	if err != nil {
		return nil, err
	}
	end, err := f.Seek(0, io.SeekEnd)
	if err == nil && end < size {
		err = fmt.Errorf("%s is shorter than it was: %d bytes, not %d; begin anew with another file", path, end, size)
	}
	if err == nil {
		_, err = f.Seek(size, io.SeekStart)
		err = cmp.Or(err, f.Truncate(size))
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// run writes the records of a walk. The header is flushed and its length noted before the first
// page, because a resumed run does not write it again. Only a complete export gets an end mark.
func (e *exporter) run(ctx context.Context, w *tableWalk, format transfer.Format, to io.Writer) (err error) {
	if e.out, err = transfer.NewWriter(format, to, w.c.flags.Changed("resume")); err != nil {
		return err
	}
	if err := e.page(ctx, nil); err != nil {
		return err
	}
	if err := w.run(ctx, e.page); err != nil {
		return err
	}
	return e.out.End()
}

// page appends rows to the output. It flushes before it returns, so that the walk's cursor never
// advances past records that are only in the buffer.
func (e *exporter) page(_ context.Context, rows []client.Row) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, row := range rows {
		err := e.out.Write(transfer.Record{HashKey: row.HashKey, SortKey: row.SortKey, Value: row.Value, Expires: row.Expires})
		if err != nil {
			return err
		}
	}
	if err := e.out.Flush(); err != nil || e.file == nil {
		return err
	}
	at, err := e.file.Seek(0, io.SeekCurrent)
	if err == nil {
		e.Bytes = at
	}
	return err
}
