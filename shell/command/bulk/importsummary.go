package bulk

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// This file builds the summary of an import: the row counts, and the choices that the import made
// automatically.

// countCurrent adds the row counts and layout of the current file, which must have been read completely, to
// m.state.
func (m *importer) countCurrent() {
	mapped, skipped := transfer.RowsOf(m.in)
	m.state.Mapped += mapped
	m.state.Skipped += skipped
	layout := transfer.LayoutOf(m.in)
	if m.state.FilesDone > 0 {
		layout = layout.Common(m.state.Layout)
	}
	m.state.Layout = layout
}

// finish prints the summary and warnings of an import that has read all its files.
func (m *importer) finish(s render.Summary) error {
	m.countCurrent()
	if m.state.Rejected > 0 {
		m.c.Exit = cli.ExitFailed
	}
	m.addClosingWarnings()
	if m.state.Plan.KeyColumn != "" {
		s.Fields = append(s.Fields, render.Field{Name: "key_column", Value: m.state.Plan.KeyColumn})
	}
	if m.options.Types.Auto {
		s.Fields = append(s.Fields, render.Field{Name: "types", Value: m.state.Plan.TypeList})
	}
	lines := m.summaryLines(s.Text)
	s.Text = strings.Join(lines, "\n")
	printer := m.c.Session.Printer
	switch {
	case printer.Format == render.JSON, printer.Format == render.JSONL:
		s.Fields = append(s.Fields, m.jsonFields()...)
	// use standard error, because scripts may rely on the number of output columns
	case !printer.People() && !printer.Quiet:
		_, _ = fmt.Fprintln(printer.Err, s.Text)
	}
	return m.c.DoneWithWarnings(s, m.allWarnings())
}

func (m *importer) addClosingWarnings() {
	if m.state.Written+m.state.Rejected+m.state.Expired == 0 {
		text := "the file has no records"
		if len(m.files) > 1 {
			text = "the files have no records"
		}
		m.warnings = append(m.warnings, warn.EmptyFile.New(text))
	}
	m.warnings = append(m.warnings, m.planWarnings()...)
}

// planWarnings returns the warnings about types and keys that can only be determined after all rows have been
// read.
func (m *importer) planWarnings() (all []warn.Warning) {
	if m.options.Survey != nil {
		all = append(all, m.options.Survey.Hint()...)
	}
	plan := m.state.Plan
	if plan.WhyGenerated != "" && m.state.Written > 0 {
		all = append(all, warn.GeneratedKeys.With(plan.WhyGenerated))
	}
	if plan.WhyRejected != "" {
		all = append(all, warn.ImperfectKey.With(plan.WhyRejected))
	}
	return all
}

// shownColumns is the number of column names in the summary. It is enough to see whether a data row was
// mistaken for the header.
const shownColumns = 10

// summaryLines returns the lines of the import summary, starting with the text in counts.
func (m *importer) summaryLines(counts string) []string {
	plan, layout := m.state.Plan, m.state.Layout
	parts := []string{counts}
	if m.options.Spread {
		parts = append(parts, plural.Count(m.state.Mapped, "row")+" spread")
	}
	if m.state.Skipped > 0 {
		parts = append(parts, plural.Count(m.state.Skipped, "row")+" skipped")
	}
	if layout.String() != "" {
		parts = append(parts, layout.String())
	}
	if plan.KeyColumn != "" {
		parts = append(parts, "the key is the column "+plan.KeyColumn)
	}
	if len(plan.TypeList) > 0 {
		parts = append(parts, "inferred types: "+render.SafeText(strings.Join(plan.TypeList, ", ")))
	}
	lines := []string{strings.Join(parts, "; ")}
	if layout.HeaderLine > 0 && len(layout.Columns) > 0 {
		names := strings.Join(layout.Columns[:min(len(layout.Columns), shownColumns)], ", ")
		if len(layout.Columns) > shownColumns {
			names += ", …"
		}
		lines = append(lines, "columns: "+render.SafeText(names))
	}
	if flags := m.chosenFlags(); len(flags) > 0 {
		lines = append(lines, "flags for these choices: "+render.SafeText(transfer.CommandLine(flags)))
	}
	return lines
}

func (m *importer) jsonFields() []render.Field {
	layout := m.state.Layout
	fields := []render.Field{{Name: "skipped", Value: m.state.Skipped}}
	addIf := func(applies bool, name string, value any) {
		if applies {
			fields = append(fields, render.Field{Name: name, Value: value})
		}
	}
	addIf(m.options.Spread, "spread_rows", m.state.Mapped)
	addIf(layout.Sheet != "", "sheet", layout.Sheet)
	addIf(layout.Delimiter != "", "delimiter", layout.Delimiter)
	addIf(layout.HeaderLine > 0, "header_line", layout.HeaderLine)
	addIf(layout.Columns != nil, "columns", layout.Columns)
	return append(fields, render.Field{Name: "flags", Value: m.chosenFlags()})
}

// chosenFlags returns the command-line flags that make the import's automatic choices explicit, so that the
// command can be repeated without guessing.
func (m *importer) chosenFlags() []string {
	plan, o := m.state.Plan, &m.options
	words := append([]string{}, m.state.Layout.Flags(m.format, o)...)
	switch {
	case plan.WhyGenerated != "":
		words = append(words, "--generate_keys")
	case !o.Document, plan.GeneratesKeys, m.state.Layout.RepeatsKey:
	case o.KeyChosen, o.HashKey == "":
		words = append(words, m.keyFlag(), cmp.Or(plan.KeyColumn, o.UsualKey()))
	}
	return append(words, plan.TypeFlags...)
}

func (m *importer) keyFlag() string {
	if m.model == setting.ModelRecords {
		return "--hash_key_column"
	}
	return "--key_column"
}
