// Package unicode15 provides the character classes, case mappings and normal forms of Unicode 15.0,
// regardless of the Go version that compiles it.
//
// The tables in package unicode and golang.org/x/text depend on the Go version. However, replicas built with
// different Go versions must store the same bytes, and replaying a log must give the same result as when it
// was first applied. Any code that determines a replicated result, a stored ID or a fingerprint therefore
// uses this package, whose results never change.
package unicode15

//go:generate env GOTOOLCHAIN=go1.26.8 go run ./gen

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// IsLetter reports whether r is in the category L.
func IsLetter(r rune) bool { return classL.Has(r) }

// IsDigit reports whether r is in the category Nd.
func IsDigit(r rune) bool { return classNd.Has(r) }

// IsLower reports whether r is in the category Ll.
func IsLower(r rune) bool { return classLl.Has(r) }

// IsUpper reports whether r is in the category Lu.
func IsUpper(r rune) bool { return classLu.Has(r) }

// IsControl reports whether r is in the category Cc.
func IsControl(r rune) bool { return classCc.Has(r) }

// IsOther reports whether r is in the category C: a control, format, private-use or unassigned code point.
func IsOther(r rune) bool { return classC.Has(r) }

// IsSpace reports whether r has the property White_Space.
func IsSpace(r rune) bool { return whiteSpace.Has(r) }

// HasOtherCase reports whether r is equivalent to another code point under simple case folding.
func HasOtherCase(r rune) bool { return withOtherCase.Has(r) }

// namedClass is a character class that regular expressions can refer to by name.
type namedClass struct {
	names      string // in lower case, separated by spaces
	set        Set
	otherCases Set // the code points that are added when case is ignored
}

// Class returns the code points that \p{name} matches in a regular expression. Case, spaces, hyphens and
// underscores in name are ignored. Scripts whose names have several words are not supported.
func Class(name string, ignoreCase bool) (set Set, known bool) {
	name = strings.Map(func(r rune) rune {
		switch {
		case r == ' ' || r == '-' || r == '_':
			return -1
		case 'A' <= r && r <= 'Z':
			return r - 'A' + 'a'
		}
		return r
	}, name)
	for _, c := range namedClasses {
		for candidate := range strings.SplitSeq(c.names, " ") {
			if candidate != name {
				continue
			}
			if ignoreCase {
				return c.set.Union(c.otherCases), true
			}
			return c.set, true
		}
	}
	return nil, false
}

// Quote is like strconv.Quote and the verb %q, but uses Unicode 15.0 to decide which characters are
// printable.
func Quote[T ~string | ~[]byte](text T) string {
	quoted := append(make([]byte, 0, len(text)+2), '"')
	for rest := string(text); rest != ""; {
		r, size := utf8.DecodeRuneInString(rest)
		plain := ' ' <= r && r <= '~' && r != '"' && r != '\\'
		if plain || (size > 1 && !classC.Has(r) && !classZ.Has(r)) {
			quoted = append(quoted, rest[:size]...)
		} else {
			var buffer [len(`"\U0010ffff"`)]byte
			escape := strconv.AppendQuoteToASCII(buffer[:0], rest[:size])
			quoted = append(quoted, escape[1:len(escape)-1]...)
		}
		rest = rest[size:]
	}
	return string(append(quoted, '"'))
}
