package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/render"
)

// PercentCell returns percent as a table cell, or nil (an empty cell) if the job does not report its
// progress.
func PercentCell(percent int) any {
	if percent == ops.Unknown {
		return nil
	}
	return percent
}

// Multiline escapes the control characters in text from a server, but keeps the line breaks.
func Multiline(text string) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	for i, line := range lines {
		lines[i] = render.SafeText(strings.ReplaceAll(line, "\t", "    "))
	}
	return strings.Join(lines, "\n")
}

// InShell replaces the names of the servers' text commands in a message with the names of the corresponding
// shell commands. If one name is a prefix of another, the longer name must be listed first.
var InShell = strings.NewReplacer("meta.list", "cluster metas", "node.list", "node list", "node.drain-status", "node drain_status",
	"node.drain", "node drain", "node.resume", "node resume", "node.forget", "node forget", "node.replace", "node replace", "repair.status", "cluster status",
	"shard.recover", "shard recover", "shard.list", "shard list", "shard.split", "shard split", "balance.plan", "cluster plan")

// Message finishes the result with a server's report of a change, or returns err if it is not nil.
// Human-readable output uses the shell's command names (see InShell), and machine-readable output contains
// the original text.
func (c *Run) Message(text string, err error) error {
	if err != nil {
		return err
	}
	return c.Done(SummaryWith(Multiline(InShell.Replace(text)), "message", text))
}

// Ok finishes a local command, one that contacts no server, by printing OK.
func (c *Run) Ok() error { return c.Done(render.Summary{Text: "OK", Local: true}) }

// Value finishes a local command whose result is a single named value.
func (c *Run) Value(name string, value any) error {
	c.Open(render.Columns(name), OneValue)
	c.Row(value)
	return c.Done(render.Summary{Local: true})
}

// OneValue formats a row as just its first cell.
func OneValue(p *render.Printer, row []any) string { return p.Text(row[0]) }

// properties is a result that consists of name-value pairs. It is printed as one line per pair in
// human-readable output, and as a single row in JSON.
type properties struct {
	c      *Run
	names  []string
	values []any
	Local  bool // the command contacted no server
}

// Listing is a property with several items. Human-readable output shows Lines, one per line, and JSON output
// contains Data.
type Listing struct {
	Lines []string
	Data  any
}

func (l Listing) String() string { return render.SafeText(strings.Join(l.Lines, "; ")) }

// MarshalJSON implements json.Marshaler.
func (l Listing) MarshalJSON() ([]byte, error) { return json.Marshal(l.Data) }

// Properties starts a result that consists of name-value pairs.
func (c *Run) Properties() *properties { return &properties{c: c} }

func (p *properties) Add(name string, value any) {
	p.names = append(p.names, name)
	p.values = append(p.values, value)
}

func (p *properties) Done() error {
	p.c.Open(render.Columns(p.names...), func(printer *render.Printer, row []any) string {
		width := 0
		for _, name := range p.names {
			width = max(width, len(name))
		}
		lines := make([]string, len(row))
		for i, value := range row {
			text := printer.Text(value)
			if list, ok := value.(Listing); ok {
				text = cmp.Or(strings.Join(Mapped(list.Lines, render.SafeText), "\n"+strings.Repeat(" ", width+len(" : "))), "none")
			}
			lines[i] = fmt.Sprintf("%-*s : %s", width, p.names[i], text)
		}
		return strings.Join(lines, "\n")
	})
	p.c.Row(p.values...)
	return p.c.Done(render.Summary{Local: p.Local})
}

// OptionalTime returns t in UTC, or nil (an empty cell) if t is zero.
func OptionalTime(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UTC()
}

// OrNil returns text, or nil (an empty cell) if text is empty.
func OrNil(text string) any {
	if text == "" {
		return nil
	}
	return text
}

// Ended finishes a verb that runs until it is interrupted. It treats Ctrl-C as success, and returns any other
// error.
func (c *Run) Ended(err error) error {
	if isCanceled(err) {
		return c.Done(render.Summary{Local: true})
	}
	return err
}
