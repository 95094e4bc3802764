// Package regex compiles regular expressions as Go 1.26 does, with Unicode 15.0, whichever Go compiles the program.
// The same patterns are valid, match the same texts, and have programs of the same size.
//
// Package regexp does the work, but never gets to use what later versions of Unicode have changed. Named classes reach
// it spelled out, and letters that have gained another case reach it in disguise.
package regex

import (
	"regexp"
	"regexp/syntax"
	"strings"

	"github.com/arionkv/arion/kv/unicode15"
)

// MaxLen is the length of the longest pattern in bytes.
const MaxLen = 1024

// Parsed is a valid pattern.
type Parsed struct {
	// Program tells the cost of compiling and of matching.
	Program *syntax.Prog
	tree    *syntax.Regexp
}

// beyondASCII finds whatever may name a code point that is not ASCII.
var beyondASCII = regexp.MustCompile(`[^\x00-\x7f]|\\[pPx0-7]`)

// Parse parses a pattern. The flags include UnicodeGroups only together with PerlX and ClassNL, and never Literal.
func Parse(source string, flags syntax.Flags) (*Parsed, error) {
	return ParseMetered(source, flags, new(Work))
}

// ParseMetered is Parse, and adds the price of parsing and compiling to work, also if the pattern is invalid.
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

// maxRewrittenHeight keeps a pattern away from the 1,000 levels that package regexp allows, because taking off the
// disguise adds levels with some compilers. Only a run of as many repetition operators reaches it within MaxLen.
const maxRewrittenHeight = 975

func height(tree *syntax.Regexp) (levels int) {
	for _, sub := range tree.Sub {
		levels = max(levels, height(sub))
	}
	return levels + 1
}

// Compile returns the matcher. Its method Expand must get its templates from Template.
func (p *Parsed) Compile() (*regexp.Regexp, error) {
	source := sourceOf(p.tree)
	if p.hasSlowAnalysis() {
		// An empty group in front prevents the analysis. Only the deepest patterns have no room for it.
		if re, err := regexp.Compile("(?:)" + source); err == nil {
			return re, nil
		}
	}
	return regexp.Compile(source)
}

// hasSlowAnalysis reports whether package regexp might take long to find out whether one pass can match the pattern.
// It tries that for anchored patterns, in a time that grows with the cube of their branches.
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

// Template rewrites a template of Regexp.Expand so that the letters of Unicode 15.0 decide where its names end.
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
