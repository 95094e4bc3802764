package regex

import (
	"regexp/syntax"
	"strings"
)

// placeholder temporarily replaces each character class while sourceOf prints a pattern. The printer escapes
// brackets in literals, so a literal cannot be mistaken for the placeholder. The placeholder matches A and Z
// but not a and z, so the printer never puts it inside a case-insensitive group, (?i:...).
const placeholder = "[AZ]"

// sourceOf is equivalent to tree.String, but its cost is proportional to the length of the result. tree.String
// is slower because it looks up the case variants of every code point in every class, and parsing its output
// may repeat those lookups.
func sourceOf(tree *syntax.Regexp) string {
	var classes []string
	var replace func(*syntax.Regexp) *syntax.Regexp
	replace = func(node *syntax.Regexp) *syntax.Regexp {
		changed := *node
		if node.Op == syntax.OpCharClass {
			classes = append(classes, classOf(setOfRanges(node.Rune)))
			changed.Rune = []rune("AAZZ")
		}
		changed.Sub = make([]*syntax.Regexp, len(node.Sub))
		for i, sub := range node.Sub {
			changed.Sub[i] = replace(sub)
		}
		return &changed
	}
	var out strings.Builder
	for i, text := range strings.Split(replace(tree).String(), placeholder) {
		if i > 0 {
			out.WriteString(classes[i-1])
		}
		out.WriteString(text)
	}
	return out.String()
}
