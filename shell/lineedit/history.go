package lineedit

import (
	"strings"
	"unicode/utf8"
)

// recall switches to line n of the history, if it exists. Edits to the current line are kept until the user
// presses Enter.
func (e *Editor) recall(n int) {
	if n >= 0 && n < len(e.lines) {
		e.lines[e.current] = string(e.buffer.text)
		e.current = n
		e.buffer.set(e.lines[n])
	}
}

// search is the state of an incremental, case-insensitive history search.
type search struct {
	query        string
	step         int // -1 towards older lines, 1 towards newer ones
	failed       bool
	line, cursor int // position at which the search started
}

func (s *search) prompt() string {
	name := "i-search"
	if s.step < 0 {
		name = "reverse-" + name
	}
	if s.failed {
		name = "failed " + name
	}
	return "(" + name + ")`" + s.query + "': "
}

// searchKey handles k as part of a history search, and reports whether it consumed the key. Any other key
// ends the search and then has its usual effect.
func (e *Editor) searchKey(k key) bool {
	s := e.search
	step := map[action]int{searchOlder: -1, searchNewer: 1}[k.action]
	switch {
	case s == nil && step == 0:
		return false
	case s == nil:
		e.lines[e.current] = string(e.buffer.text)
		e.search = &search{step: step, line: e.current, cursor: e.buffer.cursor}
	case step != 0:
		s.step = step
		if s.query == "" {
			s.query = e.lastQuery
		}
		e.find(e.current + step)
	case k.action == insert:
		s.query += k.text
		e.find(e.current)
	case k.action == deleteLeft:
		_, size := utf8.DecodeLastRuneInString(s.query)
		s.query = s.query[:len(s.query)-size]
		e.find(e.current)
	case k.action == cancelSearch:
		e.recall(s.line)
		e.buffer.cursor, e.search = s.cursor, nil
	default:
		e.lastQuery, e.search = s.query, nil
		return false
	}
	return true
}

// find moves to the nearest match, starting at line n. It skips duplicates of the current line.
func (e *Editor) find(n int) {
	query := strings.ToLower(e.search.query)
	for ; n >= 0 && n < len(e.lines); n += e.search.step {
		line := strings.ToLower(e.lines[n])
		at := strings.LastIndex(line, query)
		if at >= 0 && (n == e.current || e.lines[n] != e.lines[e.current]) {
			e.recall(n)
			e.buffer.cursor, e.search.failed = utf8.RuneCountInString(line[:at]), false
			return
		}
	}
	e.search.failed = true
}
