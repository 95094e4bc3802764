package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/transfer"
)

// fileVerbs returns the export and import commands.
func fileVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "export <file>",
			Short:   "export the table's records to a file (- for standard output) as jsonl, csv, xlsx, parquet or binary",
			Example: "export /tmp/temp.jsonl\nexport /tmp/users.csv --hash_prefix user\nexport /tmp/tickets.csv --fields '*'",
			Min:     1, Max: 1, Flags: exportFlags, Run: runExport,
			Copies: true, Related: []string{"import", "copy_data"},
		}, {
			Use:   "import <file> [file...]",
			Short: "import records into the table from CSV, JSON, xlsx, Parquet or RDB files (- for standard input)",
			Example: "import /tmp/temp.jsonl\nimport people.csv --hash_key_column id --spread\n" +
				"import people.csv --document --types auto\nimport /tmp/temp.bin --rate 5000 --rejects /tmp/bad.jsonl",
			Min: 1, Max: cli.Unlimited, Flags: importFlags, Run: runImport(setting.ModelRecords),
			Copies: true, ShowsRows: isDryRun, Related: []string{"export"},
		},
	}
}

func exportFlags(f *pflag.FlagSet) {
	f.StringP("format", "F", "", "jsonl, csv, tsv, xlsx, parquet or binary; default: inferred from the file extension")
	f.StringArray("fields", nil, "write these fields of JSON documents as columns, such as id,user.name; '*' = all")
	f.StringArray("types", nil,
		"parquet with --fields: COLUMN=TYPE,…, where TYPE is text, integer, number, bool, time or date")
	noEscapesFlag(f)
	walk.SelectionFlags(f)
	walk.Flags(f)
	f.Bool("overwrite", false, "overwrite the file if it exists")
}

func noEscapesFlag(f *pflag.FlagSet) {
	f.Bool("no_escapes", false, "csv: write no apostrophe before cells that a spreadsheet would run as formulas")
}

// exporter writes the pages of all scanners to one output, in order of arrival. Its exported fields are saved
// in the resume file.
type exporter struct {
	mu     sync.Mutex
	file   *output // nil when writing to standard output
	out    *exportWriter
	fields []string // the value of --fields
	table  *client.Table
	// isStream is true if the output has no position, and the export therefore cannot be resumed.
	isStream bool
	// Bytes is the length of the file after the last complete page. A resumed export truncates the file to this
	// length to remove any partially written page.
	Bytes int64 `json:"bytes"`
	// Form is the format and compression of the file. Earlier releases did not record it, and wrote
	// uncompressed JSON for most file extensions.
	Form string `json:"form,omitempty"`
	// Staged is the temporary file used when an export overwrites an existing file. If Staged is set, the
	// length is in StagedBytes and Bytes is -1, so that an earlier release that resumes the export does not
	// truncate the existing file.
	Staged      string `json:"staged,omitempty"`
	StagedBytes int64  `json:"staged_bytes,omitempty"`
	// Marks are chosen at the start, because the header depends on them.
	Marks transfer.Marks `json:"marks,omitzero"`
}

// checkForm prevents a resumed export from appending data in a different format or compression than the file
// already has.
func (e *exporter) checkForm(c *cli.Run, format transfer.Format) error {
	path := c.Text(0)
	form := string(format)
	if ext := strings.ToLower(filepath.Ext(path)); ext != textfile.Ending(path) {
		form += ext
	}
	if c.Flags.Changed("resume") && e.Form == "" {
		byEnding := map[string]transfer.Format{".csv": transfer.CSV, ".bin": transfer.Binary, ".arion": transfer.Binary}
		// the caller has validated --format
		earlier, _ := fileFormat(c, cmp.Or(byEnding[filepath.Ext(path)], transfer.JSONL))
		if string(earlier) != form {
			return cli.Usagef("--resume: an earlier release started writing " + path + " as " + string(earlier) +
				", but this release uses a different format for that extension; start the export again")
		}
	}
	if format == transfer.CSV || format == transfer.TSV {
		form += " without escapes"
		if c.Flags.Changed("resume") && e.Form != form {
			return cli.Usagef("--resume: an earlier release started writing " + path +
				" with backslash escapes, which this release does not write; start the export again")
		}
	}
	e.Form = form
	return nil
}

