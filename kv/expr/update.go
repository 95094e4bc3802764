package expr

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"
)

// Update is a list of actions that change fields of a JSON value.
type Update struct {
	actions []action
	encoded []byte
	quotes  []QuotedName
}

// verb is the type of an action. The values are stored on disk and must not change.
type verb uint8

const (
	verbSet verb = iota + 1
	verbRemove
	verbAdd
	verbAppend
	verbInclude // appends an element unless the array already contains it
	verbExclude // removes all elements equal to a value
	verbDefault // sets a field only if it is missing
	verbCompute // sets a field to the result of a term
	// verbExchange is like verbCompute, but its term reads the record as it was before the update.
	verbExchange
	endOfVerbs
)

// verbFormats holds the format string for each verb. The arguments are the path and the operand.
var verbFormats = [endOfVerbs]string{
	verbSet:     "set %s = %s",
	verbRemove:  "remove %s%s",
	verbAdd:     "set %s += %s",
	verbAppend:  "append %[2]s to %[1]s",
	verbInclude: "add %[2]s to %[1]s",
	verbExclude: "remove %[2]s from %[1]s",
	verbDefault: "set %[1]s = if_not_exists(%[1]s, %[2]s)",
	verbCompute: "set %s = %s",

	verbExchange: "set %s = %s",
}

// searches reports whether the verb compares its operand with the elements of an array.
func (v verb) searches() bool { return v == verbInclude || v == verbExclude }

func (v verb) computes() bool { return v >= verbCompute }

type action struct {
	verb    verb
	path    path
	operand []byte // JSON; empty for verbRemove, and the encoded term if the verb computes
	term    *term  // only if the verb computes
}

// check validates an action. Both the parser and the decoder use it. A valid action always turns valid JSON
// into valid JSON.
func (a *action) check() error {
	levels := MaxNesting - len(a.path.steps)
	if a.verb == verbAppend {
		levels--
	}
	switch {
	case a.path.isExpiry() && !a.verb.computes() && a.verb != verbRemove:
		return errors.New("$expires can only be set or removed")
	case len(a.path.steps) == 0 && !a.path.isExpiry():
		return errors.New("an update can only change members and elements, not keys or the whole value")
	case a.path.function != noFunction, a.verb == verbExchange && a.path.wildcards() > 0:
		return errMalformed
	case a.verb == verbRemove && a.path.wildcards() > 0 && len(a.path.array()) == len(a.path.steps):
		return errors.New(`an update cannot remove [*]; set the array to [], or write remove "text" from tags`)
	case a.verb.searches() && !valueAt(a.operand, 0, nil).kind.scalar():
		return errors.New("arrays and objects cannot be compared; append them, or remove them by their index")
	case a.verb.searches() && !numberOf(a.operand).inRange():
		return errNumberRange
	case a.verb == verbRemove:
		if len(a.operand) > 0 {
			return errMalformed
		}
	case a.verb.computes():
		return a.checkTerm()
	case a.verb == verbAdd:
		if n := numberOf(a.operand); n.kind != kindNumber || !n.inRange() {
			return errMalformed
		}
	case checkValue(a.operand, 0, levels) != len(a.operand) || !utf8.Valid(a.operand):
		return fmt.Errorf("the result must be JSON that is nested at most %d deep", MaxNesting)
	}
	return nil
}

func (a *action) checkTerm() error {
	switch {
	case !isOuter(a.term.array, a.path.array()):
		return errors.New("an update can read a path with [*] only to change the same elements")
	case a.term.has(func(t *term) bool { return t.path.whole() }):
		return errors.New("an update can read members and elements, but not the whole value")
	case a.term.tag == tagConstant && !a.term.literal.isJSON():
		return errNotUTF8
	}
	return nil
}

// Encoded returns the encoding that DecodeUpdate accepts. The caller must not modify it.
func (u *Update) Encoded() []byte { return u.encoded }

// Cost returns the maximum number of passes that Run makes over a value, apart from those that it reports to Env.Spend.
func (u *Update) Cost() int {
	passes := 1
	for i := 0; i < len(u.actions) && !u.computes(); i++ {
		passes += u.actions[i].passes()
	}
	return passes
}

func (a *action) passes() int {
	if a.verb.searches() || a.path.wildcards() > 0 {
		return len(a.path.steps) + decodingPasses
	}
	return len(a.path.steps)
}

// ShiftedRemoval reports whether an action uses an array index that an earlier removal has shifted, like the
// second action of "remove l[1], l[2]".
func (u *Update) ShiftedRemoval() bool {
	for i, earlier := range u.actions {
		if !earlier.removesElement() {
			continue
		}
		last := len(earlier.path.steps) - 1
		array, removed := earlier.path.steps[:last], earlier.path.steps[last].index
		for _, later := range u.actions[i+1:] {
			steps := later.path.steps
			if len(steps) > last && slices.Equal(steps[:last], array) && steps[last].index >= removed {
				return true
			}
		}
	}
	return false
}

// String returns source text that parses to an equivalent update, with the parameters substituted.
func (u *Update) String() string {
	texts := make([][]byte, len(u.actions))
	for i, a := range u.actions {
		if a.term != nil {
			a.operand = a.term.appendRightSide(nil, false)
		}
		texts[i] = fmt.Appendf(nil, verbFormats[a.verb], a.path.appendText(nil), a.operand)
	}
	return string(bytes.Join(texts, []byte(", ")))
}

