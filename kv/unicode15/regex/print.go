package regex

import (
	"regexp/syntax"
	"strings"
)

// placeholder replaces each class while a pattern is printed. No literal prints as the same text. It does not
// contain the other case of its letters, so the printer never puts it under the flag i.
const placeholder = "[AZ]"

// sourceOf is equivalent to tree.String, but its cost is proportional to the length of the result.
// tree.String looks up the other cases of every code point in every class, and its output may make the parser
// do so again.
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
