package expr

// compiledPaths is what a Document needs to find all paths of a query in one pass.
type compiledPaths struct {
	locator
	lists []compiledList
}

// compiledList has the results of fieldTree.add for each path of a list.
type compiledList struct {
	paths  *Paths
	fields []int
	rests  [][]step
}

// CompilePaths makes a Document read some lists of paths faster, from its next Reset on. Like CompileFilter, it changes
// no result and is only for reads. It reports whether any of the paths reads a key.
func CompilePaths(d *Document, lists ...*Paths) (needsKeys bool) {
	c := &compiledPaths{locator: locator{tree: newFieldTree()}}
	for _, p := range lists {
		list := compiledList{paths: p, fields: make([]int, p.Len()), rests: make([][]step, p.Len())}
		for i := range p.Len() {
			list.fields[i], list.rests[i] = c.tree.add(p.list[i].steps)
			needsKeys = needsKeys || p.list[i].root != rootValue
		}
		c.lists = append(c.lists, list)
	}
	d.compiled = c
	return needsKeys
}

// compiledValue is Value for a path with steps.
func (d *Document) compiledValue(p *Paths, i int) Value {
	doc := d.json()
	if doc == nil {
		return Value{}
	}
	one := &p.list[i]
	field, rest := 0, one.steps
	for n := range d.compiled.lists {
		if list := &d.compiled.lists[n]; list.paths == p {
			field, rest = list.fields[i], list.rests[i]
		}
	}
	start := d.compiled.start(field)
	for _, s := range rest {
		_, start = s.find(doc, start)
	}
	var v value
	if start >= 0 && one.function == noFunction && v.readScalar(doc[start:]) {
		return Value{v}
	}
	return Value{one.function.applyAt(doc, start, d.buf[:0])}
}

// readScalar sets a zero value to the scalar that text begins with, and reports whether it has. Unlike valueAt, it
// assumes valid JSON, and declines escapes and exponents.
func (v *value) readScalar(text []byte) bool {
	switch at(text, 0) {
	case '"':
		end := skipPlain(text, 1)
		v.kind, v.data = kindText, text[1:end]
		return at(text, end) == '"'
	case 'n':
		v.kind = kindNull
	case 'f':
		v.kind = kindFalse
	case 't':
		v.kind = kindTrue
	case '-':
		return v.readDecimal(text[1:], -1)
	default:
		return v.readDecimal(text, 1)
	}
	return true
}

func (v *value) readDecimal(text []byte, sign int8) bool {
	point := skipDigits(text, 0)
	end := point
	if at(text, point) == '.' {
		end = skipDigits(text, point+1)
	}
	if next := at(text, end); point == 0 || next == 'e' || next == 'E' {
		return false
	}
	v.kind = kindNumber
	for end > 0 && text[end-1] <= '0' { // a zero or the point
		end--
	}
	if end == 0 {
		return true
	}
	first := 0
	for text[first] <= '0' {
		first++
	}
	v.data, v.sign = text[first:end], sign
	v.exponent = int32(point - max(first, 1)) // only a number below 1 has leading zeros
	return true
}

func skipDigits(text []byte, i int) int {
	for i < len(text) && isDigit(text[i]) {
		i++
	}
	return i
}
