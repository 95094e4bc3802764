package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/render"
)

// PercentCell leaves the cell empty for a job that does not measure its progress.
func PercentCell(percent int) any {
	if percent == ops.Unknown {
		return nil
	}
	return percent
}

// Multiline escapes the control characters in a server's text, except for its line ends.
func Multiline(text string) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	for i, line := range lines {
		lines[i] = render.SafeText(strings.ReplaceAll(line, "\t", "    "))
	}
	return strings.Join(lines, "\n")
}

// InShell rewrites the names of text commands in a server's message to the corresponding verbs. A
// name must be listed before any other that is a prefix of it.
var InShell = strings.NewReplacer("meta.list", "cluster metas", "node.list", "node list", "node.drain-status", "node drain_status",
	"node.drain", "node drain", "node.resume", "node resume", "node.forget", "node forget", "node.replace", "node replace", "repair.status", "cluster status",
	"shard.recover", "shard recover", "shard.list", "shard list", "shard.split", "shard split", "balance.plan", "cluster plan")

// Message ends the result with the report of a change, unless that has failed. People get it in the
// words of the shell, and programs the original.
func (c *Run) Message(text string, err error) error {
	if err != nil {
		return err
	}
	return c.Done(SummaryWith(Multiline(InShell.Replace(text)), "message", text))
}

// Ok ends a command of the shell itself that has nothing to show.
func (c *Run) Ok() error { return c.Done(render.Summary{Text: "OK", Local: true}) }

// Value ends a command of the shell itself whose result is one named value.
func (c *Run) Value(name string, value any) error {
	c.Open(render.Columns(name), OneValue)
	c.Row(value)
	return c.Done(render.Summary{Local: true})
}

// OneValue prints the first cell of a row by itself.
func OneValue(p *render.Printer, row []any) string { return p.Text(row[0]) }

// properties are name and value pairs: lines for people, one row in JSON.
type properties struct {
	c      *Run
	names  []string
	values []any
	Local  bool // no server was asked
}

// Listing is a property with several items. People see a line for each, and JSON has Data.
type Listing struct {
	Lines []string
	Data  any
}

func (l Listing) String() string { return render.SafeText(strings.Join(l.Lines, "; ")) }

// MarshalJSON implements json.Marshaler.
func (l Listing) MarshalJSON() ([]byte, error) { return json.Marshal(l.Data) }

// MayAddColumns reports whether a result may have more than released scripts expect: a person reads it, it is wide, or its
// values are taken by name.
func (c *Run) MayAddColumns() bool {
	p := c.Session.Printer
	return p.Screen != nil || c.Session.Allow != nil || len(p.View.Columns) > 0 || p.Format == render.Vertical ||
		slices.Contains([]render.Format{render.Wide, render.JSON, render.JSONL, render.YAML}, p.Format)
}

// Properties starts a result of names and values.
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

// OptionalTime is a time, nothing when there is none.
func OptionalTime(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UTC()
}

// OrNil turns an absent text into an absent value.
func OrNil(text string) any {
	if text == "" {
		return nil
	}
	return text
}

// Ended closes a live verb. Ctrl-C is how it is meant to end.
func (c *Run) Ended(err error) error {
	if isCanceled(err) {
		return c.Done(render.Summary{Local: true})
	}
	return err
}
