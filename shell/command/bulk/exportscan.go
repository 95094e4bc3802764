package bulk

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/records"
	"github.com/arionkv/arion/shell/transfer"
)

// This file exports tables with the bins and ordered models. Such a table is read in a single scan that has
// no cursor, so these exports cannot be resumed.

// scanExport describes an export that reads its table in a single scan.
type scanExport struct {
	newWriter func(io.Writer) (transfer.Writer, error)
	scan      func(write func(transfer.Record) error) error
}

// exportScan runs the export e. If it fails, the partial file is removed, because it could be mistaken for a
// complete export.
func exportScan(ctx context.Context, c *cli.Run, e *scanExport) (err error) {
	to, commit := c.Session.Printer.Out, func() error { return nil }
	if !isStandardOutput(c.Text(0)) {
		file, err := createExport(ctx, c.Text(0), c.FlagOn("overwrite"))
		if err != nil {
			return err
		}
		defer file.close()
		to, commit = file, file.commit
	}
	n, err := writeScan(c, e, to)
	if err == nil {
		err = commit()
	}
	if err != nil {
		return err
	}
	return finishExport(c, n)
}

func writeScan(c *cli.Run, e *scanExport, to io.Writer) (n int64, err error) {
	w, err := newExportWriter(c, to, e.newWriter)
	if err != nil {
		return 0, err
	}
	defer w.close()
	bar := c.Progress("records")
	defer bar.End()
	err = e.scan(func(r transfer.Record) error {
		n++
		bar.Add(1, 0)
		return w.Write(r)
	})
	if err != nil {
		return n, err
	}
	return n, w.End()
}

func binsExportFlags(f *pflag.FlagSet) {
	f.Bool("overwrite", false, "overwrite the file if it exists")
}

// runBinsExport exports the records of all sets as JSON Lines.
func runBinsExport(ctx context.Context, c *cli.Run) error {
	format, err := exportFormat(c)
	if err != nil {
		return err
	}
	if format != transfer.JSONL {
		return cli.Usagef("bins export writes only JSON Lines, because no other format preserves the types of bins; " +
			"use the extension .jsonl")
	}
	b, err := records.ConnectBins(ctx, c)
	if err != nil {
		return err
	}
	defer func() { _ = b.Close() }() // the connection was only used for reads
	e := &scanExport{
		newWriter: func(w io.Writer) (transfer.Writer, error) {
			return transfer.NewWriter(transfer.JSONL, w, transfer.Marks{}, false)
		},
		scan: func(write func(transfer.Record) error) error {
			return b.Scan(ctx, "", 0, func(r *client.BinRecord) error { return write(transfer.Record{Bins: r}) })
		},
	}
	return exportScan(ctx, c, e)
}

func orderedExportFlags(f *pflag.FlagSet) {
	f.StringP("format", "F", "", "jsonl, csv, tsv, xlsx or parquet; default: inferred from the file extension")
	noEscapesFlag(f)
	f.Bool("overwrite", false, "overwrite the file if it exists")
}

// runOrderedExport exports an ordered table. It omits ephemeral records, because importing them would make
// them permanent.
func runOrderedExport(ctx context.Context, c *cli.Run) error {
	format, err := exportFormat(c)
	if err != nil {
		return err
	}
	if format == transfer.Binary {
		return cli.Usagef("the binary format is only for tables with the records model; use jsonl, csv, xlsx or parquet")
	}
	o, err := records.OrderedTable(ctx, c)
	if err != nil {
		return err
	}
	e := &scanExport{newWriter: func(w io.Writer) (transfer.Writer, error) { return transfer.NewOrderedWriter(format, w) }}
	e.scan = func(write func(transfer.Record) error) error {
		ephemeral := 0
		for r, err := range toolapi.Of(o).ScanPlaced(ctx) {
			if err == nil && r.Record.Ephemeral {
				ephemeral++
			} else if err == nil {
				err = write(transfer.OrderedRecord(r))
			}
			if err != nil {
				return err
			}
		}
		if ephemeral > 0 {
			c.Note(fmt.Sprintf("ephemeral records belong to their sessions and are not exported: %d", ephemeral))
		}
		return nil
	}
	return exportScan(ctx, c, e)
}
