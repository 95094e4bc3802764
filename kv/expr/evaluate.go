package expr

import (
	"slices"
	"unicode/utf8"
)

// A result is the value of a term. It may share memory with the record and with the evaluator.
type result struct {
	value
	// json begins with the text from which the value was read, and is nil for a computed value. An update stores that
	// text unchanged.
	json []byte
	// field is the path that has the value, or whose absence has made the result missing.
	field *path
	// mistyped marks a result that is missing because a function does not take the type of its field.
	mistyped bool
	// never marks the $expires of a permanent record in an update. It counts as missing, except that it is later than
	// every time. Otherwise max($expires, t), which is meant to extend a lifetime, would make the record expire.
	never bool
}

func (r *result) isNull() bool { return r.kind <= kindNull }

func (r *result) isTime() bool {
	_, ok := parseTime(r.data)
	return ok && r.kind == kindText
}

// appendJSON appends a result that is not missing.
func (r *result) appendJSON(dst []byte) []byte {
	switch {
	case r.json != nil:
		return append(dst, r.json[:skipValue(r.json, 0)]...)
	case r.kind == kindText:
		return appendQuoted(dst, string(r.data))
	case r.kind == kindNumber:
		return r.appendDecimal(dst)
	}
	return append(dst, Value{r.value}.JSON()...)
}

// An evaluator computes terms for one record at a time. A term that cannot be computed is missing, and sets fault.
type evaluator struct {
	row     Row
	doc     []byte // the row's value if that is JSON, and otherwise nil
	columns []Value

	// These fields are set only for an update, which stops at its first fault.
	writes    bool
	permanent bool // the record existed without an expiry before the update
	now       instant

	fault   Fault
	culprit *path // the field that has caused the fault, if there is one
	work    int   // the bytes of the operands so far

	// frames holds the document, and then the elements that are being visited, from the outermost to the innermost.
	frames []frame
	stamps uint64
	// slots has one element for each node of the terms, in prefix order.
	slots []slot
}

// A frame is the document or an element of an array. Its stamp is different for each visit.
type frame struct {
	element
	stamp uint64
}

// A slot holds the latest result of a node.
type slot struct {
	result
	stamp uint64 // of the frame for which the result was computed
	// start is the offset of the node's field, if a locator has found it in the document with the stamp located.
	start   int
	located uint64
	buf     []byte
	// holds is the result of the test of a case term whose subject the node is, in the frame with the stamp tested.
	holds  bool
	tested uint64
}

// reset moves e to another record. See path.read for the meaning of doc.
func (e *evaluator) reset(r Row, doc []byte) {
	e.row, e.doc = r, doc
	if r.Absent {
		e.doc = nil
	}
	e.fault, e.culprit = NoFault, nil
	e.stamps++
	e.frames = append(e.frames[:0], frame{element{start: skipSpace(e.doc, 0), limit: len(e.doc)}, e.stamps})
}

func (e *evaluator) reserve(slots int32) {
	if missing := int(slots) - len(e.slots); missing > 0 {
		e.slots = append(e.slots, make([]slot, missing)...)
	}
}

// each visits the elements of an array, within the innermost element that is already being visited. It calls visit for
// each, or once if there is no further [*]. Where the array is missing or empty, or another value takes its place, it
// calls gap, unless that is nil, with the offset of what it has found. It returns false as soon as a callback does.
func (e *evaluator) each(array []step, visit func() bool, gap func(start int) bool) bool {
	outer := e.frames[len(e.frames)-1]
	if outer.depth == len(array) {
		return visit()
	}
	doc, i, n := e.doc[:outer.limit], outer.start, outer.depth
	for ; array[n].index != anyIndex; n++ {
		_, i = array[n].find(doc, i)
		if e.writes && i >= 0 && array[n].repeats(doc, i) {
			e.fail(Ambiguous, nil)
			return false
		}
	}
	start, more := firstElement(doc, i)
	if !more {
		return gap == nil || gap(i)
	}
	proceeds := true
	for more && proceeds {
		end := skipValue(doc, start)
		e.stamps++
		e.frames = append(e.frames, frame{element{n + 1, start, end}, e.stamps})
		proceeds = e.each(array, visit, gap)
		e.frames = e.frames[:len(e.frames)-1]
		start, more = entryAfter(doc, end)
	}
	return proceeds
}

