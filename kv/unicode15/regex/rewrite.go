package regex

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/unicode15"
)

// The tokens of a pattern. These expressions only need to be correct for valid patterns.
var (
	groupStart   = regexp.MustCompile(`^\((\?[imsU-]*[:)])?`)
	quotation    = regexp.MustCompile(`^(?s)\\Q.*?(\\E|$)`)
	namedClass   = regexp.MustCompile(`^\\[pP](\{[^}]*\}|.)`)
	bracketStart = regexp.MustCompile(`^\[\^?`)
	asciiClass   = regexp.MustCompile(`^(\[:\^?[a-z]+:\]|\\[dDsSwW])`)
	character    = regexp.MustCompile(`^(?s)(\\x\{[^}]*\}|\\x..|\\[0-7]{1,3}|\\?.)`)
	bracedEscape = regexp.MustCompile(`\\x\{[[:xdigit:]]+\}`)
)

// A rewriter rewrites a pattern so that its meaning does not depend on Go's Unicode version. It expands named
// character classes into explicit ranges. It also substitutes other code points for letters that gained a case
// variant after Unicode 15.0; see the disguise type.
type rewriter struct {
	rest     string
	flags    syntax.Flags   // flags in effect at the start of rest; only FoldCase is tracked
	outer    []syntax.Flags // flags of the enclosing groups
	disguise disguise
	work     Work // work spent on classes
	err      error
}

// rewrite returns the rewritten pattern, and a second pattern for checking the syntax. The second pattern is the
// original with each case-insensitive flag (i) replaced by the harmless flag (U), which makes it cheap to parse.
// It is valid whenever the original is valid. If the second pattern is invalid, the rewritten pattern is
// meaningless.
func (w *rewriter) rewrite() (rewritten, exactCase string) {
	var out, exact strings.Builder
	for w.rest != "" && w.err == nil {
		before := w.rest
		out.WriteString(w.next())
		element := before[:len(before)-len(w.rest)]
		if element[0] == '(' {
			element = strings.ReplaceAll(element, "i", "U")
		}
		exact.WriteString(element)
	}
	return out.String(), exact.String()
}

// borrowsPerl reports whether a POSIX pattern is being rewritten to Perl syntax. That is necessary for
// case-insensitive patterns, because the folded method generates Perl syntax.
func (w *rewriter) borrowsPerl() bool { return w.ignoresCase() && w.flags&syntax.PerlX == 0 }

func (w *rewriter) at(token *regexp.Regexp) bool { return token.MatchString(w.rest) }

func (w *rewriter) take(token *regexp.Regexp) string {
	text := token.FindString(w.rest)
	w.rest = w.rest[len(text):]
	return text
}

func (w *rewriter) ignoresCase() bool { return w.flags&syntax.FoldCase != 0 }

// next consumes one element of the pattern, and returns its replacement.
func (w *rewriter) next() string {
	switch {
	case w.at(groupStart):
		return w.enter(w.take(groupStart))
	case w.at(quotation):
		return strings.Map(w.disguise.exchange, w.take(quotation))
	case w.at(namedClass):
		return w.exactly(w.named())
	case w.at(bracketStart):
		return w.bracket()
	}
	token := w.take(character)
	if token == ")" && len(w.outer) > 0 {
		w.flags, w.outer = w.outer[len(w.outer)-1], w.outer[:len(w.outer)-1]
	}
	if w.borrowsPerl() && len(token) == 1 && strings.ContainsAny(token, "*+?{") {
		return "(?i)" + token // keeps the POSIX meaning of consecutive repetition operators
	}
	if r := escapedRune(token); w.disguise.exchange(r) != r {
		return string(w.disguise.exchange(r))
	}
	return token
}

// enter updates the flags for a token "(", "(?flags:" or "(?flags)".
func (w *rewriter) enter(token string) string {
	if !strings.HasSuffix(token, ")") {
		w.outer = append(w.outer, w.flags)
	}
	set, cleared, _ := strings.Cut(token, "-")
	if strings.Contains(cleared, "i") {
		w.flags &^= syntax.FoldCase
	} else if strings.Contains(set, "i") {
		w.flags |= syntax.FoldCase
	}
	return token
}