func runExport(ctx context.Context, c *cli.Run) error {
	path := c.Text(0)
	format, err := exportFormat(c)
	if err != nil {
		return err
	}
	if format.HasFooter() && c.Flags.Changed("resume") {
		return cli.Usagef("an export in the format " + string(format) + " cannot be resumed; start the export again")
	}
	isStream := isStandardOutput(path) || hasMode(path, os.ModeNamedPipe|os.ModeCharDevice)
	if isStream && c.Flags.Changed("resume") {
		return cli.Usagef("an export to standard output or a pipe cannot be resumed; only exports to files can be resumed")
	}
	fields, err := exportedFields(c)
	if err != nil {
		return err
	}
	selected, err := walk.TableSelection(c)
	if err != nil {
		return err
	}
	selected.Expiry = true
	// -1 prevents truncation if the resume file has no length
	e := &exporter{fields: fields, isStream: isStream, Bytes: -1}
	w, err := walk.New(ctx, c, selected, e)
	if err != nil {
		return err
	}
	if err := e.checkForm(c, format); err != nil {
		return err
	}
	e.table = w.Table
	if !c.Flags.Changed("resume") && (len(fields) == 0 || slices.Contains(fields, transfer.AllFields)) {
		if e.Marks, err = marksOf(ctx, c, w.Table); err != nil {
			return err
		}
	}
	if format.HasFooter() || len(fields) > 0 || isStream {
		w.Path = "" // not resumable, so write no resume file
	}
	if isStandardOutput(path) {
		err = e.run(ctx, w, format, c.Session.Printer.Out)
	} else {
		err = e.writeFile(ctx, w, format)
	}
	if err != nil {
		return err
	}
	if columns, ok := e.out.Writer.(*transfer.FieldWriter); ok {
		for _, name := range columns.EmptyFields() {
			c.Note(fmt.Sprintf("no exported record has a value in the field %.60q", name))
		}
	}
	return finishExport(c, w.State.Records)
}

// splitLists returns the items of a repeatable flag that takes comma-separated lists.
func splitLists(c *cli.Run, flag string) (items []string) {
	for _, list := range c.FlagList(flag) {
		items = append(items, expr.SplitList(list)...)
	}
	return items
}

func exportedFields(c *cli.Run) ([]string, error) {
	fields := splitLists(c, "fields")
	switch {
	case len(fields) == 0 && c.Flags.Changed("fields"):
		return nil, cli.Usagef("--fields is empty: give it a value or omit it")
	case len(fields) > 0 && c.Flags.Changed("resume"):
		return nil, cli.Usagef("an export with --fields cannot be resumed; start the export again")
	}
	return fields, nil
}

func (e *exporter) newWriter(c *cli.Run, format transfer.Format, to io.Writer) (transfer.Writer, error) {
	if len(e.fields) == 0 {
		return transfer.NewWriter(format, to, e.Marks, c.Flags.Changed("resume"))
	}
	w, err := transfer.NewFieldWriter(format, to, e.fields)
	if err != nil {
		return nil, cli.Usagef("--fields: " + err.Error())
	}
	if err := w.SetTypes(splitLists(c, "types")); err != nil {
		removeTemporary(w)
		return nil, cli.Usagef("--types: " + err.Error())
	}
	return w, nil
}

// writeFile exports the records to a file. If the export fails, the partial file is kept only if the export
// can be resumed.
func (e *exporter) writeFile(ctx context.Context, w *walk.Walk, format transfer.Format) (err error) {
	c := w.Command
	if e.file, err = e.open(ctx, c); err != nil {
		return err
	}
	defer e.file.close()
	e.Staged = e.file.staged
	err = e.run(ctx, w, format, e.file)
	if err == nil {
		return e.file.commit()
	}
	if partial, ok := errors.AsType[*cli.Partial](err); ok && partial.Path != "" {
		e.file.keep = true
		_ = e.file.Sync() // a resumed export detects a file that is too short
	}
	if e.file.keep && e.Staged != "" {
		c.Note(c.Text(0) + " is unchanged; the records exported so far are in " + e.Staged)
	}
	return err
}

// open creates the output file, or with --resume reopens it at the saved length.
func (e *exporter) open(ctx context.Context, c *cli.Run) (*output, error) {
	overwrite := c.FlagOn("overwrite")
	if !c.Flags.Changed("resume") {
		return createExport(ctx, c.Text(0), overwrite)
	}
	size := e.Bytes
	if e.Staged != "" {
		size = e.StagedBytes
	}
	file, err := reopenOutput(c.Text(0), e.Staged, size)
	if err != nil {
		return nil, cli.Usagef(err.Error())
	}
	return file, nil
}

