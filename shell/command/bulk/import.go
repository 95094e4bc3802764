package bulk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

// importer writes the records of a file to a table of any model, one batch at a time. The next batch
// is read only when every record of the last one has been written or rejected, so a single count says
// how far it is.
//
// A record that cannot be parsed, or that the table will never accept, is appended to the rejects
// file. The import then continues, but ends with status 1. Any other error stops it and saves a
// resume file. The batch that failed is repeated whole, which is harmless because a write replaces
// its record.
type importer struct {
	c           *cli.Run
	model       setting.Model
	target      importTarget
	in          transfer.Reader
	ended       bool     // in has no more records
	unreadable  bool     // in has failed
	file        *os.File // nil: from standard input
	rejects     *os.File
	pace        cli.Pace
	bar         *cli.Progress
	state       importState
	path        string // of the file to resume from
	rejectsPath string
	repeats     repeatCounter
	warnings    []string // besides those of the reader
	causes      []string // of the first rejects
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

// importFormat rises when the records of a file are counted differently. Format 1 counted empty rows,
// and no record for a column called expires.
const importFormat = 2

func runImport(ctx context.Context, c *cli.Run) error {
	return importFile(ctx, c, setting.ModelRecords)
}

func runBinsImport(ctx context.Context, c *cli.Run) error {
	return importFile(ctx, c, setting.ModelBins)
}

func runOrderedImport(ctx context.Context, c *cli.Run) error {
	return importFile(ctx, c, setting.ModelOrdered)
}

func importFile(ctx context.Context, c *cli.Run, model setting.Model) error {
	t, err := c.Session.CurrentTable(ctx)
	if err != nil {
		return err
	}
	if model == setting.ModelRecords || c.FlagOn("dry_run") { // or each record would be rejected
		if err := c.WrongModel(cli.ModelNames[model], c.Session.ModelOf(ctx, t.Name()), cli.ExitFailed); err != nil {
			return err
		}
	}
	partitions, err := c.Session.PartitionsOf(ctx, t) // the table must exist, even if nothing is written
	if err != nil {
		return err
	}
	m := newImporter(c, model, t.Name())
	defer m.close()
	if err := m.open(c.Text(0)); err != nil {
		return err
	}
	if c.FlagOn("dry_run") {
		return m.preview(ctx)
	}
	var release func() error
	if m.target, release, err = openTarget(ctx, c, t, model, partitions); err != nil {
		return err
	}
	defer func() { _ = release() }() // every write has been answered
	if err = m.run(ctx); m.unreadable && m.state.Records == 0 {
		m.path = "" // there is nothing to resume, and it would not help
	}
	if err := walk.Checkpoint(m.path, m.state, m.state.Records, err); err != nil {
		c.PrintWarnings(m.allWarnings())
		return err
	}
	s := m.state
	text := fmt.Sprintf("%s imported into %s", plural.Count(s.Written, "record"), cli.Quoted(c.Session.Table))
	if s.Expired > 0 {
		text += fmt.Sprintf(", %d had expired", s.Expired)
	}
	if s.Rejected > 0 {
		text += fmt.Sprintf(", %d rejected: see %s", s.Rejected, m.rejectsPath)
	}
	return m.finish(render.Summary{Text: text, Fields: []render.Field{
		{Name: "written", Value: s.Written}, {Name: "expired", Value: s.Expired}, {Name: "rejected", Value: s.Rejected}}})
}

func newImporter(c *cli.Run, model setting.Model, table string) *importer {
	path := c.Text(0)
	m := &importer{c: c, model: model, pace: c.Pace(), bar: c.Progress("records"), path: walk.ResumeFile(c, table), rejectsPath: path + ".rejects"}
	if path == cli.StdStream {
		m.path, m.rejectsPath = "", "stdin.rejects"
	}
	m.rejectsPath = cmp.Or(c.FlagText("rejects"), m.rejectsPath)
	m.state = importState{Format: importFormat, File: path, Table: table, Scope: walk.Scope(c)}
	if c.Flags.Changed("literal") {
		m.warnings = append(m.warnings, "--literal is deprecated; say --no_escapes")
	}
	return m
}

// finish ends the result of an import that has read its whole file.
func (m *importer) finish(s render.Summary) error {
	if m.state.Rejected > 0 {
		m.c.Exit = cli.ExitFailed
	}
	if m.state.Written+m.state.Rejected+m.state.Expired == 0 {
		m.warnings = append(m.warnings, "the file has no records")
	}
	return m.c.DoneWithWarnings(s, m.allWarnings())
}

func (m *importer) allWarnings() []string {
	return slices.Concat(m.warnings, m.in.Warnings(), m.repeats.warnings(), m.causes)
}

// open opens the input and, with --resume, skips what is done.
func (m *importer) open(path string) error {
	options, err := readOptions(m.c, m.model)
	if err != nil {
		return err
	}
	format, err := fileFormat(m.c, "")
	if err != nil {
		return err
	}
	in := m.c.Session.Stdin
	switch {
	case path != cli.StdStream:
		if m.file, err = os.Open(path); err != nil {
			return cli.Usagef(err.Error())
		}
		in = m.file
	case in == nil:
		return cli.Usagef("standard input is the terminal or the script itself; give a file, or say: arion " + m.c.Verb + " - < FILE")
	case m.c.Flags.Changed("resume"):
		return cli.Usagef("an import from standard input cannot be resumed; import a file to resume")
	}
	if isFileAt(in, m.rejectsPath) { // each reject would be read and rejected again, until the disk is full
		return cli.Usagef("the rejects would be appended to the input; name another file with --rejects")
	}
	if m.in, err = transfer.NewReader(format, in, options); err != nil {
		return cli.Usagef(path + ": " + err.Error())
	}
	if resume := m.c.FlagText("resume"); resume != "" {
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
		return cli.Usagef("--resume: " + err.Error())
	}
	var saved importState
	if err := json.Unmarshal(b, &saved); err != nil || saved.Format < 1 || saved.Format > importFormat || saved.File != m.state.File {
		return cli.Usagef("--resume: " + path + " does not belong to an import of " + m.state.File)
	}
	if saved.Table != m.state.Table {
		return cli.Usagef("--resume: that import went into table " + cli.Quoted(saved.Table))
	}
	if err := walk.CheckScope(m.c, saved.Scope); err != nil {
		return err
	}
	if m.path = path; saved.Format < importFormat {
		m.warnings = append(m.warnings, "the resume file is of an earlier release, which counted records differently, so the whole file was imported again")
		return nil
	}
	m.state = saved
	m.bar.Done, m.bar.Resumed = saved.Records, saved.Records
	for range saved.Records {
		if _, err := m.in.Next(); err != nil && !errors.As(err, new(*transfer.Malformed)) {
			return cli.Usagef("--resume: " + saved.File + " is shorter than it was")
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
	defer m.bar.End()
	for {
		before := m.state
		if err := m.step(ctx); err != nil {
			m.state = before // a resumed run reads the batch again, and counts it then
			return err
		}
		if m.ended {
			return nil
		}
		if most, _ := m.c.Flags.GetInt64("max_errors"); most > 0 && m.state.Rejected >= most {
			return fmt.Errorf("%s rejected, see %s; --max_errors allows more", plural.Count(m.state.Rejected, "record"), m.rejectsPath)
		}
	}
}

func (m *importer) batchSize() int { return max(1, m.c.FlagInt("max_batch_count")) }

// step imports one batch. After an error the counters include a part of the batch, and the caller must
// reset them.
func (m *importer) step(ctx context.Context) error {
	if err := cli.Sleep(ctx, m.pace.Wait(0)); err != nil { // first: a TTL counts from the time of reading
		return err
	}
	batch, read, err := m.read(m.batchSize())
	if err != nil {
		return err
	}
	m.pace.Wait(read)
	if err := m.write(ctx, batch); err != nil {
		return err
	}
	m.state.Records += int64(read)
	m.show(read)
	return nil
}

// show updates the progress by the fraction of the file that has been read.
func (m *importer) show(read int) {
	m.bar.Add(int64(read), 0)
	if m.file == nil {
		return
	}
	info, err := m.file.Stat()
	if at, seekErr := m.file.Seek(0, io.SeekCurrent); cmp.Or(err, seekErr) == nil && info.Size() > 0 {
		m.bar.SetPart(min(0.99, float64(at)/float64(info.Size())))
	}
}

// read consumes up to size records of the input, and returns those that are well formed and alive.
// The others count in read too, as they will when a resumed run skips them.
func (m *importer) read(size int) (batch *importBatch, read int, err error) {
	batch = &importBatch{}
	now := time.Now() // before reading, or a TTL of one second could have expired
	noTTL := m.c.FlagOn("no_ttl")
	for ; read < size && batch.bytes < importBatchBytes; read++ {
		r, err := m.in.Next()
		if noTTL {
			r.Expires = time.Time{}
		}
		switch bad, malformed := errors.AsType[*transfer.Malformed](err); {
		case errors.Is(err, io.EOF):
			m.ended = true
			return batch, read, nil
		case malformed:
			err = m.reject(bad, map[string]any{"text": bad.Text})
		case err != nil:
			m.unreadable, err = true, fmt.Errorf("%s: %w", m.state.File, err)
		case hasExpired(r.Expires, now):
			m.state.Expired++
		default:
			batch.add(r, m.in.Line())
			m.repeats.see(r, m.in.Line())
		}
		if err != nil {
			return nil, 0, err
		}
	}
	return batch, read, nil
}

// write sends a batch. A record that is invalid or too large goes to the rejects file, and any other
// failure ends the import. Of several records with one key, the last that the table takes remains.
func (m *importer) write(ctx context.Context, batch *importBatch) error {
	last, replaced := batch.splitRepeats()
	refused, err := m.target(ctx, last.records)
	if err != nil {
		return err
	}
	m.state.Written += int64(len(batch.records) - len(refused))
	for _, i := range slices.Sorted(maps.Keys(refused)) {
		members, err := membersOf(last.records[i])
		if err != nil {
			return err
		}
		if err := m.reject(&transfer.Malformed{Line: last.lines[i], Cause: refused[i]}, members); err != nil {
			return err
		}
		if earlier := replaced[i]; earlier != nil {
			m.state.Written -= int64(len(earlier.records))
			if err := m.write(ctx, earlier); err != nil {
				return err
			}
		}
	}
	return nil
}
