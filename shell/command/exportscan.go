package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

// This file exports tables of the models bins and ordered. Each is read by one scan without a cursor,
// so these exports cannot be resumed.

// scanExport is such an export.
type scanExport struct {
	newWriter func(io.Writer) (transfer.Writer, error)
	scan      func(write func(transfer.Record) error) error
	warnings  []string // scan may add to them
}

// exportScan writes the file, and removes it after a failure: a part would look like the whole.
func (c *verbRun) exportScan(e *scanExport) error {
	path := c.text(0)
	if path == stream {
		n, err := c.writeScan(e, c.session.Printer.Out)
		if err == nil {
			c.say("%s of %s exported", counted(n, "record"), quoted(c.session.Table))
			c.printWarnings(e.warnings)
		}
		return err
	}
	file, err := c.openExport(path, 0)
	if err != nil {
		return err
	}
	n, err := c.writeScan(e, file)
	if info, statErr := file.Stat(); statErr != nil || !info.Mode().IsRegular() { // a pipe or a device
		err = errors.Join(err, file.Close())
	} else if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		_ = os.Remove(path) // err says more than a failure of this would
	}
	if err != nil {
		return err
	}
	return c.doneWithWarnings(render.Summary{
		Text: fmt.Sprintf("%s of %s exported to %s", counted(n, "record"), quoted(c.session.Table), path), Fields: []render.Field{{Name: "records", Value: n}, {Name: "file", Value: path}},
	}, e.warnings)
}

func (c *verbRun) writeScan(e *scanExport, to io.Writer) (n int, err error) {
	packed, err := textfile.NewCompressor(to, c.text(0))
	if err != nil {
		return 0, err
	}
	w, err := e.newWriter(packed)
	if err != nil {
		return 0, err
	}
	bar := c.progress("records")
	defer bar.end()
	err = e.scan(func(r transfer.Record) error {
		n++
		bar.add(1, 0)
		return w.Write(r)
	})
	if err != nil {
		return n, err
	}
	return n, errors.Join(w.End(), packed.Flush())
}

func binsExportFlags(f *pflag.FlagSet) {
	f.Bool("overwrite", false, "replace a file that exists")
}

// runBinsExport writes all sets as JSON lines. It connects first, so that a missing table does not
// destroy an earlier export under --overwrite.
func runBinsExport(ctx context.Context, c *verbRun) error {
	b, err := c.connectBins(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = b.Close() }() // it has only read
	e := &scanExport{
		newWriter: func(w io.Writer) (transfer.Writer, error) { return transfer.NewWriter(transfer.JSONL, w, false) },
		scan: func(write func(transfer.Record) error) error {
			return b.Scan(ctx, "", 0, func(r *client.BinRecord) error { return write(transfer.Record{Bins: r}) })
		},
	}
	if transfer.FormatOf(c.text(0)) != transfer.JSONL || transfer.HasUnknownEnding(c.text(0)) {
		e.warnings = append(e.warnings, "the file holds JSON Lines in spite of its ending: no other format keeps the types of bins")
	}
	return c.exportScan(e)
}

func orderedExportFlags(f *pflag.FlagSet) {
	f.StringP("format", "F", "", "jsonl, csv or tsv; default: by the ending of the file")
	f.Bool("overwrite", false, "replace a file that exists")
}

// runOrderedExport leaves out ephemeral records, which an import would make permanent.
func runOrderedExport(ctx context.Context, c *verbRun) error {
	format, err := c.fileFormat(transfer.FormatOf(c.text(0)))
	if err != nil {
		return err
	}
	if format == transfer.Binary {
		return usagef("the binary form is for tables of the model records; use jsonl or csv")
	}
	o, err := c.orderedTable(ctx)
	if err != nil {
		return err
	}
	e := &scanExport{newWriter: func(w io.Writer) (transfer.Writer, error) { return transfer.NewOrderedWriter(format, w) }}
	e.warnings = c.endingWarnings()
	e.scan = func(write func(transfer.Record) error) error {
		ephemeral := 0
		for r, err := range o.ScanPlaced(ctx) {
			if err == nil && r.Ephemeral {
				ephemeral++
			} else if err == nil {
				err = write(transfer.OrderedRecord(r))
			}
			if err != nil {
				return err
			}
		}
		if ephemeral > 0 {
			e.warnings = append(e.warnings, fmt.Sprintf("ephemeral records belong to their sessions and are not exported: %d", ephemeral))
		}
		return nil
	}
	return c.exportScan(e)
}
