package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

func importFlags(f *pflag.FlagSet) {
	f.StringP("format", "F", "", "jsonl, csv or binary; default: by the ending of the file")
	f.String("hash_key_column", "", "csv: column of the hash key; default hash_key")
	f.String("sort_key_column", "", "csv: column of the sort key; default sort_key, empty when there is none")
	f.String("value_column", "", "csv: column of the value; default value")
	f.Bool("spread", false, "csv: make a record of each other column, with the column's name as sort key")
	f.Bool("no_escapes", false, "csv: take cells as they stand; the default when columns are named")
	f.Bool("escapes", false, "csv: undo \\xHH and hex:, as export writes them; the default otherwise")
	f.IntP("max_batch_count", "b", 2000, "records of one step")
	f.Float64("rate", 0, "most records a second; 0 = no limit")
	f.Bool("no_ttl", false, "let the records live for ever")
	f.String("rejects", "", "file for what cannot be read or is refused; default: FILE.rejects")
	f.Int64("max_errors", 0, "give up after so many rejects; 0 = never")
	f.String("resume", "", "file to go on from, as an interrupted run names it")
}

// importer writes the records of a file, one batch at a time. The next batch is read only when
// every record of the last one has been written or rejected, so a single count says how far it is.
//
// A record that cannot be parsed, or that the table will never accept, is appended to the rejects
// file. The import then continues, but ends with status 1. Any other error stops it and saves a
// resume file. The batch that failed is repeated whole, which is harmless because a write replaces
// its record.
type importer struct {
	c           *verbRun
	t           *client.Table
	in          transfer.Reader
	file        *os.File // nil: from standard input
	rejects     *os.File
	pace        pace
	bar         *progress
	state       importState
	path        string // of the file to resume from
	rejectsPath string
}

// importState is the content of an import's resume file. The position is a count of records and not
// a byte offset, so resuming parses the input again from its start. The input must not have changed
// in between.
type importState struct {
	Format   int    `json:"format"`
	File     string `json:"file"`
	Table    string `json:"table"`
	Scope    string `json:"scope"`
	Records  int64  `json:"records"` // read from the file, rejects included
	Written  int64  `json:"written"`
	Rejected int64  `json:"rejected"`
	Expired  int64  `json:"expired"`
}

func runImport(ctx context.Context, c *verbRun) error {
	m, err := c.openImport(ctx)
	if err != nil {
		return err
	}
	defer m.close()
	err = m.run(ctx)
	if err := checkpoint(m.path, m.state, m.state.Records, err); err != nil {
		return err
	}
	s := m.state
	text := fmt.Sprintf("%d records imported into %s", s.Written, quoted(c.session.Table))
	if s.Expired > 0 {
		text += fmt.Sprintf(", %d had expired", s.Expired)
	}
	if s.Rejected > 0 {
		text += fmt.Sprintf(", %d rejected: see %s", s.Rejected, m.rejectsPath)
		c.exit = ExitFailed
	}
	return c.done(render.Summary{Text: text, Fields: []render.Field{
		{Name: "written", Value: s.Written}, {Name: "expired", Value: s.Expired}, {Name: "rejected", Value: s.Rejected}}})
}

