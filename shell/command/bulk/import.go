package bulk

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

// importer checks files (importcheck.go), and imports them into a table of any model, one batch at a time
// (importloop.go). It writes the next batch only after every record of the previous batch has been written or rejected,
// so a single record count describes its progress.
//
// A record that cannot be parsed, or that the table will never accept, is appended to the rejects file. The
// import then continues, but exits with status 1. Any other error stops the import and saves a resume file. A
// resumed import repeats the whole failed batch, which is safe because all its writes are idempotent.
type importer struct {
	c           *cli.Run
	model       setting.Model
	table       *client.Table
	target      importTarget
	files       []string    // state.FilesDone is the index of the current file
	in          *openedFile // reader of the current file
	unreadable  bool        // the reader has failed
	options     transfer.Options
	format      transfer.Format // if empty, detected for each file
	expiry      expiryRules
	hashes      *hashWriter   // nil unless the model is records
	clockAhead  time.Duration // see clusterAhead
	rejects     *os.File
	newRejects  []byte // lines for the rejects file, from the current batch
	maxErrors   int64  // 0 means no limit
	batchSize   int
	pace        cli.Pace
	bar         *cli.Progress
	state       importState
	path        string // path of the resume file
	rejectsPath string
	findings    findings
	causes      []string // causes of the first few rejects

	pipes  map[string]*pipe // by name
	sheets transfer.SheetCache
	dry    bool // dry run: write neither records nor rejects
}

// importState is the content of an import's resume file. The position is a record count, not a byte offset,
// so a resumed import parses the current file again from the beginning. Completed files are not parsed again.
// The input must not change between the runs.
type importState struct {
	Format      int    `json:"format"`
	File        string `json:"file"`
	Table       string `json:"table"`
	TableNumber int64  `json:"table_number,omitempty"`
	Scope       string `json:"scope"`
	Records     int64  `json:"records"` // records read, including rejects
	Written     int64  `json:"written"`
	Rejected    int64  `json:"rejected"`
	Expired     int64  `json:"expired"`
	Kept        int64  `json:"kept,omitempty"` // records that --no_overwrite has skipped
	// FilesDone is the number of completed files, and Earlier is how many of the Records came from those files.
	// Current is the name of the file after them.
	FilesDone int    `json:"files_done,omitempty"`
	Earlier   int64  `json:"earlier,omitempty"`
	Current   string `json:"current,omitempty"`
	// Mapped and Skipped count the rows of the completed files. Layout holds the layout properties that all
	// those files share.
	Mapped  int64           `json:"mapped,omitempty"`
	Skipped int64           `json:"skipped,omitempty"`
	Layout  transfer.Layout `json:"layout,omitzero"`
	// KeyPrefix is the prefix of the keys generated for the current file.
	KeyPrefix string `json:"key_prefix,omitempty"`
	// Plan is nil in resume files written by earlier releases.
	Plan *importPlan `json:"plan,omitempty"`
}

// importFormat is the version of the resume file. It increases whenever the way of counting a file's records
// changes.
const importFormat = 8

func runImport(model setting.Model) func(context.Context, *cli.Run) error {
	return func(ctx context.Context, c *cli.Run) error { return importFile(ctx, c, model) }
}

func importFile(ctx context.Context, c *cli.Run, model setting.Model) error {
	t, err := c.Session.CurrentTable(ctx)
	if err != nil {
		return err
	}
	if model == setting.ModelRecords || c.FlagOn("dry_run") { // otherwise every record would be rejected
		if err := c.WrongModel(cli.ModelNames[model], c.Session.ModelOf(ctx, t.Name()), cli.ExitFailed); err != nil {
			return err
		}
	}
	partitions, err := c.Session.PartitionsOf(ctx, t) // the table must exist, even if nothing is written
	if err != nil {
		return err
	}
	m := newImporter(c, model, t.Name())
	m.table = t
	defer m.close()
	if model == setting.ModelRecords {
		m.clockAhead = clusterAhead(ctx, t)
		if m.hashes, err = newHashWriter(ctx, c, t, true); err != nil {
			return err
		}
	}
	if err := m.open(ctx); err != nil {
		return err
	}
	if err := c.KeepTable(ctx, t, &m.state.TableNumber); err != nil {
		return err
	}
	if model == setting.ModelRecords {
		m.expiry.merges, m.expiry.onlyNew = m.options.Merge, !m.options.Replaces()
		m.expiry.permanent = c.FlagText("ttl") == cli.Never
		if err := m.expiry.fitTo(ctx, c, t); err != nil {
			return err
		}
	}
	if m.dry {
		return m.preview(ctx)
	}
	var release func() error
	if m.target, release, err = openTarget(ctx, c, t, model, partitions); err != nil {
		return err
	}
	defer func() { _ = release() }() // no writes are pending
	switch {
	case m.options.Merge:
		m.target = m.merge
	case m.options.NoOverwrite:
		m.target = m.addMissing
	}
	if m.hashes != nil {
		m.hashes.keepsStored, m.hashes.strict = !m.options.Replaces(), c.IsStrict()
		m.target = m.hashes.around(m.target)
	}
	m.setOldRejectsAside()
	err = m.run(ctx, m.writeInOrder)
	if lost := m.commitRejects(); lost != nil {
		m.path, err = "", errors.Join(err, lost) // not resumable: a resumed run would skip the lost rejects
	}
	if m.unreadable && m.state.Records == 0 {
		m.path = "" // nothing was imported, and resuming would fail in the same way
	}
	if err := walk.Checkpoint(m.path, m.state, m.state.Records, err); err != nil {
		c.PrintWarnings(m.allWarnings()...)
		return err
	}
	s := m.state
	text := fmt.Sprintf("%s imported into %s", plural.Count(s.Written, "record"), cli.Quoted(c.Session.Table))
	fields := []render.Field{
		{Name: "written", Value: s.Written}, {Name: "expired", Value: s.Expired}, {Name: "rejected", Value: s.Rejected},
	}
	if m.options.NoOverwrite {
		text += fmt.Sprintf(", %d left unchanged", s.Kept)
		fields = append(fields, render.Field{Name: "kept", Value: s.Kept})
	}
	if s.Expired > 0 {
		text += fmt.Sprintf(", %d already expired", s.Expired)
	}
	if s.Rejected > 0 {
		text += fmt.Sprintf(", %d rejected: see %s", s.Rejected, render.SafeText(m.rejectsPath))
	}
	return m.finish(render.Summary{Text: text, Fields: fields})
}

func newImporter(c *cli.Run, model setting.Model, table string) *importer {
	m := &importer{c: c, model: model, bar: c.Progress("records"), path: walk.ResumeFile(c, table)}
	m.pipes, m.dry = map[string]*pipe{}, isDryRun(c)
	m.batchSize = max(1, c.FlagInt("max_batch_count"))
	if !m.dry {
		m.pace = c.Pace()
		m.maxErrors, _ = c.Flags.GetInt64("max_errors") // pflag has already validated the flag
	}
	m.state = importState{Format: importFormat, File: c.Text(0), Table: table, Scope: walk.Scope(c)}
	return m
}
