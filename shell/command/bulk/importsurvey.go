package bulk

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
)

// This file reads the input files in advance to choose an import's key column and types.

// sampleRows is the number of rows that are sampled for the hint about column types.
const sampleRows = 1000

// importPlan holds the import decisions that depend on all rows of all input files, such as the key column and
// the column types. A dry run shows the plan, and the resume file stores it. The plan does not include a file's
// delimiter, header or column names, because these are determined from the beginning of that file alone,
// regardless of the key and the types.
type importPlan struct {
	KeyColumn     string `json:"key_column,omitempty"` // empty unless the import chose the key column itself
	GeneratesKeys bool   `json:"generates_keys,omitempty"`
	WhyGenerated  string `json:"why_generated,omitempty"` // empty if the user requested generated keys
	// WhyRejected explains why KeyColumn is not a unique key. It is set if the column was chosen anyway,
	// because the table already has records under its values.
	WhyRejected string `json:"why_rejected,omitempty"`
	// Types are the types inferred by --types auto. TypeList describes them for the summary, and TypeFlags are
	// the flags that select them explicitly.
	Types     transfer.InferredTypes `json:"types"`
	TypeList  []string               `json:"type_list"`
	TypeFlags []string               `json:"type_flags,omitempty"`
}

// applyTo returns o with the plan's choices applied.
func (p *importPlan) applyTo(o transfer.Options) transfer.Options {
	if p.KeyColumn != "" {
		o.HashKey, o.KeyChosen = p.KeyColumn, true
	}
	if p.GeneratesKeys {
		o.KeyPrefix = trialPrefix
	}
	o.Types.Inferred = p.Types
	return o
}

// settlePlan creates the plan, unless it was loaded from a resume file, and applies it to m.options.
func (m *importer) settlePlan(ctx context.Context) (err error) {
	if m.options.Document {
		m.options.StoredFields = func() []string { return m.storedFields(ctx) }
	}
	if m.state.Plan == nil {
		if m.state.Plan, err = m.makePlan(ctx); err != nil {
			return err
		}
	}
	m.options = m.state.Plan.applyTo(m.options)
	return nil
}

// makePlan chooses the key column and infers the types, unless flags specify them.
func (m *importer) makePlan(ctx context.Context) (plan *importPlan, err error) {
	o := m.options
	if o.Types.Auto {
		if err := m.spoolPipes("--types auto"); err != nil {
			return nil, err
		}
	}
	plan = &importPlan{GeneratesKeys: m.c.FlagOn("generate_keys")}
	if o.Document && o.HashKey == "" && !plan.GeneratesKeys && !slices.ContainsFunc(m.files, m.isPipe) {
		if plan, err = m.chooseKey(ctx); err != nil {
			return nil, err
		}
	}
	if o.Types.Auto {
		o.Survey = &transfer.TypeSurvey{}
		m.survey(ctx, plan.applyTo(o), nil)
		plan.Types, plan.TypeList = o.Survey.Found()
		plan.TypeFlags = o.Survey.Flags()
		m.warnings = append(m.warnings, o.Survey.Warnings()...)
	}
	return plan, ctx.Err()
}

// trialPrefix is a placeholder for the prefix of generated keys in passes that write nothing.
const trialPrefix = "trial"

// A rowVisitor is called with each record, with each *transfer.Malformed error, and with the error that ends
// a file. It returns false to stop reading.
type rowVisitor func(transfer.Record, error) bool

// survey reads all input files except pipes, which cannot be read twice, and calls visit for each row. visit
// may be nil.
func (m *importer) survey(ctx context.Context, o transfer.Options, visit rowVisitor) {
	for _, path := range m.files {
		o.FileName = path
		if m.isPipe(path) {
			continue
		}
		err := m.readThrough(ctx, o, visit) // the import itself will hit the same error and report it
		if err == nil || (visit != nil && !visit(transfer.Record{}, err)) {
			return
		}
	}
}

// readThrough reads the file o.FileName and calls visit for each row. It returns nil only if visit returns
// false; otherwise it returns the error that ended the file, such as io.EOF.
func (m *importer) readThrough(ctx context.Context, o transfer.Options, visit rowVisitor) error {
	file, err := os.Open(m.contentOf(o.FileName))
	if err != nil {
		return err
	}
	defer file.Close()
	in, err := transfer.NewReader(m.format, file, o)
	if err != nil {
		return err
	}
	defer removeTemporary(in)
	bar := m.c.Progress("records examined")
	defer bar.End()
	for ctx.Err() == nil {
		r, err := in.Next()
		if err != nil && !errors.As(err, new(*transfer.Malformed)) {
			return err
		}
		if visit != nil && !visit(r, err) {
			return nil
		}
		bar.Add(1, 0)
	}
	return ctx.Err()
}

// contentOf returns the path of the input's temporary copy if it has one, and otherwise path itself.
func (m *importer) contentOf(path string) string { return cmp.Or(m.spooled[path], path) }

// isPipe reports whether an input can be read only once.
func (m *importer) isPipe(path string) bool {
	path = m.contentOf(path)
	return path == cli.StdStream || !isRegular(path)
}

// spoolPipes copies each input that can be read only once, such as a pipe, to a temporary file. The argument is
// the name of the flag that requires a second pass over the input, and is used in error messages.
func (m *importer) spoolPipes(flag string) error {
	for _, path := range m.files {
		if !m.isPipe(path) {
			continue
		}
		in, err := m.openInput(path)
		if err != nil {
			return err
		}
		spool, err := os.CreateTemp("", "arion-import-*")
		if err == nil {
			m.spooled[path] = spool.Name()
			_, err = io.Copy(spool, in)
			err = errors.Join(err, spool.Close())
		}
		m.closeCurrent()
		if err != nil {
			return fmt.Errorf("%s needs a temporary copy of %s: %w", flag, path, err)
		}
	}
	return nil
}

// keyPrefix returns the prefix for the generated keys of a file. It is a hash of the file's path and content,
// so repeating or resuming an import creates no duplicates, and importing a different file overwrites
// nothing. A pipe gets a random prefix.
func keyPrefix(path string) (string, error) {
	if path == cli.StdStream || !isRegular(path) {
		return strings.ToLower(rand.Text()[:transfer.KeyPrefixLen]), nil
	}
	absolute, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, io.MultiReader(strings.NewReader(absolute+"\x00"), file))
	return hex.EncodeToString(sum.Sum(nil))[:transfer.KeyPrefixLen], err
}
