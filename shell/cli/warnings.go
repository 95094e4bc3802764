package cli

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// DoneWithWarnings is like Done, but also reports warnings, for example about skipped data or guesses. In
// JSON output the warnings and their codes are members of the result.
func (c *Run) DoneWithWarnings(s render.Summary, warnings []warn.Warning) error {
	if len(warnings) > 0 && c.summaryIsJSON() {
		s.Fields = append(s.Fields, render.Field{Name: "warnings", Value: warn.Texts(warnings)},
			render.Field{Name: "warning_codes", Value: warn.CodesOf(warnings)})
		return c.Done(s)
	}
	err := c.Done(s)
	c.PrintWarnings(warnings...)
	return err
}

// PrintWarnings writes warnings to standard error, even with --quiet, and records them for CheckStrict.
func (c *Run) PrintWarnings(warnings ...warn.Warning) {
	c.warned.add(warnings)
	c.Session.PrintWarnings(warnings...)
}

// PrintWarnings is like Run.PrintWarnings, for warnings that do not belong to a command.
func (s *Session) PrintWarnings(warnings ...warn.Warning) {
	for _, w := range warnings {
		if s.Warned != nil {
			s.Warned(w)
		}
		line := []byte("warning: " + render.SafeText(w.String()))
		if s.Printer.Format == render.JSONL { // in JSONL mode, standard error contains only JSON objects
			line, _ = json.Marshal(map[string]string{"warning": w.Text, "warning_code": w.Code}) // cannot fail
			line = render.AppendSafeJSON(nil, line)
		}
		_, _ = fmt.Fprintf(s.Printer.Err, "%s\n", line)
	}
}

// Note writes a harmless remark to standard error. A note has no code, and never stops a command.
func (s *Session) Note(text string) {
	line := []byte("note: " + render.SafeText(text))
	if s.Printer.Format == render.JSONL {
		line, _ = json.Marshal(map[string]string{"note": text}) // cannot fail
		line = render.AppendSafeJSON(nil, line)
	}
	_, _ = fmt.Fprintf(s.Printer.Err, "%s\n", line)
}

// Note calls Session.Note.
func (c *Run) Note(text string) { c.Session.Note(text) }

// DoneWithNotes is like Done, but also prints notes. In JSON output they are the member "notes" of the result.
func (c *Run) DoneWithNotes(s render.Summary, notes []string) error {
	if len(notes) > 0 && c.summaryIsJSON() {
		s.Fields = append(s.Fields, render.Field{Name: "notes", Value: notes})
		return c.Done(s)
	}
	err := c.Done(s)
	for _, note := range notes {
		c.Note(note)
	}
	return err
}

func (c *Run) summaryIsJSON() bool {
	f := c.Session.Printer.Format
	return f == render.JSON || (f == render.JSONL && c.Result == nil)
}

// warningLog records warnings. It is safe for concurrent use.
type warningLog struct {
	mu       sync.Mutex
	warnings []warn.Warning
}

func (l *warningLog) add(warnings []warn.Warning) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.warnings = append(l.warnings, warnings...)
}

func (l *warningLog) list() []warn.Warning {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.warnings)
}
