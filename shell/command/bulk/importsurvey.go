package bulk

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

// This file has what an import learns by reading its files beforehand. A resumed import learns the same again.

// sampleRows are enough for the hint on types.
const sampleRows = 1000

// prepareDocuments chooses the key and infers the types, where the flags leave them open.
func (m *importer) prepareDocuments(ctx context.Context) error {
	o := &m.options
	if o.Types.Auto {
		if err := m.spoolPipes(); err != nil {
			return err
		}
	}
	if o.Document && o.HashKey == "" && !m.generatesKeys && !slices.ContainsFunc(m.files, m.isPipe) {
		if err := m.chooseKey(ctx); err != nil {
			return err
		}
	}
	if o.Types.Auto {
		trial := *o
		trial.Survey = &transfer.TypeSurvey{}
		m.survey(ctx, trial, nil)
		o.Types.Inferred = trial.Survey
		m.warnings = append(m.warnings, trial.Survey.Warnings()...)
	} else if o.Document && !m.c.Flags.Changed("types") && m.model == setting.ModelRecords {
		o.Survey = &transfer.TypeSurvey{MaxCells: sampleRows}
	}
	return ctx.Err()
}

// chooseKey takes the usual column, or else an id that tells all rows apart. Failing both, it generates keys.
func (m *importer) chooseKey(ctx context.Context) error {
	trial := m.options
	trial.Types = transfer.Types{} // a cell of the wrong type must not change the keys
	if m.yieldsRecords(ctx, trial) {
		return nil
	}
	reason := "no row has an id"
	for _, name := range []string{"id", "_id"} {
		trial.HashKey = name
		if !m.yieldsRecords(ctx, trial) {
			continue
		}
		distinct, err := m.hasDistinctKeys(ctx, trial)
		if err != nil {
			return err
		}
		if distinct {
			m.options.HashKey, m.chosenKey = name, name
			return nil
		}
		reason = "values of the column " + name + " repeat"
	}
	m.generatesKeys, m.whyGenerated = true, reason
	return nil
}

// maxComparedKeys keeps their hashes within 40 MB. docs/reference/limits.md states it.
const maxComparedKeys = 5_000_000

func (m *importer) hasDistinctKeys(ctx context.Context, o transfer.Options) (bool, error) {
	seed := maphash.MakeSeed()
	var hashes []uint64
	m.survey(ctx, o, func(r transfer.Record, err error) bool {
		if err == nil {
			hashes = append(hashes, maphash.Bytes(seed, appendIdentity(nil, r)))
		}
		return len(hashes) <= maxComparedKeys
	})
	if len(hashes) > maxComparedKeys {
		return false, cli.Usagef(fmt.Sprintf("there are too many rows to see whether the column %s tells them apart; "+
			"give --hash_key_column %[1]s, or --generate_keys", o.HashKey))
	}
	slices.Sort(hashes)
	return len(slices.Compact(hashes)) == len(hashes), nil
}

func (m *importer) yieldsRecords(ctx context.Context, o transfer.Options) (found bool) {
	m.survey(ctx, o, func(_ transfer.Record, err error) bool {
		found = err == nil
		return !found
	})
	return found
}

// trialPrefix stands for the prefix of generated keys while nothing is written.
const trialPrefix = "trial"

// A rowVisitor gets a record or a *transfer.Malformed, and returns false to stop reading.
type rowVisitor func(transfer.Record, error) bool

// survey reads all files that can be read twice. visit may be nil.
func (m *importer) survey(ctx context.Context, o transfer.Options, visit rowVisitor) {
	if m.generatesKeys {
		o.KeyPrefix = trialPrefix
	}
	for _, path := range m.files {
		o.FileName = path
		// The import meets the same error, and reports it in its place.
		if !m.isPipe(path) && m.readThrough(ctx, o, visit) == nil {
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

// spoolPipes copies such inputs to temporary files.
func (m *importer) spoolPipes() error {
	m.spooled = map[string]string{}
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
			return fmt.Errorf("--types auto needs a temporary copy of %s: %w", path, err)
		}
	}
	return nil
}

// keyPrefixLen gives 64 bits, so that the files of one table do not share a prefix by chance.
const keyPrefixLen = 16

// keyPrefix returns the beginning of a file's generated keys. It depends on the file's path and content, so a repeated
// or resumed import adds no records, and another file replaces none. A pipe gets a random prefix.
func keyPrefix(path string) (string, error) {
	if path == cli.StdStream || !isRegular(path) {
		return strings.ToLower(rand.Text()[:keyPrefixLen]), nil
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
	return hex.EncodeToString(sum.Sum(nil))[:keyPrefixLen], err
}

// addChoices tells in a summary what the import has chosen by itself.
func (m *importer) addChoices(s *render.Summary) {
	if m.whyGenerated != "" && m.state.Written > 0 {
		m.warnings = append(m.warnings, "the keys are generated, because "+m.whyGenerated+
			"; --hash_key_column names the columns of a key, and --generate_keys ends this warning")
	}
	if m.chosenKey != "" {
		s.Text += "; the key is the column " + m.chosenKey
		s.Fields = append(s.Fields, render.Field{Name: "key_column", Value: m.chosenKey})
	}
	if m.options.Types.Inferred == nil {
		return
	}
	found := m.options.Types.Inferred.Found()
	s.Fields = append(s.Fields, render.Field{Name: "types", Value: found})
	if len(found) > 0 {
		s.Text += "; inferred types: " + render.SafeText(strings.Join(found, ", "))
	}
}