// run writes all records of the table scan w to the output. A resumed export does not write the header again, so
// run flushes the header and saves the output's length before it scans the first page. The format's end marker
// is written only if the export completes.
func (e *exporter) run(ctx context.Context, w *walk.Walk, format transfer.Format, to io.Writer) (err error) {
	create := func(to io.Writer) (transfer.Writer, error) { return e.newWriter(w.Command, format, to) }
	if e.out, err = newExportWriter(w.Command, to, create); err != nil {
		return err
	}
	defer e.out.close()
	if err := e.page(ctx, nil); err != nil {
		return err
	}
	if err := w.Run(ctx, e.page); err != nil {
		return err
	}
	return e.out.End()
}

// pageBuffers holds the records of the page that a lane is exporting, and their encoding.
type pageBuffers struct {
	records []transfer.Record
	encoded []byte
}

var idlePageBuffers = sync.Pool{New: func() any { return new(pageBuffers) }}

// encode does as much of the work on a page as the format allows without holding e.mu. It returns a function that
// writes the page, and must be called with e.mu held.
func (e *exporter) encode(ctx context.Context, buf *pageBuffers, rows []client.Row) (write func() error, err error) {
	if buf.records, err = appendMarked(ctx, buf.records[:0], e.table, e.Marks, rows); err != nil {
		return nil, err
	}
	if w, ok := e.out.Writer.(transfer.PageWriter); ok {
		buf.encoded, err = w.Encode(buf.encoded[:0], buf.records)
		return func() error { return w.WriteEncoded(buf.encoded) }, err
	}
	return func() (err error) {
		for i := 0; i < len(buf.records) && err == nil; i++ {
			err = e.out.Write(buf.records[i])
		}
		return err
	}, nil
}

// page appends rows to the output. It flushes before it returns, so that the walk's cursor never
// advances past records that are only in the buffer.
func (e *exporter) page(ctx context.Context, rows []client.Row) error {
	buf := idlePageBuffers.Get().(*pageBuffers)
	defer idlePageBuffers.Put(buf)
	write, err := e.encode(ctx, buf, rows)
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := write(); err != nil {
		return err
	}
	if err := e.out.Flush(); err != nil || e.isStream {
		return err
	}
	at, err := e.file.Seek(0, io.SeekCurrent)
	switch {
	case err != nil:
		return err
	case e.Staged != "":
		e.StagedBytes = at
	default:
		e.Bytes = at
	}
	return nil
}

// BinFileVerbs returns the export and import commands for tables with the bins model.
func BinFileVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "bins export <file>",
			Short:   "export the table's records to a file (- for standard output) as JSON Lines",
			Example: "bins export /tmp/users.jsonl\nbins export - -q",
			Min:     1, Max: 1, Flags: binsExportFlags, Run: runBinsExport,
			Copies: true, Related: []string{"bins import"},
		}, {
			Use:     "bins import <file> [file...]",
			Short:   "import records into the table from CSV, JSON, xlsx, Parquet or bins export files (- for standard input)",
			Example: "bins import /tmp/users.jsonl\nbins import people.csv --set users --key_column id",
			Min:     1, Max: cli.Unlimited, Flags: binsImportFlags, Run: runImport(setting.ModelBins),
			Copies: true, ShowsRows: isDryRun, Related: []string{"bins export"},
		},
	}
}

// OrderedFileVerbs returns the variants of export and import for ordered tables.
func OrderedFileVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "export <file>", Short: "export the records and their index entries to a file (- for standard output) as " +
				"jsonl, csv, xlsx or parquet",
			Example: "export /tmp/jobs.jsonl\nexport /tmp/jobs.csv.gz --overwrite", Min: 1, Max: 1, Flags: orderedExportFlags, Run: runOrderedExport,
			Copies: true,
		}, {
			Use:     "import <file> [file...]",
			Short:   "import records into the table from CSV, JSON, xlsx or Parquet files (- for standard input)",
			Example: "import /tmp/jobs.jsonl\nimport people.csv --key_column id --document",
			Min:     1, Max: cli.Unlimited, Flags: orderedImportFlags, Run: runImport(setting.ModelOrdered),
			Copies: true, ShowsRows: isDryRun,
		},
	}
}
