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

// maxFindings limits the number of remarks, and of warnings with each code, since an import can have many files.
const maxFindings = 30

// findings collects the refusals and warnings of an import, and the remarks for its summary.
type findings struct {
	warnings []warn.Warning
	remarks  []string
	seen     map[warn.Warning]bool
	perCode  map[string]int
}

// add adds warnings. One without a code is a remark.
func (f *findings) add(all ...warn.Warning) {
	for _, w := range all {
		f.addAs(w, w)
	}
}

// addAs adds shown, unless w has been added in any form.
func (f *findings) addAs(w, shown warn.Warning) {
	if f.seen[w] || f.perCode[w.Code] == maxFindings {
		return
	}
	if f.seen == nil {
		f.seen, f.perCode = map[warn.Warning]bool{}, map[string]int{}
	}
	f.seen[w] = true
	f.perCode[w.Code]++
	if w.Code == "" {
		f.remarks = append(f.remarks, shown.Text)
	} else {
		f.warnings = append(f.warnings, shown)
	}
}

// keepWarnings adds the warnings of the file with the given index, except those that an earlier file had too.
func (m *importer) keepWarnings(to *findings, i int, in transfer.Reader) {
	for _, w := range in.Warnings() {
		to.addAs(w, warn.Warning{Code: w.Code, Text: m.inFile(i, w.Text)})
	}
}

// allWarnings completes the findings at the end of an import, and returns its warnings.
func (m *importer) allWarnings() []warn.Warning {
	if m.in != nil {
		m.keepWarnings(&m.findings, m.state.FilesDone, m.in)
	}
	for _, w := range m.expiry.warnings() { // these are the table's own rules, so they stop no import
		m.findings.add(warn.Warning{Text: w.Text})
	}
	if m.hashes != nil {
		m.findings.add(m.hashes.warnings()...)
	}
	for _, cause := range m.causes {
		m.findings.add(warn.RejectedRows.New("rejected " + cause))
	}
	return m.findings.warnings
}

// countCurrent adds the row counts and layout of the current file, which must have been read completely, to
// m.state.
func (m *importer) countCurrent() {
	report := transfer.ReportOf(m.in.Reader)
	m.state.Mapped += report.Mapped
	m.state.Skipped += report.Skipped
	layout := report.Layout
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
	if m.state.Written+m.state.Kept == 0 && m.state.Expired > 0 {
		m.c.Exit = cli.ExitFailed
		m.findings.add(warn.Warning{Text: "every record has already expired; an expiry time in the file takes " +
			"precedence over --ttl, and --no_ttl ignores it"})
	}
	warnings := m.allWarnings()
	if m.state.Plan.KeyColumn != "" {
		s.Fields = append(s.Fields, render.Field{Name: "key_column", Value: m.state.Plan.KeyColumn})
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
	return m.c.DoneWithWarnings(s, warnings)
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
	if plan.GeneratesKeys {
		parts = append(parts, "the keys are generated")
	}
	if len(plan.List) > 0 {
		parts = append(parts, "inferred types: "+render.SafeText(strings.Join(plan.List, ", ")))
	}
	lines := []string{strings.Join(parts, "; ")}
	if layout.HeaderLine > 0 && len(layout.Columns) > 0 {
		names := strings.Join(layout.Columns[:min(len(layout.Columns), shownColumns)], ", ")
		if len(layout.Columns) > shownColumns {
			names += ", …"
		}
		lines = append(lines, "columns: "+render.SafeText(names))
	}
	for _, text := range m.findings.remarks {
		lines = append(lines, render.SafeText(text))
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
	addIf(m.options.Document || len(m.state.Plan.List) > 0, "types", m.state.Plan.List)
	addIf(len(m.findings.remarks) > 0, "remarks", m.findings.remarks)
	return append(fields, render.Field{Name: "flags", Value: m.chosenFlags()})
}

// chosenFlags returns the command-line flags that make the import's automatic choices explicit, so that the
// command can be repeated without guessing.
func (m *importer) chosenFlags() []string {
	plan, o := m.state.Plan, &m.options
	words := append([]string{}, m.state.Layout.Flags(m.format, o)...)
	switch {
	case !o.Document || o.HashKey+o.ConstantKey != "" || m.c.FlagOn("generate_keys"):
	case plan.GeneratesKeys:
		words = append(words, "--generate_keys")
	default:
		words = append(words, m.keyFlag(), cmp.Or(plan.KeyColumn, o.UsualKey()))
	}
	if m.state.Layout.Columns == nil { // the files have different columns, and --types must name those of each
		return words
	}
	return append(words, plan.TypeFlags...)
}

func (m *importer) keyFlag() string {
	if m.model == setting.ModelRecords {
		return "--hash_key_column"
	}
	return "--key_column"
}
