package typed

import (
	"errors"
	"slices"
)

// An update's function may change, move, add and remove the elements of an array, and only its result is visible. What
// the type does not know about an element must stay with that element, so each element of the result is traced back to
// a stored one. If that is ambiguous and data depends on it, the update is refused.

const noOrigin = -1

var errAmbiguous = errors.New("the elements of an array hold data that the type does not keep, and it is not clear " +
	"which of them were changed, moved or removed")

// A trace pairs the elements of an array before and after an update. stored and before have the same length.
type trace struct {
	stored, before, after []*node

	origins []int  // for each element of after, its index in before, or noOrigin
	taken   []bool // for each element of before
	moved   bool   // a pair has different indexes
	// owners has the indexes of the elements of before that have a member with a given name and value.
	owners map[[2]string][]int
}

// traceElements returns for each element of after its index in before, or noOrigin if it is new.
func traceElements(stored, before, after []*node) ([]int, error) {
	t := &trace{
		stored: stored, before: before, after: after,
		origins: slices.Repeat([]int{noOrigin}, len(after)), taken: make([]bool, len(before)),
	}
	ambiguous := t.pairEqual()
	t.pairByStrings()
	inPlace := !t.moved && len(after) >= len(before)
	for i := 0; inPlace && i < len(before); i++ {
		if !t.taken[i] && resembles(before[i], after[i]) {
			t.pair(i, i)
		}
	}
	if ambiguous || t.hasRival() || t.mayHaveChangedALostElement(inPlace) {
		return nil, errAmbiguous
	}
	return t.origins, nil
}

func (t *trace) pair(from, to int) {
	t.origins[to], t.taken[from] = from, true
	t.moved = t.moved || from != to
}

// pairEqual pairs the unchanged elements. It reports whether the function has removed one of several elements that look
// alike to the type, but differ in the stored document.
func (t *trace) pairEqual() (ambiguous bool) {
	free := map[string][]int{}
	for i, element := range t.before {
		if len(t.after) >= len(t.before) && element.equals(t.after[i]) {
			t.pair(i, i)
		} else {
			free[string(element.text)] = append(free[string(element.text)], i)
		}
	}
	used := map[string]int{}
	for i, element := range t.after {
		text := string(element.text)
		if t.origins[i] == noOrigin && used[text] < len(free[text]) {
			t.pair(free[text][used[text]], i)
			used[text]++
		}
	}
	for text, count := range used {
		alike := free[text]
		differs := func(i int) bool { return !t.stored[i].equals(t.stored[alike[0]]) }
		if count < len(alike) && slices.ContainsFunc(alike, differs) && slices.ContainsFunc(alike, t.hidesData) {
			return true
		}
	}
	return false
}

// pairByStrings pairs objects that share a distinctive member and agree in all their strings, such as ids and names.
func (t *trace) pairByStrings() {
	t.owners = map[[2]string][]int{}
	for i, element := range t.before {
		for _, m := range element.members {
			key := [2]string{m.name, string(m.value.text)}
			t.owners[key] = append(t.owners[key], i)
		}
	}
	for i, element := range t.after {
		if t.origins[i] != noOrigin {
			continue
		}
		for _, from := range t.relatives(element) {
			if sameStrings(t.before[from], element) {
				t.pair(from, i)
				break
			}
		}
	}
}

// relatives returns the unpaired elements of before that share a member with element which no other element had.
func (t *trace) relatives(element *node) (indexes []int) {
	for _, m := range element.members {
		owners := t.owners[[2]string{m.name, string(m.value.text)}]
		if len(owners) == 1 && !t.taken[owners[0]] {
			indexes = append(indexes, owners[0])
		}
	}
	return indexes
}

// hasRival reports whether an element that seems new could as well be the changed form of an element with hidden data,
// which has been paired with another. That happens if a function closes an item and appends an open one.
func (t *trace) hasRival() bool {
	partners := make(map[int]int, len(t.before))
	for to, from := range t.origins {
		partners[from] = to
	}
	for i, element := range t.after {
		if t.origins[i] != noOrigin {
			continue
		}
		for _, m := range element.members {
			owners := t.owners[[2]string{m.name, string(m.value.text)}]
			if len(owners) != 1 || !t.taken[owners[0]] {
				continue
			}
			from, to := owners[0], partners[owners[0]]
			if m.value.equals(t.after[to].byName[m.name]) || !t.hidesData(from) {
				continue
			}
			if from == i || sharedMembers(t.before[from], element) >= sharedMembers(t.before[from], t.after[to]) {
				return true
			}
		}
	}
	return false
}

// mayHaveChangedALostElement reports whether an element that seems new may instead be a changed form of an element that
// seems removed, and whose hidden data would be lost.
func (t *trace) mayHaveChangedALostElement(inPlace bool) bool {
	lost := make([]bool, len(t.before))
	for i := range lost {
		lost[i] = !t.taken[i] && t.hidesData(i)
	}
	if !slices.Contains(lost, true) {
		return false
	}
	// Without a pair, nothing shows where the elements went.
	unplaced := inPlace || !slices.Contains(t.taken, true) || t.eachDiffersInOneMember()
	for i, element := range t.after {
		if t.origins[i] != noOrigin || (!element.isObject() && !element.isArray()) {
			continue
		}
		if unplaced || slices.ContainsFunc(t.relatives(element), func(from int) bool { return lost[from] }) {
			return true
		}
	}
	return false
}

// eachDiffersInOneMember reports whether the function may simply have changed one member of every element. The values
// 1, 2 and 3, each incremented, look like a queue that has advanced.
func (t *trace) eachDiffersInOneMember() bool {
	return slices.EqualFunc(t.before, t.after, func(x, y *node) bool { return sharedMembers(x, y) >= len(x.members)-1 })
}

func (t *trace) hidesData(i int) bool { return hidesData(t.stored[i], t.before[i]) }

// exactDigits is the number of decimal digits that a float64 always preserves.
const exactDigits = 15

// hidesData reports whether a stored value has members or digits that its encoding by the type lacks.
func hidesData(stored, encoded *node) bool {
	if stored.isNumber() {
		return len(stored.text) > exactDigits && !stored.equals(encoded)
	}
	for i, name := range fieldsOf(stored, encoded, encoded) {
		value, known := stored.members[i].value, encoded.byName[name]
		if (known == nil && !isEmpty(value)) || (known != nil && hidesData(value, known)) {
			return true
		}
	}
	for i, element := range stored.elements {
		if i >= len(encoded.elements) || hidesData(element, encoded.elements[i]) {
			return true
		}
	}
	return false
}

// isEmpty reports whether a value holds no data. A type omits such values with omitempty, although it knows the member.
func isEmpty(value *node) bool {
	return slices.Contains([]string{`null`, `""`, `[]`, `{}`}, string(value.text))
}

// resembles reports whether after may be a changed form of before, rather than a replacement.
func resembles(before, after *node) bool {
	return len(before.members) <= 1 || sharedMembers(before, after) > 0
}

func sharedMembers(x, y *node) (count int) {
	for _, m := range x.members {
		if m.value.equals(y.byName[m.name]) {
			count++
		}
	}
	return count
}

// sameStrings reports whether the object x has strings, and y has all of them too.
func sameStrings(x, y *node) (some bool) {
	for _, m := range x.members {
		if !m.value.isString() {
			continue
		}
		if !m.value.equals(y.byName[m.name]) {
			return false
		}
		some = true
	}
	return some
}
