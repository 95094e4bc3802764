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
			p.checkAt(start, cmp.Or(a.orderReads(actions), a.check(), p.tally.nodes.admitStored(a.term)))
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
	return &Update{actions: actions, encoded: slices.Clip(encoded), quotes: p.quotes}, nil
}

// encodeNormalised encodes a list of validated actions, after normalising the amount of each increment (for
// example, 19.90 becomes 19.9). An increment of a missing field stores the amount verbatim, so the amount must
// have the same format as a computed sum.
func encodeNormalised(actions []action) []byte {
	for i, a := range actions {
		switch a.verb {
		case verbAdd:
			actions[i].operand = numberOf(a.operand).appendDecimal(nil)
		case verbCompute, verbExchange:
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
	return isDigit(c) || strings.IndexByte(`"'?{`, c) >= 0 || isLiteralWord(p.word())
}

// actions parses one item of a clause. A rename consists of two actions.
func (p *parser) actions(clause verb) []action {
	if clause != verbCompute {
		return []action{p.action(clause)}
	}
	start := p.pos
	from := p.path()
	p.needKeyword("to")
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
	p.needKeyword(preposition)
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
	start := p.pos
	target := p.path()
	t := termParser{parser: p, side: updateSide, subject: target.steps}
	w := t.assignment(&target)
	p.noteQuoted(target, start, w, true, true)
	return t.action(&target, w)
}

// assignment parses what follows the target of a change.
func (p *termParser) assignment(target *path) written {
	start := p.pos
	for _, g := range arithmeticTags {
		if p.symbol(tags[g].name + "=") {
			return p.combine(g, written{term: pathTerm(*target), start: start}, p.sum)
		}
	}
	if !p.symbol("=") {
		p.expected("=, +=, -=, *= or /=")
	}
	w := p.term()
	first := &w.term
	for first.operands != nil {
		first = &first.operands[0]
	}
	switch {
	case w.bare && target.isExpiry():
		p.failAt(w.start, "expected a time, such as now() + 30d or time(at); to keep the record, write remove $expires")
	case w.bare:
		w.tag = tagRequired
	case !first.isPath(target):
		p.checkQuotes(w)
	}
	return w
}

// action returns the action that stores w in the target. It avoids verbCompute where an older verb has the same effect.
func (p *termParser) action(target *path, w written) action {
	a := action{verb: verbCompute, path: *target}
	withConstant := len(w.operands) == 2 && w.operands[0].isPath(target) && w.operands[1].tag == tagConstant
	switch {
	case target.isExpiry():
		w.term = p.asTime(w.start, w.term)
	case w.duration && !w.difference:
		p.failAt(w.start, strayDuration)
	case w.tag == tagConstant && !w.literal.isJSON():
		p.checkAt(w.start, errNotUTF8)
	}
	switch {
	case p.err != nil || target.isExpiry():
		a.term = &w.term
	case w.tag == tagConstant:
		a.verb, a.operand = verbSet, w.literal.appendJSON(nil)
	case withConstant && w.tag == tagAdd:
		a.verb, a.operand = verbAdd, w.operands[1].literal.appendJSON(nil)
	case withConstant && w.tag == tagSubtract:
		a.verb, a.operand = verbAdd, w.operands[1].negated().literal.appendJSON(nil)
	case withConstant && w.tag == tagDefault:
		a.verb, a.operand = verbDefault, w.operands[1].literal.appendJSON(nil)
	default:
		a.term = new(w.startingFromZero(target))
	}
	return a
}

// startingFromZero makes a missing target count as 0 in a sum or difference, as it does in "n += 1".
func (t *term) startingFromZero(target *path) term {
	if !t.tag.sums() {
		return *t
	}
	operands := slices.Clone(t.operands)
	for i := range operands {
		if operands[i].isPath(target) {
			operands[i] = operation(tagDefault, operands[i], jsonTerm([]byte("0")))
		} else {
			operands[i] = operands[i].startingFromZero(target)
		}
	}
	return t.with(operands)
}

// document parses a value, and returns it as JSON.
func (p *parser) document() []byte {
	start := p.pos
	c := p.constant()
	if !utf8.Valid(c.source) {
		p.checkAt(start, errNotUTF8)
	}
	return c.appendText(make([]byte, 0, len(c.source)+2))
}
