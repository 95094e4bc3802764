package expr

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"
)

// ParseUpdate parses an update. It handles parameters and errors like ParseFilter.
//
//	update = clause { [ "," ] clause }
//	clause = "set" change { "," change }
//	       | "remove" [ value "from" ] path { "," [ value "from" ] path }
//	       | ( "append" | "add" ) value "to" path { "," value "to" path }
//	       | "rename" path "to" path { "," path "to" path }
//	change = path ( "=" | "+=" | "-=" | "*=" | "/=" ) sum
//
// See termParser for sums. A leading "set" may be omitted. The distinct positions of one "remove" refer to the
// array before that clause.
func ParseUpdate(text string, args ...any) (*Update, error) {
	p := newParser(text, args)
	return p.update()
}

func (p *parser) update() (*Update, error) {
	var actions []action
	clause, removals := verbSet, 0 // removals counts the latest consecutive paths of one "remove" clause
	for more := true; ; more = p.symbol(",") {
		if p.clause(&clause) {
			orderRemovals(actions[len(actions)-removals:])
			removals = 0
		} else if !more {
			break
		}
		start := p.pos
		added := p.actions(clause)
		if len(actions)+len(added) > MaxTerms {
			p.failAt(start, "an update can have at most %d actions", MaxTerms)
		}
		if added[0].verb == verbRemove {
			removals++
		} else {
			orderRemovals(actions[len(actions)-removals:])
			removals = 0
		}
		for _, a := range added {
			p.checkAt(start, cmp.Or(a.check(), a.checkReads(actions), p.countNodes(a.term)))
			actions = append(actions, a)
		}
	}
	orderRemovals(actions[len(actions)-removals:])
	if err := p.finish(`a comma, "set", "remove", "rename", "append", "add" or the end`); err != nil {
		return nil, err
	}
	encoded := encodeNormalised(actions)
	if err := checkSize(encoded, MaxUpdateBytes); err != nil {
		return nil, err
	}
	return &Update{actions: actions, encoded: slices.Clip(encoded)}, nil
}

func (p *parser) countNodes(t *term) error {
	for range t.nodes() {
		p.nodes++
	}
	if p.nodes > MaxNodes {
		return errTooManyNodes
	}
	return nil
}

// encodeNormalised encodes a list of validated actions, after normalising the amount of each increment (for
// example, 19.90 becomes 19.9). An increment of a missing field stores the amount verbatim, so the amount must
// have the same format as a computed sum.
func encodeNormalised(actions []action) []byte {
	for i, a := range actions {
		switch a.verb {
		case verbAdd:
			actions[i].operand = numberOf(a.operand).appendDecimal(nil)
		case verbCompute:
			actions[i].operand = a.term.appendTo(nil)
		}
	}
	return encodeUpdate(actions)
}

// orderRemovals puts higher array positions first if one removal would shift the position of another. It leaves a
// list that repeats a path unchanged, because "remove l[0], l[0]" can only mean one removal after the other.
func orderRemovals(removals []action) {
	if !(&Update{actions: removals}).ShiftedRemoval() {
		return
	}
	descending := func(a, b action) int {
		return slices.CompareFunc(b.path.steps, a.path.steps, func(x, y step) int {
			return cmp.Or(cmp.Compare(x.index, y.index), strings.Compare(x.name, y.name))
		})
	}
	sorted := slices.SortedFunc(slices.Values(removals), descending)
	distinct := slices.CompactFunc(sorted, func(a, b action) bool { return a.path.equal(&b.path) })
	if len(distinct) == len(removals) {
		copy(removals, distinct)
	}
}

// clause consumes a keyword that starts a clause and stores its verb in v. It reports whether it found one.
func (p *parser) clause(v *verb) bool {
	switch {
	case p.keyword("set"):
		*v = verbSet
	case p.keyword("remove"):
		*v = verbRemove
	case p.keyword("append"):
		*v = verbAppend
	case p.addClause():
		*v = verbInclude
	case p.renameClause():
		*v = verbCompute
	default:
		return false
	}
	return true
}

// addClause consumes the word "add" if it starts a clause. The word is not reserved, so it can also start a
// path.
func (p *parser) addClause() bool {
	start := p.pos
	if p.keyword("add") && p.atValue() {
		return true
	}
	p.pos = start
	return false
}

// renameClause is like addClause, for the word "rename".
func (p *parser) renameClause() bool {
	start := p.pos
	if p.keyword("rename") {
		next := *p
		atName := p.word() != "" && !isReserved(p.word()) && !next.addClause()
		if atName || p.peek() == '$' || p.atQuotedName() {
			return true
		}
	}
	p.pos = start
	return false
}

// atValue reports whether the next token starts a value. An array does not count, because it cannot be
// distinguished from a path subscript.
func (p *parser) atValue() bool {
	c := p.peek()
	if c == '-' {
		return isDigit(at(p.src, p.pos+1))
	}
	word := strings.ToLower(p.word())
	return isDigit(c) || strings.IndexByte(`"'?{`, c) >= 0 || slices.Contains(words[kindNull:kindTrue+1], word)
}

// actions parses one item of a clause. A rename consists of two actions.
func (p *parser) actions(clause verb) []action {
	if clause != verbCompute {
		return []action{p.action(clause)}
	}
	start := p.pos
	from := p.path()
	if !p.keyword("to") {
		p.expected(`"to"`)
	}
	to := p.path()
	p.checkAt(start, checkRename(&from, &to))
	return []action{{verb: verbCompute, path: to, term: new(pathTerm(from))}, {verb: verbRemove, path: from}}
}

func (p *parser) action(clause verb) action {
	switch {
	case clause == verbSet:
		return p.change()
	case clause != verbRemove:
		return p.elementAction(clause, "to")
	case p.atValue():
		return p.elementAction(verbExclude, "from")
	}
	return action{verb: verbRemove, path: p.path()}
}

// elementAction parses a value, a preposition and the path of an array, as in `1 to tags`.
func (p *parser) elementAction(v verb, preposition string) action {
	p.field = nil
	atValue := *p
	p.constant()
	if !p.keyword(preposition) {
		p.expected(`"` + preposition + `"`)
	}
	a := action{verb: v, path: p.path()}
	atValue.field = a.path.steps // parse the value again, as its conversion may depend on the path
	a.operand = atValue.document()
	p.err = cmp.Or(atValue.err, p.err)
	if p.err != nil {
		p.pos = len(p.text)
	}
	return a
}

// change parses one action of a "set" clause.
func (p *parser) change() action {
	t := termParser{parser: p, target: new(p.path())}
	return t.action(t.assignment())
}

// document parses a value, and returns it as JSON.
func (p *parser) document() []byte {
	start := p.pos
	c := p.constant()
	if !utf8.Valid(c.source) {
		p.failAt(start, "a JSON string must be valid UTF-8")
	}
	return c.appendText(make([]byte, 0, len(c.source)+2))
}