func (c *verbRun) openImport(ctx context.Context) (*importer, error) {
	path := c.text(0)
	format, err := c.fileFormat(path)
	if err != nil {
		return nil, err
	}
	t, err := c.session.table(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.wrongModel(modelRecords, c.session.modelOf(ctx, t.Name()), ExitFailed); err != nil {
		return nil, err // or each record would be rejected
	}
	m := &importer{c: c, t: t, pace: c.pace(), bar: c.progress("records"), path: c.resumeFile(t.Name()), rejectsPath: path + ".rejects"}
	if path == stream {
		m.path, m.rejectsPath = "", "stdin.rejects"
	}
	m.rejectsPath = cmp.Or(c.flagText("rejects"), m.rejectsPath)
	m.state = importState{Format: walkFormat, File: path, Table: t.Name(), Scope: c.scope()}
	if err := m.open(path, format); err != nil {
		m.close()
		return nil, err
	}
	return m, nil
}

// open opens the input and, with --resume, skips what is done. A CSV file whose columns have to be
// named was not written by export, so by default its backslashes are not escapes.
func (m *importer) open(path string, format transfer.Format) (err error) {
	in := m.c.session.Stdin
	switch {
	case path != stream:
		if m.file, err = os.Open(path); err != nil {
			return usagef(err.Error())
		}
		in = m.file
	case in == nil:
		return usagef("standard input is the terminal or the script itself; say: arion import - < FILE")
	case m.c.flags.Changed("resume"):
		return usagef("standard input cannot be gone on with; import a file to resume")
	}
	if isFileAt(in, m.rejectsPath) { // each reject would be read and rejected again, until the disk is full
		return usagef("the rejects would be appended to the input; name another file with --rejects")
	}
	columns := transfer.Columns{
		HashKey: m.c.flagText("hash_key_column"), SortKey: m.c.flagText("sort_key_column"),
		Value: m.c.flagText("value_column"), Spread: m.c.flagOn("spread"),
	}
	foreign := columns.Spread || columns.HashKey+columns.SortKey+columns.Value != ""
	columns.Literal = m.c.flagOn("no_escapes") || foreign && !m.c.flagOn("escapes")
	if m.in, err = transfer.NewReader(format, in, columns); err != nil {
		return usagef(path + ": " + err.Error())
	}
	if resume := m.c.flagText("resume"); resume != "" {
		return m.skipDone(resume)
	}
	return nil
}

// isFileAt reports whether r reads the file at path, under whatever name it was opened.
func isFileAt(r io.Reader, path string) bool {
	f, _ := r.(*os.File)
	opened, openErr := f.Stat() // fails for nil
	named, nameErr := os.Stat(path)
	return openErr == nil && nameErr == nil && os.SameFile(opened, named)
}

// skipDone reads over what an interrupted run has written.
func (m *importer) skipDone(path string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return usagef("--resume: " + err.Error())
	}
	file := m.state.File
	m.state = importState{} // what the file lacks must not pass for right
	if err := json.Unmarshal(b, &m.state); err != nil || m.state.Format != walkFormat || m.state.File != file {
		return usagef("--resume: " + path + " is of no import of " + file)
	}
	if m.state.Table != m.t.Name() {
		return usagef("--resume: that import went into table " + quoted(m.state.Table))
	}
	if err := m.c.checkScope(m.state.Scope); err != nil {
		return err
	}
	m.path = path
	m.bar.done, m.bar.resumed = m.state.Records, m.state.Records
	for range m.state.Records {
		if _, err := m.in.Next(); err != nil && !errors.As(err, new(*transfer.Malformed)) {
			return usagef("--resume: " + file + " is shorter than it was")
		}
	}
	return nil
}

func (m *importer) close() {
	m.file.Close() // does nothing to a nil file
	m.rejects.Close()
}

// run imports batches until the input ends. --max_errors is checked between batches, so the last
// one may exceed it.
func (m *importer) run(ctx context.Context) error {
	defer m.bar.end()
	for {
		before := m.state
		end, err := m.step(ctx)
		if err != nil {
			m.state = before // a resumed run reads the batch again, and counts it then
			return err
		}
		if end {
			return nil
		}
		if most, _ := m.c.flags.GetInt64("max_errors"); most > 0 && m.state.Rejected >= most {
			return fmt.Errorf("%d records were rejected, see %s; --max_errors allows more", m.state.Rejected, m.rejectsPath)
		}
	}
}

