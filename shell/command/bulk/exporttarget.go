package bulk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/shell/cells"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

// This file has what the exports of all data models share: the format, the output and the summary.

// foreignEndings are the extensions of well-known formats that export cannot write.
var foreignEndings = []string{
	".xls", ".xlsb", ".xlsm", ".ods", ".xml", ".html", ".pdf", ".yaml", ".yml", ".sql", ".sqlite", ".avro", ".orc",
	".arrow", ".feather", ".rdb", ".zip", ".tar", ".bz2", ".xz", ".7z",
}

// exportFormat returns the format of an export, and checks that it suits the file name, the flags and the output.
func exportFormat(c *cli.Run) (transfer.Format, error) {
	format, err := fileFormat(c, transfer.FormatOf(c.Text(0)))
	isCSV := format == transfer.CSV || format == transfer.TSV
	switch ending := textfile.Ending(c.Text(0)); {
	case err != nil:
		return "", err
	case !c.Flags.Changed("format") && slices.Contains(foreignEndings, ending):
		return "", cli.Usagef("export cannot write " + ending + " files; use .xlsx, .csv, .parquet or .jsonl")
	case c.FlagOn("no_escapes") && !isCSV:
		return "", cli.Usagef("--no_escapes applies only to csv and tsv, but the format is " + string(format))
	case c.Flags.Changed("types") && (format != transfer.Parquet || !c.Flags.Changed("fields")):
		return "", cli.Usagef("--types applies only to a Parquet file with --fields")
	case exportsToTerminal(c) && !isCSV && format != transfer.JSONL:
		return "", cli.Usagef("the format " + string(format) +
			" is not text, and standard output is a terminal; name a file, or redirect the output")
	}
	return format, nil
}

// fileFormat returns the format given by --format, or fallback if the flag is not set.
func fileFormat(c *cli.Run, fallback transfer.Format) (transfer.Format, error) {
	if !c.Flags.Changed("format") {
		return fallback, nil
	}
	f, err := transfer.ParseFormat(c.FlagText("format"))
	if err != nil {
		return "", cli.Usagef("--format: " + err.Error())
	}
	return f, nil
}

func isStandardOutput(path string) bool {
	return path == cli.StdStream || path == "/dev/stdout" || path == "/dev/fd/1"
}

func exportsToTerminal(c *cli.Run) bool {
	return c.Session.Printer.Screen != nil && (isStandardOutput(c.Text(0)) || c.Text(0) == "/dev/tty")
}

// exportWriter writes records in the export's format and compression.
type exportWriter struct {
	transfer.Writer
	packed *textfile.Compressor
}

// newExportWriter returns a writer that the caller must close. create returns the writer of the format.
func newExportWriter(c *cli.Run, to io.Writer, create func(io.Writer) (transfer.Writer, error)) (*exportWriter, error) {
	packed, err := textfile.NewCompressor(to, c.Text(0))
	if err != nil {
		return nil, err
	}
	w, err := create(packed)
	if err != nil {
		return nil, err
	}
	transfer.SetCSVStyle(w, cells.Style{KeepFormulas: c.FlagOn("no_escapes"), Terminal: exportsToTerminal(c)})
	return &exportWriter{Writer: w, packed: packed}, nil
}

// Flush also ends the compressed stream, so that a resumed export can append to the file.
func (w *exportWriter) Flush() error { return errors.Join(w.Writer.Flush(), w.packed.Flush()) }

// End completes the file.
func (w *exportWriter) End() error { return errors.Join(w.Writer.End(), w.packed.Flush()) }

func (w *exportWriter) close() { removeTemporary(w.Writer) }

func createExport(ctx context.Context, path string, overwrite bool) (*output, error) {
	if hasMode(path, os.ModeNamedPipe) {
		return openPipe(ctx, path)
	}
	file, err := createOutput(path, overwrite)
	if errors.Is(err, os.ErrExist) {
		return nil, cli.Usagef(path + " exists; --overwrite replaces it")
	}
	if err != nil {
		return nil, cli.Usagef(err.Error())
	}
	return file, nil
}

// finishExport prints the summary of an export. If the records have gone to standard output, the summary goes to
// standard error.
func finishExport(c *cli.Run, records int64) error {
	path := c.Text(0)
	text := fmt.Sprintf("%s of %s exported", plural.Count(records, "record"), cli.Quoted(c.Session.Table))
	if isStandardOutput(path) {
		c.Say("%s", text)
		return nil
	}
	var size int64
	if info, err := os.Stat(path); err == nil {
		size = info.Size()
	}
	text += " to " + render.SafeText(path)
	if !c.Flags.Changed("format") && (transfer.HasUnknownEnding(path) || textfile.Ending(path) == ".json") {
		text += " as JSON Lines"
	}
	if isRegular(path) {
		text += ", " + render.HumanBytes(size)
	}
	return c.Done(render.Summary{
		Text: text,
		Fields: []render.Field{
			{Name: "records", Value: records}, {Name: "file", Value: path}, {Name: "bytes", Value: size},
		},
	})
}
