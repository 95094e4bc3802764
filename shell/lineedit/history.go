package lineedit

import (
	"strings"
	"unicode/utf8"
)

// recall shows line n of the history, if there is one. The line that is left keeps its changes until Enter.
func (e *Editor) recall(n int) {
	if n >= 0 && n < len(e.lines) {
		e.lines[e.current] = string(e.buffer.text)
		e.current = n
		e.buffer.set(e.lines[n])
	}
}

// search is an incremental search of the history, which ignores case.
type search struct {
	query        string
	step         int // -1 towards older lines, 1 towards newer ones
	failed       bool
	line, cursor int // where it began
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

// searchKey reports whether a key belongs to a search. Any other key ends the search, and then has its usual effect.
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

// find goes to the nearest match from line n on. It passes over repetitions of the line that is shown.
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
