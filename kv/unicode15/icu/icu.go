// Package icu matches regular expressions with the meaning that ICU gives them, using Unicode 15.0. It rejects
// the constructs that cannot be matched in linear time, and those that it would otherwise misread.
//
// Package regexp cannot do this: its \b knows only ASCII, and it cannot express a $ that matches before a final
// line terminator without consuming the terminator.
//
// Replicas use this package to apply log entries. Its results, including the work that it reports, must never
// change.
package icu

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Flags modify the meaning of a pattern.
type Flags uint8

// The flags, with the letters that set them inside a pattern.
const (
	IgnoreCase Flags = 1 << iota // i
	Multiline                    // m: ^ and $ match at every line
	DotAll                       // s: a dot matches a line terminator
	UnixLines                    // d: only \n terminates a line
	ungreedy                     // U: an extension from RE2, which swaps greedy and lazy repetition
)

const (
	// MaxLen is the maximum length of a pattern in bytes.
	MaxLen = 1024
	// maxProgram is the maximum number of instructions, after repetitions have been expanded.
	maxProgram = 1 << 17
)

// The costs of compiling, in approximate nanoseconds. Each also exceeds the bytes of memory that are allocated.
const (
	perPattern     = 2000
	perSourceByte  = 256
	perInstruction = 32 // each time that it is copied
	perBound       = 16 // of a set that is computed
)

// ErrTooCostly is returned if a search or a replacement would exceed its limit on work.
var ErrTooCostly = errors.New("the regular expression is too costly")

// A Pattern is a compiled regular expression. It is safe for concurrent use.
type Pattern struct {
	program  []instruction
	groups   []string // the names of the capturing groups, from group 0; empty for a group without a name
	prefix   string   // every match begins with it
	anchored bool     // a match can begin only at the start of the text
}

// Compile compiles a pattern. It returns the cost of doing so in approximate nanoseconds, even if the pattern is
// invalid. The cost is also an upper bound on the bytes of memory that the Pattern uses.
func Compile(source string, flags Flags) (_ *Pattern, cost int, _ error) {
	switch {
	case len(source) > MaxLen:
		return nil, perPattern, fmt.Errorf("a pattern must be at most %d bytes long", MaxLen)
	case !utf8.ValidString(source):
		return nil, perPattern, errors.New("the pattern is not valid UTF-8")
	}
	p := parser{rest: source, flags: flags, groups: []string{""}, cost: perPattern + perSourceByte*len(source)}
	body := p.alternatives()
	if p.rest != "" {
		p.fail("unmatched )")
	}
	program := p.join(p.captured(0, body), fragment{{op: opMatch}})
	if p.err != nil {
		return nil, p.cost, p.err
	}
	compiled := &Pattern{program: program, groups: p.groups}
	compiled.analyseStart()
	return compiled, p.cost, nil
}

// analyseStart sets prefix and anchored from the instructions that every match runs first.
func (p *Pattern) analyseStart() {
	var prefix strings.Builder
	for _, in := range p.program {
		if in.op == opSave {
			continue
		}
		if in.op != opClass || !in.class.isSingle() {
			p.prefix = prefix.String()
			p.anchored = p.prefix == "" && in.op == opAssert && assertion(in.arg) == atStart
			return
		}
		prefix.WriteRune(in.class.set[0])
	}
}
