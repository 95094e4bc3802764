package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// This file reads the whole input before an import writes, to decide the key and the types, and to refuse whatever
// would be a guess.

// importPlan holds the decisions that depend on all rows of all files. The resume file stores it.
type importPlan struct {
	KeyColumn     string `json:"key_column,omitempty"` // empty unless the import chose the key column itself
	GeneratesKeys bool   `json:"generates_keys,omitempty"`
	transfer.Inferred
	// TypeFlags are the flags that select the inferred types explicitly.
	TypeFlags []string `json:"type_flags,omitempty"`
	// ChangeLog is true if the files are incremental exports, of which only the newest changes are imported.
	ChangeLog bool `json:"change_log,omitempty"`
	// ReplacesKeys is true if the table may already have the keys of a Redis snapshot, which it then replaces.
	ReplacesKeys bool `json:"replaces_keys,omitempty"`
}

// trialPrefix is a placeholder for the prefix of generated keys in passes that write nothing.
const trialPrefix = "trial"

// applyTo returns o with the plan's choices applied.
func (p *importPlan) applyTo(o transfer.Options) transfer.Options {
	if p.KeyColumn != "" {
		o.HashKey, o.KeyChosen = p.KeyColumn, true
	}
	if p.GeneratesKeys {
		o.KeyPrefix = trialPrefix
	}
	o.Inferred = p.Inferred
	return o
}

// check makes the plan, and returns an error if the import must not start.
func (m *importer) check(ctx context.Context) error {
	m.findings.add(tableFormatsOf(m.files)...)
	if err := m.c.CheckStrict(m.findings.warnings); err != nil {
		return err
	}
	plan := &importPlan{GeneratesKeys: m.c.FlagOn("generate_keys")}
	m.state.Plan = plan
	if m.options.Document && m.options.HashKey+m.options.ConstantKey == "" && !plan.GeneratesKeys {
		if err := m.chooseKey(ctx); err != nil {
			return err
		}
		if plan.GeneratesKeys && !m.options.Replaces() {
			return cli.Usagef("the rows have no id by which to find stored records; name it with --hash_key_column")
		}
	}
	pass, err := m.checkRows(ctx)
	if err == nil && pass.survey.HasChanges() { // only now is it known which changes are superseded
		pass, err = m.checkRows(ctx)
	}
	if err != nil {
		return err
	}
	if (pass.snapshot || pass.survey.HasChanges()) && !m.options.Replaces() {
		return cli.Usagef("--merge and --no_overwrite do not apply to RDB files and incremental exports")
	}
	if err := m.compareTypes(ctx, pass.survey); err != nil {
		return err
	}
	inferred, found := pass.survey.Conclude()
	plan.Inferred, plan.TypeFlags = inferred, pass.survey.Flags()
	plan.ChangeLog = pass.survey.HasChanges()
	m.findings.add(found...)
	if err := m.checkStoredRecords(ctx, pass); err != nil {
		return err
	}
	return m.confirm(pass)
}

// confirm returns an error if a refusal, or in strict mode a warning or a rejected row, stops the import.
func (m *importer) confirm(pass *checkedRows) error {
	if pass.losesExpiry {
		pass.ofFiles.add(perRecord(m.hashes.obstacle))
		if m.dry { // otherwise the writes report it
			m.findings.add(perRecord(m.hashes.obstacle))
		}
	}
	pass.ofFiles.add(m.findings.warnings...)
	if pass.rejected > 0 {
		pass.ofFiles.add(warn.RejectedRows.Newf("%s would be rejected, first %s",
			plural.Count(pass.rejected, "row"), pass.firstReject))
	}
	return m.c.CheckStrict(pass.ofFiles.warnings)
}

// checkedRows is the result of one pass over the input.
type checkedRows struct {
	survey      *transfer.Survey
	ofFiles     findings // the pass that writes reports these again
	rejected    int64
	firstReject string
	lacksKey    string // describes the first row without a key
	losesExpiry bool   // some hash cannot get its expiry
	snapshot    bool   // some file is a snapshot of Redis
}

// checkRows reads all rows. Unless the import is strict, it reads only the first record of a file that
// transfer.Report.Whole describes.
func (m *importer) checkRows(ctx context.Context) (*checkedRows, error) {
	pass := &checkedRows{survey: &transfer.Survey{}}
	o := m.state.Plan.applyTo(m.options)
	o.Survey = pass.survey
	keys := transfer.NewKeyCheck(o)
	defer func() { _ = keys.Close() }() // a failure here loses no records
	trustsExports := !m.c.IsStrict() && len(o.Ignore) == 0 && o.ExpiresColumn+o.TTLColumn+o.SetColumn == ""
	for i := range m.files {
		var report *transfer.Report
		err := m.readFile(ctx, i, o, &pass.ofFiles, func(in transfer.Reader, r transfer.Record, bad error) error {
			if report == nil {
				report, pass.snapshot = new(transfer.ReportOf(in)), pass.snapshot || transfer.IsRDB(in)
				keys.BeginFile(i, report.OwnKeys)
			}
			if r.Hash != nil && !o.NoTTL && m.hashes != nil && m.hashes.obstacle != "" &&
				!hasExpired(r.Expires, time.Now().Add(m.clockAhead)) {
				pass.losesExpiry = true
			}
			switch {
			case report.Whole && trustsExports:
				return io.EOF
			case bad != nil:
				pass.reject(m.inFile(i, bad.Error()), transfer.LacksKey(bad))
			case m.cannotMerge(r):
				pass.reject(m.inFile(i, fmt.Sprintf("line %d: %v", in.Line(), errNoObject)), false)
			case !report.Whole && o.KeyPrefix == "" && !pass.survey.HasChanges():
				return keys.Add(r, in.Line())
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	if err := m.addStoredKeys(ctx, keys); err != nil {
		return nil, err
	}
	found, err := keys.Conclude(func(file int, line int64) string { return m.inFile(file, fmt.Sprint("line ", line)) })
	m.findings.add(found...)
	return pass, err
}

func (p *checkedRows) reject(cause string, lacksKey bool) {
	p.rejected++
	p.firstReject = cmp.Or(p.firstReject, cause)
	if lacksKey {
		p.lacksKey = cmp.Or(p.lacksKey, "a row has none ("+cause+")")
	}
}

// A rowVisitor is called with each record, or with the *transfer.Malformed error of a row. It can return io.EOF to
// skip the rest of the file.
type rowVisitor func(in transfer.Reader, r transfer.Record, bad error) error

// progressStep is the number of records between updates of the progress, each of which reads the clock.
const progressStep = 100

// readFile reads the file with the given index without consuming it, and adds the reader's warnings to found.
func (m *importer) readFile(ctx context.Context, i int, o transfer.Options, found *findings, visit rowVisitor) error {
	in, err := m.openReader(i, o, true)
	if err != nil {
		return err
	}
	defer in.close()
	bar := m.c.Progress("records checked")
	defer bar.End()
	for read := int64(1); err == nil; read++ {
		r, bad := in.Next()
		switch {
		case errors.Is(bad, io.EOF):
			err = io.EOF
		case bad != nil && !errors.As(bad, new(*transfer.Malformed)):
			err = cli.Usagef(m.files[i] + ": " + bad.Error())
		default:
			err = cmp.Or(visit(in.Reader, r, bad), ctx.Err())
		}
		if read%progressStep == 0 {
			bar.Set(read)
		}
	}
	m.keepWarnings(found, i, in)
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
