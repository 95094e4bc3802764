package lineedit

import (
	"slices"
	"unicode"
)

// buffer holds the text being edited. For editing, a rune and the combining marks that follow it count as one
// character.
type buffer struct {
	text    []rune
	cursor  int
	killed  []rune // the text that Ctrl-Y inserts; kept across lines
	killing bool   // the previous key was a kill, so the next kill adds to killed
}

// set replaces the text, and puts the cursor at its end.
func (b *buffer) set(text string) {
	b.text = []rune(text)
	b.cursor = len(b.text)
}

// apply handles a key that moves the cursor or changes the text. Consecutive kill (cut) keys add to the same
// saved text. Every other key ends that sequence, even a key that apply otherwise ignores.
func (b *buffer) apply(k key) {
	extend := b.killing
	b.killing = false
	switch k.action {
	case insert:
		b.insert([]rune(k.text))
	case yank:
		b.insert(b.killed)
	case transpose:
		b.transpose()
	case toStart, toEnd, charLeft, charRight, wordLeft, wordRight:
		b.cursor = b.reach(k.action)
	case deleteLeft, deleteRight, deleteOrEnd:
		b.cut(b.reach(k.action))
	case killToStart, killToEnd, killToBlank, killWordLeft, killWordRight:
		b.kill(b.reach(k.action), extend)
	}
}

// reach returns the target position of a cursor movement, or the far end of the text that a deletion removes.
func (b *buffer) reach(a action) int {
	switch a {
	case toStart, killToStart:
		return 0
	case charLeft, deleteLeft:
		return b.previous(b.cursor)
	case charRight, deleteRight, deleteOrEnd:
		return b.next(b.cursor)
	case wordLeft, killWordLeft:
		return b.skipLeft(b.skipLeft(b.cursor, not(inWord)), inWord)
	case wordRight, killWordRight:
		return b.skipRight(b.skipRight(b.cursor, not(inWord)), inWord)
	case killToBlank:
		return b.skipLeft(b.skipLeft(b.cursor, unicode.IsSpace), not(unicode.IsSpace))
	}
	return len(b.text)
}

func inWord(r rune) bool { return unicode.In(r, unicode.Letter, unicode.Digit, unicode.Mark) }

func not(test func(rune) bool) func(rune) bool { return func(r rune) bool { return !test(r) } }

func (b *buffer) previous(at int) int {
	at = max(at-1, 0)
	for at > 0 && combines(b.text[at]) {
		at--
	}
	return at
}

func (b *buffer) next(at int) int {
	at = min(at+1, len(b.text))
	for at < len(b.text) && combines(b.text[at]) {
		at++
	}
	return at
}

func (b *buffer) skipLeft(at int, skips func(rune) bool) int {
	for at > 0 && skips(b.text[b.previous(at)]) {
		at = b.previous(at)
	}
	return at
}

func (b *buffer) skipRight(at int, skips func(rune) bool) int {
	for at < len(b.text) && skips(b.text[at]) {
		at = b.next(at)
	}
	return at
}

func (b *buffer) insert(text []rune) {
	b.text = slices.Insert(b.text, b.cursor, text...)
	b.cursor += len(text)
}

// cut removes and returns the text between the cursor and a position on either side of it.
func (b *buffer) cut(to int) []rune {
	start, end := min(b.cursor, to), max(b.cursor, to)
	removed := slices.Clone(b.text[start:end])
	b.text, b.cursor = slices.Delete(b.text, start, end), start
	return removed
}

func (b *buffer) kill(to int, extend bool) {
	switch {
	case to == b.cursor:
		return
	case !extend:
		b.killed = b.cut(to)
	case to < b.cursor:
		b.killed = append(b.cut(to), b.killed...)
	default:
		b.killed = append(b.killed, b.cut(to)...)
	}
	b.killing = true
}

// transpose swaps the characters before and after the cursor, and moves the cursor past both. At the end of
// the line, it swaps the last two characters.
func (b *buffer) transpose() {
	between := min(b.cursor, b.previous(len(b.text)))
	if between == 0 {
		return
	}
	b.cursor = between
	dragged := b.cut(b.previous(between))
	b.cursor = b.next(b.cursor)
	b.insert(dragged)
}
