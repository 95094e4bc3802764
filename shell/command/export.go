package command

import (
	"context"
	"encoding/json"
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

// exported is the export's part of the resume file: the length of the output that corresponds to
// the saved cursors.
type exported struct {
	Bytes int64 `json:"bytes"`
}

// exporter writes pages of several goroutines to one file.
type exporter struct {
	mu   sync.Mutex
	file *os.File // nil: to standard output
	out  transfer.Writer
	walk *tableWalk
}

// stream is the name of standard input or output.
const stream = "-"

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
	w, err := c.newWalk(ctx, selected)
	if err != nil {
		return err
	}
	if path == stream {
		return c.exportStream(ctx, format, w)
	}
	e, err := c.openExport(path, format, w)
	if err != nil {
		return err
	}
	defer e.file.Close()
	err = w.run(ctx, e.page)
	if err != nil {
		return err
	}
	if err := errors.Join(e.out.End(), e.file.Sync()); err != nil {
		return fmt.Errorf("export: %w", err)
	}
	size, _ := e.file.Seek(0, io.SeekCurrent)
	return c.done(render.Summary{
		Text:   fmt.Sprintf("%d records of %s exported to %s, %s", w.state.Records, quoted(c.session.Table), path, render.HumanBytes(size)),
		Fields: []render.Field{{Name: "records", Value: w.state.Records}, {Name: "file", Value: path}, {Name: "bytes", Value: size}},
	})
}

// exportStream writes to standard output, and nothing but records: what there is to
// say goes to standard error.
func (c *verbRun) exportStream(ctx context.Context, format transfer.Format, w *tableWalk) error {
	if c.flags.Changed("resume") {
		return usagef("what went to standard output cannot be gone on with; export to a file to resume")
	}
	out, err := transfer.NewWriter(format, c.session.Printer.Out, false)
	if err != nil {
		return fmt.Errorf("export: %w", err)
	}
	w.path = "" // nothing to resume from
	if err := w.run(ctx, (&exporter{out: out, walk: w}).page); err != nil {
		return err
	}
	if err := out.End(); err != nil {
		return fmt.Errorf("export: %w", err)
	}
	c.say("%d records of %s exported", w.state.Records, quoted(c.session.Table))
	return nil
}

// openExport creates the output file, or reopens and truncates it for --resume. The header is
// flushed and its length recorded at once, because a resumed run does not write it again.
func (c *verbRun) openExport(path string, format transfer.Format, w *tableWalk) (*exporter, error) {
	resume := c.flags.Changed("resume")
	mode := os.O_RDWR | os.O_CREATE | os.O_EXCL
	switch {
	case resume:
		mode = os.O_RDWR
	case c.flagOn("overwrite"):
		mode = os.O_RDWR | os.O_CREATE | os.O_TRUNC
	}
	file, err := os.OpenFile(path, mode, 0o600)
	if errors.Is(err, os.ErrExist) {
		return nil, usagef(path + " exists; --overwrite replaces it")
	}
	if err != nil {
		return nil, usagef(err.Error())
	}
	if resume {
		if err := goOn(file, w.state.Extra); err != nil {
			file.Close()
			return nil, err
		}
	}
	out, err := transfer.NewWriter(format, file, resume)
	if err == nil {
		err = out.Flush()
	}
	if err != nil {
		file.Close()
		return nil, fmt.Errorf("export: %w", err)
	}
	e := &exporter{file: file, out: out, walk: w}
	return e, e.note()
}

// goOn cuts off what was written after the cursors were taken.
func goOn(file *os.File, extra json.RawMessage) error {
	var was exported
	if err := json.Unmarshal(extra, &was); err != nil {
		return usagef("--resume: the file to resume from is of no export")
	}
	if info, err := file.Stat(); err == nil && info.Size() < was.Bytes {
		return usagef("--resume: " + file.Name() + " is shorter than it was; export anew, with --overwrite")
	}
	if err := file.Truncate(was.Bytes); err != nil {
		return fmt.Errorf("export: %w", err)
	}
	_, err := file.Seek(was.Bytes, io.SeekStart)
	return err
}

// page appends rows to the output. It flushes before it returns, so that the walk's cursor never
// advances past records that are only in the buffer.
func (e *exporter) page(_ context.Context, rows []client.Row) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, row := range rows {
		err := e.out.Write(transfer.Record{HashKey: row.HashKey, SortKey: row.SortKey, Value: row.Value, Expires: row.Expires})
		if err != nil {
			return fmt.Errorf("export: %w", err)
		}
	}
	if err := e.out.Flush(); err != nil {
		return fmt.Errorf("export: %w", err)
	}
	return e.note()
}

// note puts the length of the file into the walk's state. A page written and not
// yet counted as done comes twice after a resume, which does a table no harm.
func (e *exporter) note() error {
	if e.file == nil {
		return nil
	}
	at, err := e.file.Seek(0, io.SeekCurrent)
	if err != nil {
		return fmt.Errorf("export: %w", err)
	}
	return e.walk.setExtra(exported{Bytes: at})
}
