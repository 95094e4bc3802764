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

// This file has what an import learns by reading its files beforehand.

// sampleRows are enough for the hint on types.
const sampleRows = 1000

// importPlan has the choices that depend on all rows of all files. A dry run shows it, and a resume file keeps it.
// The delimiter, the header and the names depend on the beginning of each file, and never on the key or the types.
type importPlan struct {
	KeyColumn     string `json:"key_column,omitempty"` // empty unless the import has chosen it
	GeneratesKeys bool   `json:"generates_keys,omitempty"`
	WhyGenerated  string `json:"why_generated,omitempty"` // empty if the user has asked for it
	// WhyRejected is the flaw of a KeyColumn that was kept because the table has records under its values.
	WhyRejected string `json:"why_rejected,omitempty"`
	// Types are those of --types auto. TypeList describes them, and TypeFlags ask for them.
	Types     transfer.InferredTypes `json:"types"`
	TypeList  []string               `json:"type_list"`
	TypeFlags []string               `json:"type_flags,omitempty"`
}

// applyTo returns the options for reading by the plan.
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

// settlePlan makes the plan, unless a resume file has brought it, and sets the options by it.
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

// makePlan chooses the key and infers the types, where the flags leave them open.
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

// trialPrefix stands for the prefix of generated keys while nothing is written.
const trialPrefix = "trial"

// A rowVisitor gets a record, a *transfer.Malformed or the error that ends a file, and returns false to stop reading.
type rowVisitor func(transfer.Record, error) bool

// survey reads all files that can be read twice. visit may be nil.
func (m *importer) survey(ctx context.Context, o transfer.Options, visit rowVisitor) {
	for _, path := range m.files {
		o.FileName = path
		if m.isPipe(path) {
			continue
		}
		err := m.readThrough(ctx, o, visit) // the import meets the same error, and reports it in its place
		if err == nil || (visit != nil && !visit(transfer.Record{}, err)) {
			return
		}
	}
}

// readThrough returns nil only if visit has stopped it.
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

// contentOf returns the path from which an input is read.
func (m *importer) contentOf(path string) string { return cmp.Or(m.spooled[path], path) }

// isPipe reports whether an input can be read only once.
func (m *importer) isPipe(path string) bool {
	path = m.contentOf(path)
	return path == cli.StdStream || !isRegular(path)
}

// spoolPipes copies such inputs to temporary files, for a flag that needs to read them twice.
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

// keyPrefix returns the beginning of a file's generated keys. It depends on the file's path and content, so a repeated
// or resumed import adds no records, and another file replaces none. A pipe gets a random prefix.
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