// step imports one batch, and reports whether the input has ended. After an error the counters
// include a part of the batch, and the caller must reset them.
func (m *importer) step(ctx context.Context) (end bool, err error) {
	size := max(1, m.c.flagInt("max_batch_count"))
	if err := sleep(ctx, m.pace.wait(size)); err != nil { // first: reading turns expiries into TTLs
		return false, err
	}
	now := time.Now() // before reading, or a ttl_seconds of 1 would be rounded down to nothing
	rows, read, err := m.read(size)
	if err != nil {
		return false, err
	}
	batch, expired := unexpired(rows, now)
	m.state.Expired += int64(expired)
	if err := m.write(ctx, batch); err != nil {
		return false, err
	}
	m.state.Records += int64(read)
	m.show(read)
	return read < size, nil
}

// show updates the progress by the fraction of the file that has been read.
func (m *importer) show(read int) {
	m.bar.add(int64(read), 0)
	if m.file == nil {
		return
	}
	info, err := m.file.Stat()
	if err == nil && info.Size() > 0 {
		m.bar.setPart(min(0.99, float64(m.in.Offset())/float64(info.Size())))
	}
}

// read consumes up to size records of the input, and returns those that are well formed. The
// others go to the rejects file, but count in read, as they will when a resumed run skips them.
func (m *importer) read(size int) (rows []client.Row, read int, err error) {
	noTTL := m.c.flagOn("no_ttl")
	for ; read < size; read++ {
		r, err := m.in.Next()
		if noTTL {
			r.Expires = time.Time{}
		}
		switch bad, malformed := errors.AsType[*transfer.Malformed](err); {
		case errors.Is(err, io.EOF):
			return rows, read, nil
		case malformed:
			err = m.reject(bad, map[string]any{"line": bad.Line, "text": bad.Text})
		case err == nil:
			rows = append(rows, client.Row{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value, Expires: r.Expires})
		}
		if err != nil {
			return nil, 0, err
		}
	}
	return rows, read, nil
}

// write sends a batch. A record that is invalid or too large goes to the rejects file, and any
// other failure ends the import.
//
// The requests of a batch are concurrent. If the input has a key twice, either value may remain.
func (m *importer) write(ctx context.Context, batch []client.Row) error {
	call, cancel := context.WithTimeout(ctx, m.c.session.Timeout)
	defer cancel()
	errs, err := m.t.SetRows(call, batch)
	if err == nil {
		m.state.Written += int64(len(batch))
		return nil
	}
	if len(errs) != len(batch) || client.IsUnknownOutcome(err) {
		return err
	}
	for i, e := range errs {
		switch {
		case e == nil:
			m.state.Written++
		case errors.Is(e, client.ErrTooLarge) && len(batch) > 1: // perhaps only together with others of its hash key
			if err := m.write(ctx, batch[i:i+1]); err != nil {
				return err
			}
		case errors.Is(e, client.ErrInvalidArgument) || errors.Is(e, client.ErrTooLarge):
			if err := m.reject(e, refusedLine(batch[i])); err != nil {
				return err
			}
		default:
			return e
		}
	}
	return nil
}

// refusedLine returns a record as the members of a JSONL line, so that it can be imported from the
// rejects file once the cause is mended.
func refusedLine(e client.Row) map[string]any {
	line := map[string]any{"hash_key": render.JSONBytes(e.HashKey), "sort_key": render.JSONBytes(e.SortKey), "value": render.JSONBytes(e.Value)}
	if !e.Expires.IsZero() {
		line["expires"] = e.Expires.UTC().Format(time.RFC3339)
	}
	return line
}

// reject appends a line to the rejects file, with the cause as its member "error". The file is
// created at the first reject and never truncated, so the rejects of a batch that is repeated
// appear twice.
func (m *importer) reject(cause error, line map[string]any) (err error) {
	m.state.Rejected++
	m.bar.add(0, 1)
	if m.rejects == nil {
		if m.rejects, err = os.OpenFile(m.rejectsPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600); err != nil {
			return fmt.Errorf("rejects: %w", err)
		}
	}
	line["error"] = cause.Error()
	if err := json.NewEncoder(m.rejects).Encode(line); err != nil {
		return fmt.Errorf("rejects: %w", err)
	}
	return nil
}
