package command

import (
	"context"
	"strings"

	"github.com/arionkv/arion/shell/render"
)

// metaReport shows the answer of a meta command that begins with a sentence, with a line for each thing found below it. The
// last column takes the rest of a line.
func metaReport(command string, columns ...string) func(context.Context, *verbRun) error {
	return func(ctx context.Context, c *verbRun) error {
		text, err := c.meta(ctx, command)
		if err != nil {
			return err
		}
		sentence, found, _ := strings.Cut(strings.TrimSpace(text), "\n")
		c.columnsWithFormer([]string{"message"}, columns...)
		var whole any = strings.TrimSpace(text) // in the first row only
		for line := range strings.Lines(found) {
			c.row(append(cellsOf(line, len(columns)), whole)...)
			whole = nil
		}
		return c.done(render.Summary{Text: sentence, Fields: []render.Field{{Name: "message", Value: sentence}}})
	}
}

// cellsOf splits a line into count cells at its blanks, dropping the arrow in "from -> to". The
// last cell takes the rest, and missing cells are empty.
func cellsOf(line string, count int) []any {
	cells := make([]any, count)
	rest := strings.TrimSpace(strings.Replace(line, " -> ", " ", 1))
	for i := range count - 1 {
		cell, after, _ := strings.Cut(rest, " ")
		cells[i], rest = cell, strings.TrimSpace(after)
	}
	cells[count-1] = rest
	return cells
}
