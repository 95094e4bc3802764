// Package regex compiles regular expressions exactly as Go 1.26 does, with Unicode 15.0, regardless of the Go
// version that builds the program. The same patterns are valid, they match the same texts, and their programs
// have the same size.
//
// Package regexp does the actual work, but patterns are rewritten so that it never uses anything that later
// Unicode versions changed. Named classes are expanded to explicit ranges, and letters that have since gained
// another case are swapped with caseless code points.
package regex

import (
	"regexp"
	"regexp/syntax"
	"strings"

	"github.com/arionkv/arion/kv/unicode15"
)

// MaxLen is the maximum length of a pattern in bytes.
const MaxLen = 1024

// Parsed is a pattern that has been parsed and validated.
type Parsed struct {
	// Program is the compiled program, from which the cost of compiling and matching is derived.
	Program *syntax.Prog
	tree    *syntax.Regexp
}

// beyondASCII matches anything in a pattern that may refer to a non-ASCII code point.
var beyondASCII = regexp.MustCompile(`[^\x00-\x7f]|\\[pPx0-7]`)

// Parse parses a pattern. flags must not include Literal, and may only include UnicodeGroups together with
// PerlX and ClassNL.
func Parse(source string, flags syntax.Flags) (*Parsed, error) {
	return ParseMetered(source, flags, new(Work))
}

// ParseMetered is like Parse, but adds the cost of parsing and compiling to work, even if the pattern is
// invalid.
func ParseMetered(source string, flags syntax.Flags, work *Work) (*Parsed, error) {
	if len(source) > MaxLen {
		return nil, &syntax.Error{Code: syntax.ErrLarge, Expr: source}
	}
	work.addSource(source, flags)
	tree, err := parse(source, flags, work)
	if err != nil {
		return nil, err
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil, err
	}
	*work += Work(perInstruction * len(program.Inst))
	return &Parsed{Program: program, tree: tree}, nil
}

func parse(source string, flags syntax.Flags, work *Work) (*syntax.Regexp, error) {
	if !beyondASCII.MatchString(source) {
		return syntax.Parse(source, flags)
	}
	w := rewriter{rest: source, flags: flags, disguise: disguiseFor(source)}
	rewritten, exactCase := w.rewrite()
	*work += w.work + Work(perRewrittenByte*len(source))
	if w.err != nil {
		return nil, w.err
	}
	if _, err := syntax.Parse(exactCase, flags&^syntax.FoldCase); err != nil {
		return nil, err
	}
	if w.borrowsPerl() {
		flags |= syntax.PerlX
	}
	tree, err := syntax.Parse(rewritten, flags)
	if err != nil {
		return nil, err
	}
	if height(tree) > maxRewrittenHeight {
		return nil, &syntax.Error{Code: syntax.ErrNestingDepth, Expr: source}
	}
	w.disguise.remove(tree)
	return tree, nil
}

// maxRewrittenHeight is the maximum depth of a rewritten pattern's syntax tree. Package regexp allows 1,000
// levels, but a margin is needed because disguise.remove adds levels with some Go versions. Patterns have at
// most MaxLen bytes, so only a pattern that consists almost entirely of consecutive repetition operators can
// reach this depth.
const maxRewrittenHeight = 975

func height(tree *syntax.Regexp) (levels int) {
	for _, sub := range tree.Sub {
		levels = max(levels, height(sub))
	}
	return levels + 1
}

// Compile returns the compiled regular expression. Templates for its Expand method must first be passed
// through Template.
func (p *Parsed) Compile() (*regexp.Regexp, error) {
	source := sourceOf(p.tree)
	if p.hasSlowAnalysis() {
		// A leading empty group prevents the one-pass analysis. Adding it only fails for the most deeply nested
		// patterns.
		if re, err := regexp.Compile("(?:)" + source); err == nil {
			return re, nil
		}
	}
	return regexp.Compile(source)
}

// hasSlowAnalysis reports whether package regexp might take a long time to decide if the pattern can be
// matched in one pass. It runs that analysis for anchored patterns, in time that is cubic in the number of
// branches.
func (p *Parsed) hasSlowAnalysis() bool {
	const fewBranches = 12
	branches := 0
	for i := range p.Program.Inst {
		if p.Program.Inst[i].Op == syntax.InstAlt {
			branches++
		}
	}
	return branches > fewBranches && p.anchored()
}

func (p *Parsed) anchored() bool { return p.Program.StartCond()&syntax.EmptyBeginText != 0 }

// Template rewrites a replacement template for Regexp.Expand, by changing each $name to ${name}. It uses the
// Unicode 15.0 definition of a letter to find where each name ends, so the expansion does not depend on the Go
// version.
func Template(template string) string {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(template, "$")
		out.WriteString(before)
		if !found {
			return out.String()
		}
		inner, braced := strings.CutPrefix(after, "{")
		rest := strings.TrimLeftFunc(inner, isInName)
		name, closed := inner[:len(inner)-len(rest)], true
		if braced {
			rest, closed = strings.CutPrefix(rest, "}")
		}
		if name != "" && closed {
			out.WriteString("${" + name + "}")
			template = rest
		} else {
			out.WriteString("$$")
			template = strings.TrimPrefix(after, "$")
		}
	}
}

func isInName(r rune) bool { return r == '_' || unicode15.IsLetter(r) || unicode15.IsDigit(r) }
