package icu

import (
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/unicode15"
)

// Match reports whether the pattern matches anywhere in text, and returns the steps that the search took. A step is
// about the work of running one instruction at one position. If the steps exceed limit, the search was abandoned.
func (p *Pattern) Match(text string, limit int) (found bool, steps int) {
	s := p.newSearch(text, 0, limit)
	defer s.release()
	return s.from(0), s.steps
}

// A search follows all paths through a program simultaneously, so its time is linear in the length of the text.
type search struct {
	*Pattern
	text         string
	steps, limit int

	// slots holds the positions that the current path has recorded, and best those of the match. A search without
	// slots only finds out whether there is a match.
	slots, best []int
	round       uint64   // incremented for each position
	visited     []uint64 // for each instruction, the last round that reached it
	now, next   threads
}

// threads lists the paths that wait for the next code point, in order of preference.
type threads struct {
	at    []int32 // the instruction of each path
	slots []int   // the slots of all paths, one after another
}

func (t *threads) reset() { t.at, t.slots = t.at[:0], t.slots[:0] }

var searches = sync.Pool{New: func() any { return new(search) }}

func (p *Pattern) newSearch(text string, slots, limit int) *search {
	s := searches.Get().(*search)
	s.Pattern, s.text = p, text
	s.steps, s.limit = 0, limit
	s.slots = slices.Grow(s.slots[:0], slots)[:slots]
	if len(s.visited) < len(p.program) {
		s.visited = make([]uint64, len(p.program))
	}
	return s
}

func (s *search) release() {
	s.Pattern, s.text = nil, ""
	searches.Put(s)
}

// The from method looks for the first match that begins at or after a position, and leaves it in s.best.
func (s *search) from(at int) (found bool) {
	now, next := &s.now, &s.next
	now.reset()
	for s.steps <= s.limit {
		mayBegin := !found && (at == 0 || !s.anchored)
		if len(now.at) == 0 {
			if !mayBegin {
				return found
			}
			skipped := strings.Index(s.text[at:], s.prefix)
			if skipped < 0 {
				return false
			}
			at += skipped
			s.round++
		}
		if mayBegin {
			for i := range s.slots {
				s.slots[i] = -1
			}
			s.follow(now, 0, at)
		}
		r, width := utf8.DecodeRuneInString(s.text[at:])
		found = s.advance(now, next, r, at+width, width) || found
		if width == 0 || (found && len(s.slots) == 0) {
			return found
		}
		now, next = next, now
		at += width
	}
	return false
}

// advance moves the paths that accept the code point r from now to next, and reports whether a path has matched.
// The code point ends at the position end. Its width is 0 at the end of the text.
func (s *search) advance(now, next *threads, r rune, end, width int) (matched bool) {
	const stepsPerLookup = 3 // outside ASCII
	s.round++
	next.reset()
	if width > 1 {
		s.steps += stepsPerLookup * len(now.at)
	}
	n := len(s.slots)
	for i, pc := range now.at {
		in := &s.program[pc]
		if in.op == opMatch {
			s.best = append(s.best[:0], now.slots[i*n:][:n]...)
			return true // the remaining paths are less preferred
		}
		if width == 0 || !in.class.has(r) {
			continue
		}
		if n > 0 {
			copy(s.slots, now.slots[i*n:])
		}
		s.follow(next, pc+1, end)
	}
	return false
}

// follow adds to t all paths that lead from an instruction to one that consumes a code point or ends the match.
func (s *search) follow(t *threads, pc int32, at int) {
	const slotsPerStep = 4
	for s.visited[pc] != s.round {
		s.visited[pc] = s.round
		s.steps++
		switch in := &s.program[pc]; in.op {
		case opJump:
			pc += in.arg
		case opSplit:
			s.follow(t, pc+1, at)
			pc += in.arg
		case opSplitJump:
			s.follow(t, pc+in.arg, at)
			pc++
		case opAssert:
			if !s.holds(assertion(in.arg), at) {
				return
			}
			pc++
		case opSave:
			pc++
			if int(in.arg) < len(s.slots) {
				before := s.slots[in.arg]
				s.slots[in.arg] = at
				s.follow(t, pc, at)
				s.slots[in.arg] = before
				return
			}
		default:
			t.at = append(t.at, pc)
			if len(s.slots) > 0 {
				t.slots = append(t.slots, s.slots...)
				s.steps += 1 + len(s.slots)/slotsPerStep
			}
			return
		}
	}
}

// An assertion is a condition on a position in the text. It consumes nothing.
type assertion int32

const (
	atStart assertion = iota
	atEnd
	atLineStart
	atLineEnd
	atLastLineEnd // at the end, or before a final line terminator
	atUnixLineStart
	atUnixLineEnd
	atLastUnixLineEnd
	atWordBoundary
	notAtWordBoundary
	outsideLineBreak // not between \r and \n
)

func (s *search) holds(a assertion, at int) bool {
	before, after := s.text[:at], s.text[at:]
	inLineBreak := strings.HasPrefix(after, "\n") && strings.HasSuffix(before, "\r")
	switch a {
	case atStart:
		return before == ""
	case atEnd:
		return after == ""
	case atLineStart:
		r, _ := utf8.DecodeLastRuneInString(before)
		return before == "" || (after != "" && !inLineBreak && lineTerminators.Has(r))
	case atLineEnd, atLastLineEnd:
		r, width := utf8.DecodeRuneInString(after)
		eligible := a == atLineEnd || width == len(after) || after == "\r\n"
		return after == "" || (eligible && !inLineBreak && lineTerminators.Has(r))
	case atUnixLineStart:
		return before == "" || strings.HasSuffix(before, "\n")
	case atUnixLineEnd:
		return after == "" || after[0] == '\n'
	case atLastUnixLineEnd:
		return after == "" || after == "\n"
	case atWordBoundary, notAtWordBoundary:
		return s.isWordBoundary(before, after) == (a == atWordBoundary)
	}
	return !inLineBreak
}

// wordClasses returns the word characters, and the marks and format characters that belong to the preceding
// character.
var wordClasses = sync.OnceValues(func() (word, attached *class) {
	return newClass(properties()["word"]), newClass(unicode15.GraphemeExtend().Union(categories("Cf")))
})

func (s *search) isWordBoundary(before, after string) bool {
	const stepsPerCharacter = 4
	word, attached := wordClasses()
	r, _ := utf8.DecodeRuneInString(after) // at the end, this is neither attached nor a word character
	s.steps += stepsPerCharacter
	if attached.has(r) {
		return false
	}
	for s.steps <= s.limit {
		previous, width := utf8.DecodeLastRuneInString(before)
		if !attached.has(previous) {
			return word.has(previous) != word.has(r)
		}
		before = before[:len(before)-width]
		s.steps += stepsPerCharacter
	}
	return false
}
