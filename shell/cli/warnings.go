package cli

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/arionkv/arion/shell/render"
)

// DoneWithWarnings is like Done, but also reports warnings, for example about skipped data or guesses. In
// JSON output the warnings are a member of the result.
func (c *Run) DoneWithWarnings(s render.Summary, warnings []string) error {
	if f := c.Session.Printer.Format; len(warnings) > 0 && (f == render.JSON || f == render.JSONL && c.Result == nil) {
		s.Fields = append(s.Fields, render.Field{Name: "warnings", Value: warnings})
		return c.Done(s)
	}
	err := c.Done(s)
	c.PrintWarnings(warnings)
	return err
}

// PrintWarnings writes warnings to standard error, even with --quiet, and records them for CheckStrict.
func (c *Run) PrintWarnings(warnings []string) {
	c.warned.add(warnings)
	c.Session.PrintWarnings(warnings)
}

// PrintWarnings is like Run.PrintWarnings, for warnings that do not belong to a command.
func (s *Session) PrintWarnings(warnings []string) {
	for _, text := range warnings {
		line := []byte("warning: " + render.SafeText(text))
		if s.Printer.Format == render.JSONL { // in JSONL mode, standard error contains only JSON objects
			line, _ = json.Marshal(map[string]string{"warning": text}) // encoding a string cannot fail
			line = render.AppendSafeJSON(nil, line)
		}
		_, _ = fmt.Fprintf(s.Printer.Err, "%s\n", line)
	}
}

// warningLog records the warnings that a command has printed. It is safe for concurrent use.
type warningLog struct {
	mu    sync.Mutex
	texts []string
}

func (l *warningLog) add(texts []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.texts = append(l.texts, texts...)
}

func (l *warningLog) list() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.texts)
}