// apply applies the action to doc in place. It treats null as a missing field, because programs often encode
// an empty map or list as null.
func (a *action) apply(doc []byte) ([]byte, Fault) {
	entry, start := 0, skipSpace(doc, 0)
	for n, s := range a.path.steps {
		parent := start
		switch entry, start = s.find(doc, parent); {
		case start >= 0:
			if s.repeats(doc, start) {
				return nil, Ambiguous
			}
		case a.verb == verbRemove || a.verb == verbExclude:
			return doc, NoFault
		case doc[parent] == 'n':
			fresh, fault := a.create(nil, a.path.steps[n:])
			return replaceValue(doc, parent, fresh), fault
		case entry < 0 || s.index != byName && n < len(a.path.steps)-1:
			return nil, NoParent
		default:
			fresh, fault := a.create(s.appendName(nil), a.path.steps[n+1:])
			return addEntry(doc, entry, fresh), fault
		}
	}
	if a.verb == verbRemove {
		return removeEntry(doc, entry, start), NoFault
	}
	return a.change(doc, start)
}

// repeats reports whether the object member that s selects is followed by another member with the same name. The
// start argument is the offset of the first member's value. Duplicates matter because most JSON parsers use the
// last occurrence of a name, and would ignore a change to the first.
func (s step) repeats(doc []byte, start int) bool {
	if s.index != byName {
		return false
	}
	next, _ := nextEntry(doc, start)
	_, again := findMember(doc, next, s.name)
	return again >= 0
}

// create appends to dst the JSON that the action stores when its target field is missing. The JSON is wrapped in
// one new object for each of the given path steps, so that missing parent objects are created too.
func (a *action) create(dst []byte, steps []step) ([]byte, Fault) {
	for _, s := range steps {
		if s.index != byName {
			return nil, NoParent
		}
		dst = s.appendName(append(dst, '{'))
	}
	if a.verb == verbAppend || a.verb == verbInclude {
		dst = append(append(append(dst, '['), a.operand...), ']')
	} else {
		dst = append(dst, a.operand...)
	}
	for range steps {
		dst = append(dst, '}')
	}
	return dst, NoFault
}

// change applies the action to the existing value at offset start.
func (a *action) change(doc []byte, start int) ([]byte, Fault) {
	var buf [64]byte
	switch {
	case a.verb == verbExclude && doc[start] == 'n', a.verb == verbDefault && doc[start] != 'n':
		return doc, NoFault
	case a.verb == verbSet || doc[start] == 'n':
		fresh, fault := a.create(buf[:0], nil)
		return replaceValue(doc, start, fresh), fault
	case a.verb == verbAppend && doc[start] == '[':
		return addEntry(doc, skipValue(doc, start)-1, a.operand), NoFault
	case a.verb == verbAppend:
		return nil, NotArray
	case a.verb.searches() && doc[start] != '[':
		return nil, NoElements
	case a.verb == verbInclude:
		return includeElement(doc, start, a.operand), NoFault
	case a.verb == verbExclude:
		return excludeElements(doc, start, a.operand), NoFault
	}
	old := numberOf(doc[start:skipValue(doc, start)])
	if old.kind != kindNumber {
		return nil, NotNumber
	}
	sum, ok := appendSum(buf[:0], old, numberOf(a.operand))
	if !ok {
		return nil, OutOfRange
	}
	return replaceValue(doc, start, sum), NoFault
}

// includeElement appends element to the array at offset start, unless the array already contains an equal
// element.
func includeElement(doc []byte, start int, element []byte) []byte {
	var m matcher
	if m.hasElement(doc[start:], noFunction, valueAt(element, 0, nil)) {
		return doc
	}
	return addEntry(doc, skipValue(doc, start)-1, element)
}

// excludeElements removes all elements equal to element from the array at offset start. It rebuilds the array
// in a single pass.
func excludeElements(doc []byte, start int, element []byte) []byte {
	var buf textBuffer
	unwanted := valueAt(element, 0, nil)
	kept, found := []byte{'['}, false
	for i, more := firstElement(doc, start); more; i, more = nextEntry(doc, i) {
		if equal(valueAt(doc, i, buf[:0]), unwanted) {
			found = true
		} else {
			kept = append(append(kept, doc[i:skipValue(doc, i)]...), ',')
		}
	}
	if !found {
		return doc
	}
	return replaceValue(doc, start, closeArray(kept))
}

func replaceValue(doc []byte, start int, fresh []byte) []byte {
	return slices.Replace(doc, start, skipValue(doc, start), fresh...)
}

// addEntry inserts a member or element at the end of an object or array. The closing argument is the offset of
// the closing bracket.
func addEntry(doc []byte, closing int, entry []byte) []byte {
	i := lastBefore(doc, closing)
	if doc[i] != '{' && doc[i] != '[' {
		i++
		doc = slices.Insert(doc, i, ',')
	}
	return slices.Insert(doc, i+1, entry...)
}

// removeEntry removes the member or element whose value is at offset start, together with one adjacent comma.
func removeEntry(doc []byte, entry, start int) []byte {
	if next, more := nextEntry(doc, start); more {
		return slices.Delete(doc, entry, next)
	}
	if i := lastBefore(doc, entry); doc[i] == ',' {
		entry = i
	}
	return slices.Delete(doc, entry, skipValue(doc, start))
}

// lastBefore returns the offset of the last non-whitespace byte before i.
func lastBefore(doc []byte, i int) int { return len(bytes.TrimRight(doc[:i], " \t\r\n")) - 1 }
