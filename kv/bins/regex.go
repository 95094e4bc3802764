package bins

import (
	"regexp"
	"regexp/syntax"
	"strings"

	"github.com/arionkv/arion/kv/unicode15/regex"
)

// matches compiles a match against a POSIX regular expression. Package regexp takes time
// proportional to the length of the text times the size of the program, so the worst case can be
// charged to the budget before matching. The program runs once at each position, which includes the
// end of the text.
func matches(c *compiler, a *arguments) expression {
	flags, pattern := a.integer(), a.name()
	text := c.next(a, typeText)
	if a.bad {
		return c.wrong()
	}
	re := posix(pattern, flags, c.left, c.meter)
	if re == nil {
		return c.wrong()
	}
	return expression{typeBool, func(s *scope) operand {
		o := text.eval(s)
		if o.is == typeUnknown || !s.left.spend(re.worstSteps(len(o.data))) {
			return unknown
		}
		return boolOperand(s.env.Meter.match(re, o.data))
	}}
}

// matcher is a compiled pattern.
type matcher struct {
	*regexp.Regexp
	parsed *regex.Parsed
}

// worstSteps is the most instructions that one search of a text can run.
func (m *matcher) worstSteps(textLen int) int { return (textLen + 1) * len(m.parsed.Program.Inst) }

// maxPattern is the length of the longest pattern. A pattern that repeats much can be
// compiled to many more steps than it has letters.
const maxPattern = regex.MaxLen

// posix compiles a pattern with regcomp-style flags. re is nil if the pattern is invalid or too costly.
func posix(pattern string, flags int64, left *budget, meter *Meter) (re *matcher) {
	const extended, ignoreCase, byLine = 1, 2, 8
	if len(pattern) > maxPattern {
		return nil
	}
	if flags&extended == 0 {
		pattern = basicToExtended(pattern)
	}
	syntaxFlags := syntax.OneLine | syntax.DotNL | syntax.ClassNL
	if flags&byLine != 0 {
		syntaxFlags = 0
	}
	if flags&ignoreCase != 0 {
		syntaxFlags |= syntax.FoldCase
	}
	if re := compileRegexp(pattern, syntaxFlags, left, meter); re != nil {
		return re
	}
	return compileRegexp(pattern, syntaxFlags|syntax.PerlX, left, meter) // the C library also knows \w, \s and \b
}

// wideClass finds character classes that may cover much of Unicode. They are charged extra, because
// case folding such a class in package syntax takes milliseconds.
var wideClass = regexp.MustCompile(`\[:?\^|\\[DPSWp]|-(\\x\{|[^\x00-\x{7ff}])`)

// compileRegexp compiles a pattern and charges the work to left.
// re is nil if the pattern is invalid or the budget runs out.
func compileRegexp(pattern string, flags syntax.Flags, left *budget, meter *Meter) (re *matcher) {
	if len(pattern) > maxPattern || !left.spend(perElement*len(pattern)+perWideClass*len(wideClass.FindAllStringIndex(pattern, -1))) {
		return nil
	}
	if meter.Exceeded() {
		return nil
	}
	var work regex.Work
	parsed, err := regex.ParseMetered(pattern, flags, &work)
	if !meter.addPattern(work) || err != nil {
		return nil
	}
	for _, step := range parsed.Program.Inst {
		if !left.spend(4*perElement + 4*perNewByte*len(step.Rune)) {
			return nil
		}
	}
	compiled, err := parsed.Compile()
	if err != nil {
		return nil
	}
	return &matcher{compiled, parsed}
}

// basicToExtended translates a POSIX basic regular expression to extended syntax. In basic syntax,
// ( ) { } | + ? are operators only after a backslash, ^ and $ are anchors only at the ends of an
// alternative, and a leading * is literal.
func basicToExtended(pattern string) string {
	var b strings.Builder
	last := "(" // as rewritten; the whole pattern is like a group
	for pattern != "" {
		n := 1
		switch pattern[0] {
		case '\\':
			n = min(2, len(pattern))
		case '[':
			n = bracketLen(pattern)
		}
		last, pattern = extendedToken(last, pattern[:n], pattern[n:]), pattern[n:]
		b.WriteString(last)
	}
	return b.String()
}

// extendedToken rewrites one token, given the rewritten one before it and the rest of the pattern.
func extendedToken(last, token, rest string) string {
	starts, literal := last == "(" || last == "|", false
	switch token {
	case `\(`, `\)`, `\{`, `\}`, `\|`, `\+`, `\?`:
		return token[1:]
	case "(", ")", "{", "}", "|", "+", "?":
		literal = true
	case "*":
		literal = starts || last == "^"
	case "^":
		literal = !starts
	case "$":
		literal = rest != "" && !strings.HasPrefix(rest, `\)`) && !strings.HasPrefix(rest, `\|`)
	}
	if literal {
		return `\` + token
	}
	return token
}

// bracketLen is the length of the set with which a pattern begins. A bracket closes it
// unless it is the first member, or ends a class like [:alpha:].
func bracketLen(pattern string) int {
	i := 1
	if strings.HasPrefix(pattern[i:], "^") {
		i++
	}
	for first := i; i < len(pattern); i++ {
		if class := strings.Index(pattern[i:], ":]"); class > 0 && strings.HasPrefix(pattern[i:], "[:") {
			i += class + 1
		} else if pattern[i] == ']' && i > first {
			return i + 1
		}
	}
	return len(pattern)
}