// value returns the value of t, whose slots begin at the given one. The elements of its array must be being visited. The
// result is valid until t is evaluated again.
func (e *evaluator) value(t *term, at int32) *result {
	if t.tag == tagConstant {
		return t.literal
	}
	s, stamp := &e.slots[at], e.frames[t.depth].stamp
	if s.stamp != stamp { // a term outside the innermost array is computed once for all its elements
		s.stamp, s.result = stamp, result{}
		e.compute(t, at, s)
	}
	return &s.result
}

func (e *evaluator) fail(f Fault, field *path) {
	if e.fault == NoFault {
		e.fault, e.culprit = f, field
	}
}

func (e *evaluator) stopped() bool { return e.writes && e.fault != NoFault }

func (e *evaluator) compute(t *term, at int32, s *slot) {
	if s.buf == nil {
		s.buf = make([]byte, 0, 64)
	}
	switch t.tag {
	case tagPath, tagRequired:
		e.read(t, s)
		return
	case tagNow:
		s.value = textOf(e.now.appendText(s.buf))
		return
	case tagColumn:
		s.value = e.columns[t.column.index].v
		return
	case tagIf:
		s.result = *e.branch(t, at)
		return
	}
	var results [maxOperands]*result
	operands := results[:0]
	for i := 0; i < len(t.operands) && !e.stopped(); i++ {
		o := e.value(&t.operands[i], at+1)
		operands, at = append(operands, o), at+t.operands[i].size
		if o.kind < kindArray {
			e.work += len(o.data)
		}
		if t.tag == tagDefault && !o.isNull() {
			break
		}
	}
	switch null := slices.IndexFunc(operands, (*result).isNull); {
	case e.stopped():
	case t.tag == tagDefault:
		s.result = *operands[len(operands)-1]
	case t.tag.chooses():
		s.result = e.extreme(t.tag, operands[0], operands[1])
	case null >= 0:
		s.field, s.mistyped = operands[null].field, operands[null].mistyped
		s.never = operands[0].never && (t.tag == tagLater || t.tag == tagMonthsLater)
	case t.tag == tagApply:
		e.apply(t.function, operands[0], s)
	default:
		e.operate(t, operands, s)
	}
}

// read evaluates a path.
func (e *evaluator) read(t *term, s *slot) {
	p := &t.path
	s.field = p
	switch {
	case p.isExpiry() && e.permanent:
		s.never = true
		return
	case len(p.steps) == 0:
		s.value = (&path{root: p.root}).read(&e.row, nil, s.buf)
	default:
		in := e.frames[t.depth]
		doc, start := e.doc[:in.limit], s.start
		if s.located != in.stamp {
			start = in.start
			for _, step := range p.steps[in.depth:] {
				_, start = step.find(doc, start)
			}
		}
		buf := s.buf
		if p.function != noFunction { // the function needs the buffer
			buf = nil
		}
		if s.value = valueAt(doc, start, buf); s.kind != kindMissing {
			s.json = doc[start:]
		}
	}
	if p.function != noFunction {
		e.apply(p.function, new(s.result), s)
	}
	if e.writes && s.json == nil && s.kind == kindText && !utf8.Valid(s.data) {
		e.fail(NotText, nil)
	}
}

// apply evaluates size, nocase or time.
func (e *evaluator) apply(f function, operand *result, s *slot) {
	source := operand.value
	if f == functionNoCase && source.kind != kindText && source.kind != kindWhole {
		s.result = *operand
		return
	}
	s.result = result{value: f.applyBy(e.row.Former, source, s.buf), field: operand.field}
	s.mistyped = s.kind == kindMissing && source.kind > kindNull
	if s.mistyped && f.isTime() {
		e.fail(NotTime, s.field)
	}
}

// extreme returns the smaller or the larger operand, and the left one on a tie. It ignores a missing or null operand.
func (e *evaluator) extreme(g tag, left, right *result) result {
	switch {
	case (left.never || right.never) && (g == tagMax || (left.isNull() && right.isNull())):
		return result{never: true}
	case left.isNull() && right.isNull():
		return result{field: left.field}
	case left.isNull():
		left = right
	case right.isNull():
		right = left
	}
	a, b := left.as(kindNumber), right.as(kindNumber)
	if a.kind != b.kind || !a.kind.ordered() {
		if a.kind.ordered() && right.field != nil {
			left = right
		}
		e.fail(NotComparable, left.field)
		return result{}
	}
	order := compareInOrder(a, b)
	if e.row.Former && (!isFormerTimestamp(a.data) || !isFormerTimestamp(b.data)) {
		order = compare(a, b)
	}
	if (g == tagMin && order > 0) || (g == tagMax && order < 0) {
		return *right
	}
	return *left
}