// The named method consumes a named character class, such as \pL or \P{^Greek}. It returns the code points of
// the class, after applying the substitutions of w.disguise.
func (w *rewriter) named() unicode15.Set {
	token := w.take(namedClass)
	name, negated := strings.CutPrefix(strings.Trim(token[len(`\p`):], "{}"), "^")
	set, known := unicode15.Class(name, w.ignoresCase())
	if !known {
		w.err = &syntax.Error{Code: syntax.ErrInvalidCharRange, Expr: token}
	}
	w.work += Work(perNamedBound * len(set))
	if negated != (token[1] == 'P') {
		set = set.Complement()
	}
	return w.disguise.exchangeSet(set)
}

// bracket consumes a bracketed class, and returns its replacement.
func (w *rewriter) bracket() string {
	start := w.take(bracketStart)
	var asciiClasses string
	var ranges unicode15.Set
	var named []unicode15.Set
	for first := true; w.rest != "" && (first || w.rest[0] != ']'); first = false {
		switch {
		case w.at(asciiClass):
			asciiClasses += w.take(asciiClass)
		case w.at(namedClass):
			named = append(named, w.named())
		default:
			ranges = ranges.Union(w.characterRange())
		}
	}
	w.rest = strings.TrimPrefix(w.rest, "]")
	width := casedWidth(ranges) // measure first, as the disguise depends on the Go version
	ranges = w.disguise.exchangeSet(ranges)
	if len(named) == 0 && start == "[" && w.ignoresCase() {
		if class := w.folded(asciiClasses, ranges); class != "" {
			w.work += Work(perTableLetter * min(width, tableLetters))
			return class
		}
	}
	if w.ignoresCase() {
		w.work += Work(perFoldedLetter * width)
	}
	items := asciiClasses + spell(ranges)
	if len(named) == 0 {
		return start + items + "]"
	}
	set := w.evaluate(items)
	for _, class := range named {
		set = set.Union(class)
	}
	if start == "[^" {
		set = set.Complement()
	}
	return w.exactly(set)
}

// characterRange consumes a single character, or a range such as a-z, within brackets.
func (w *rewriter) characterRange() unicode15.Set {
	first := escapedRune(w.take(character))
	last := first
	if len(w.rest) > 1 && w.rest[0] == '-' && w.rest[1] != ']' {
		w.rest = w.rest[1:]
		last = escapedRune(w.take(character))
	}
	if first < 0 || last < first { // the pattern is invalid
		return nil
	}
	return unicode15.Set{first, last + 1}
}

// evaluate returns the code points that the items of a class match under the current flags.
func (w *rewriter) evaluate(items string) unicode15.Set {
	if items == "" {
		return nil
	}
	tree, err := syntax.Parse("["+items+"]", w.flags)
	if err != nil {
		w.err = err
		return nil
	}
	switch tree.Op {
	case syntax.OpAnyChar:
		return unicode15.Set{}.Complement()
	case syntax.OpAnyCharNotNL:
		return single('\n').Complement()
	case syntax.OpLiteral:
		if tree.Flags&syntax.FoldCase != 0 { // the parser's representation of a letter in both cases
			return single(tree.Rune[0]).Union(single(unicode.SimpleFold(tree.Rune[0])))
		}
		return single(tree.Rune[0])
	}
	return setOfRanges(tree.Rune)
}

func single(r rune) unicode15.Set { return unicode15.Set{r, r + 1} }

// exactly returns a class that matches only the code points in set, even in a case-insensitive pattern.
func (w *rewriter) exactly(set unicode15.Set) string {
	if w.ignoresCase() {
		return "(?-i)" + classOf(set) + "(?i)"
	}
	return classOf(set)
}

// classOf formats a set as a bracketed class.
func classOf(set unicode15.Set) string {
	if len(set) == 0 {
		return `[^\s\S]`
	}
	return "[" + spell(set) + "]"
}

// spell formats a set as the contents of a bracketed class.
func spell(set unicode15.Set) string {
	var items []byte
	for bounds := range slices.Chunk(set, 2) {
		items = strconv.AppendInt(append(items, `\x{`...), int64(bounds[0]), 16)
		items = strconv.AppendInt(append(items, `}-\x{`...), int64(bounds[1]-1), 16)
		items = append(items, '}')
	}
	return string(items)
}

// escapedRune returns the code point of a literal or escaped character. It returns -1 for an escape that is
// not a character, such as \b.
func escapedRune(token string) rune {
	if token[0] != '\\' {
		r, _ := utf8.DecodeRuneInString(token)
		return r
	}
	tree, err := syntax.Parse(token, syntax.POSIX)
	if err != nil {
		return -1
	}
	return tree.Rune[0]
}
