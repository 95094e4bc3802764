package regex

import (
	"bytes"
	"regexp/syntax"
	"unicode/utf8"
)

// A search may run each instruction at each position of its text, but most run very few. Package regexp can neither
// tell how many nor be stopped. So a search that might take long is made here, where its work is counted.

// MatchWithin reports whether the text has a match. If work exceeds the limit, it has given up.
func (p *Parsed) MatchWithin(text []byte, limit Work) (found bool, work Work) {
	s := p.newSearch(text, limit)
	s.anyMatch = true
	found = s.from(0) != noMatch
	return found, s.work
}

// WorkToFind returns the work of this call and of Regexp.FindAllSubmatchIndex for so many matches. It gives up once
// that exceeds the limit.
func (p *Parsed) WorkToFind(text []byte, matches int, limit Work) Work {
	const capturesPerVisit = 128 // take as long to copy as a visit takes
	passes := Work(2 + p.Program.NumCap/capturesPerVisit)
	s := p.newSearch(text, limit/passes)
	for at := 0; matches > 0 && at <= len(text); {
		end := s.from(at)
		if end == noMatch {
			break
		}
		if end > at || at == 0 { // an empty match right behind another one does not count
			matches--
		}
		_, width := utf8.DecodeRune(text[at:])
		at = max(end, at+max(width, 1))
	}
	return s.work * passes
}

const (
	noMatch     = -1
	noCharacter = -1 // before and after the text
)

// search follows all ways through a program at once.
type search struct {
	program            *syntax.Prog
	text, prefix       []byte
	anchored, anyMatch bool
	work, limit        Work

	round   uint32   // counts the positions
	visited []uint32 // the last round of each instruction
	// waiting has the instructions at which the next position begins, and ready those that compare its character or
	// end a match. Both are in the order of preference.
	waiting, ready []uint32
}

func (p *Parsed) newSearch(text []byte, limit Work) search {
	prefix, _ := p.Program.Prefix()
	return search{
		program: p.Program, text: text, prefix: []byte(prefix), anchored: p.anchored(), limit: limit,
		visited: make([]uint32, len(p.Program.Inst)), work: Work(len(p.Program.Inst) + perVisit*len(prefix)),
	}
}

// from returns the end of the first match from a position on, or noMatch.
func (s *search) from(at int) (end int) {
	end = noMatch
	s.waiting = s.waiting[:0]
	for s.work <= s.limit {
		if len(s.waiting) == 0 {
			if end != noMatch || (s.anchored && at > 0) {
				return end
			}
			skipped := bytes.Index(s.text[at:], s.prefix)
			if skipped < 0 {
				return noMatch
			}
			at += skipped
		}
		if end == noMatch {
			s.waiting = append(s.waiting, uint32(s.program.Start))
		}
		width, matched := s.advance(at)
		if matched {
			end = at
		}
		if width == 0 || (matched && s.anyMatch) {
			return end
		}
		at += width
	}
	return noMatch
}

// advance takes the waiting instructions past one character. It reports whether a match ends in front of it.
func (s *search) advance(at int) (width int, matched bool) {
	before, current := rune(noCharacter), rune(noCharacter)
	if at > 0 {
		before = rune(s.text[at-1]) // anchors know only ASCII
	}
	if at < len(s.text) {
		current, width = utf8.DecodeRune(s.text[at:])
	}
	anchors := syntax.EmptyOpContext(before, current)
	s.round++
	s.work += perPosition
	s.ready = s.ready[:0]
	for _, i := range s.waiting {
		s.visit(i, anchors)
	}
	s.waiting = s.waiting[:0]
	for _, i := range s.ready {
		step := &s.program.Inst[i]
		if step.Op == syntax.InstMatch {
			return width, true
		}
		s.work += comparisonPrice(step)
		if width > 0 && step.MatchRune(current) {
			s.waiting = append(s.waiting, step.Out)
		}
	}
	return width, false
}

// visit makes ready all that an instruction leads to without taking a character.
func (s *search) visit(i uint32, anchors syntax.EmptyOp) {
	for s.visited[i] != s.round {
		s.visited[i] = s.round
		s.work += perVisit
		switch step := &s.program.Inst[i]; step.Op {
		case syntax.InstAlt, syntax.InstAltMatch:
			s.visit(step.Out, anchors)
			i = step.Arg
		case syntax.InstNop, syntax.InstCapture:
			i = step.Out
		case syntax.InstEmptyWidth:
			if syntax.EmptyOp(step.Arg)&^anchors == 0 {
				i = step.Out
			}
		case syntax.InstFail:
		default:
			s.ready = append(s.ready, i)
		}
	}
}
