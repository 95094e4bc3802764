package lineedit

import (
	"fmt"
	"slices"
	"strings"
)

// complete inserts the common prefix of all completions. If that prefix is empty, it lists the completions.
func (e *Editor) complete() {
	b := &e.buffer
	endings, typed := e.request.Complete(b.text, b.cursor)
	if len(endings) == 0 {
		return
	}
	common := endings[0]
	var names [][]cell
	for _, ending := range endings {
		for len(common) > len(ending) || !slices.Equal(common, ending[:len(common)]) {
			common = common[:len(common)-1]
		}
		names = append(names, appendCells(nil, slices.Concat(b.text[max(b.cursor-typed, 0):b.cursor], ending), 0))
	}
	b.insert(common)
	if len(common) == 0 && len(endings) > 1 {
		e.leave("")
		e.screen.list(names)
	}
}

// list prints names in columns. It prints only as many as fit on the screen between two prompts.
func (s *screen) list(names [][]cell) {
	const gap, otherRows = 2, 3
	width := 0
	for _, name := range names {
		width = max(width, columns(name)+gap)
	}
	across := max(s.width/width, 1)
	rows := min((len(names)+across-1)/across, max(s.height-otherRows, 1))
	listed := min(len(names), rows*across)
	for row := range rows {
		for i := row; i < listed; i += rows {
			s.write(names[i])
			if i+rows < listed {
				s.out.WriteString(strings.Repeat(" ", width-columns(names[i])))
			}
		}
		s.out.WriteByte('\n')
	}
	if listed < len(names) {
		fmt.Fprintf(&s.out, "and %d more\n", len(names)-listed)
	}
}
