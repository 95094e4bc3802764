package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/textfile"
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
	f.StringP("format", "F", "", "jsonl, csv, tsv or binary; default: by the ending of the file")
	tableFilterFlags(f)
	walkFlags(f)
	f.Bool("overwrite", false, "replace a file that exists")
}

// fileFormat is that of the flag, or else the fallback.
func (c *verbRun) fileFormat(fallback transfer.Format) (transfer.Format, error) {
	if !c.flags.Changed("format") {
		return fallback, nil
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
	// packed is what out writes to. Each page is a compressed stream of its own, so that a resumed
	// export can append to it.
	packed *textfile.Compressor
	// Bytes is the length of the file after the last complete page. A resumed export truncates the
	// file to it, which removes what was written of a page that failed.
	Bytes int64 `json:"bytes"`
	// Form is the format and the compression of the file. Earlier releases did not note it, and wrote
	// plain JSON under most endings.
	Form string `json:"form,omitempty"`
}

// checkForm keeps a resumed export from appending another form to its file.
func (e *exporter) checkForm(c *verbRun, format transfer.Format) error {
	path := c.text(0)
	form := string(format)
	if ext := strings.ToLower(filepath.Ext(path)); ext != textfile.Ending(path) {
		form += ext
	}
	if c.flags.Changed("resume") && e.Form == "" {
		byEnding := map[string]transfer.Format{".csv": transfer.CSV, ".bin": transfer.Binary, ".arion": transfer.Binary}
		earlier, _ := c.fileFormat(cmp.Or(byEnding[filepath.Ext(path)], transfer.JSONL)) // the caller has checked the flag
		if string(earlier) != form {
			return usagef("--resume: an earlier release began " + path + " as " + string(earlier) + ", which its ending no longer means; export it anew")
		}
	}
	e.Form = form
	return nil
}

// stream is the name of standard input or output.
const stream = "-"

// runExport prepares the walk before it opens the file, so that a wrong filter or a missing table
// does not destroy an earlier export under --overwrite.
func runExport(ctx context.Context, c *verbRun) error {
	path := c.text(0)
	format, err := c.fileFormat(transfer.FormatOf(path))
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
	if err := e.checkForm(c, format); err != nil {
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
	return c.doneWithWarnings(render.Summary{
		Text:   fmt.Sprintf("%s of %s exported to %s, %s", counted(w.state.Records, "record"), quoted(c.session.Table), path, render.HumanBytes(size)),
		Fields: []render.Field{{Name: "records", Value: w.state.Records}, {Name: "file", Value: path}, {Name: "bytes", Value: size}},
	}, c.endingWarnings())
}

// endingWarnings reports a file such as x.xlsx, which gets JSON Lines because its ending names no format.
func (c *verbRun) endingWarnings() []string {
	if c.flags.Changed("format") || !transfer.HasUnknownEnding(c.text(0)) {
		return nil
	}
	return []string{"the file holds JSON Lines, because export knows no format with its ending; spreadsheets open .csv, and --format names the format"}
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
	c.say("%s of %s exported", counted(w.state.Records, "record"), quoted(c.session.Table))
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
	if e.packed, err = textfile.NewCompressor(to, w.c.text(0)); err != nil {
		return err
	}
	if e.out, err = transfer.NewWriter(format, e.packed, w.c.flags.Changed("resume")); err != nil {
		return err
	}
	if err := e.page(ctx, nil); err != nil {
		return err
	}
	if err := w.run(ctx, e.page); err != nil {
		return err
	}
	return errors.Join(e.out.End(), e.packed.Flush())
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
	if err := errors.Join(e.out.Flush(), e.packed.Flush()); err != nil || e.file == nil {
		return err
	}
	at, err := e.file.Seek(0, io.SeekCurrent)
	if err == nil {
		e.Bytes = at
	}
	return err
}
