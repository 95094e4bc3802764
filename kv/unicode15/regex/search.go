package regex

import (
	"bytes"
	"regexp/syntax"
	"unicode/utf8"
)

// In the worst case a search runs every instruction at every position of the text, although most searches run
// very few. Package regexp cannot report how much work it did, and cannot be interrupted. A search that might
// be slow therefore uses the matcher in this file, which counts its work.

// MatchWithin reports whether the pattern matches text, and returns the cost of the search. If the returned cost
// exceeds the given limit, the search was aborted before it finished.
func (p *Parsed) MatchWithin(text []byte, limit Work) (found bool, work Work) {
	s := p.newSearch(text, limit)
	s.anyMatch = true
	found = s.from(0) != noMatch
	return found, s.work
}

// WorkToFind estimates the cost of calling Regexp.FindAllSubmatchIndex on text for the given number of matches.
// The result includes the cost of making the estimate. WorkToFind stops as soon as the cost exceeds the limit.
func (p *Parsed) WorkToFind(text []byte, matches int, limit Work) Work {
	const capturesPerVisit = 128 // copying this many captures costs as much as one visit
	passes := Work(2 + p.Program.NumCap/capturesPerVisit)
	s := p.newSearch(text, limit/passes)
	for at := 0; matches > 0 && at <= len(text); {
		end := s.from(at)
		if end == noMatch {
			break
		}
		if end > at || at == 0 { // an empty match directly after another match does not count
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

// A search simulates all paths through a program simultaneously.
type search struct {
	program            *syntax.Prog
	text, prefix       []byte
	anchored, anyMatch bool
	work, limit        Work

	round   uint32   // incremented for each position
	visited []uint32 // for each instruction, the last round in which it was visited
	// waiting holds the instructions to start from at the next position. ready holds the instructions that
	// compare the current character or complete a match. Both are in priority order.
	waiting, ready []uint32
}

func (p *Parsed) newSearch(text []byte, limit Work) search {
	prefix, _ := p.Program.Prefix()
	return search{
		program: p.Program, text: text, prefix: []byte(prefix), anchored: p.anchored(), limit: limit,
		visited: make([]uint32, len(p.Program.Inst)), work: Work(len(p.Program.Inst) + perVisit*len(prefix)),
	}
}

// The from method returns the end of the first match that starts at or after the given position, or noMatch.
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

// advance feeds the character at the given text offset to all instructions in s.waiting. It returns the width of
// the character in bytes, and reports whether a match ends just before that character.
func (s *search) advance(at int) (width int, matched bool) {
	before, current := rune(noCharacter), rune(noCharacter)
	if at > 0 {
		before = rune(s.text[at-1]) // anchors only consider ASCII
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

// visit appends to s.ready every instruction that is reachable from instruction i without consuming a
// character.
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
