// Package unicode15 has the classes, letter case and normal forms of Unicode 15.0, whichever Go compiles it.
//
// The tables of package unicode and of golang.org/x/text follow the compiler. Replicas that different compilers have
// built must store the same bytes, and a log must replay as it was first applied. So whatever decides a replicated
// result, a stored id or a fingerprint uses this package, whose results never change.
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

// IsOther reports whether r is in the category C: a control or format character, or private, or unassigned.
func IsOther(r rune) bool { return classC.Has(r) }

// IsSpace reports whether r has the property White_Space.
func IsSpace(r rune) bool { return whiteSpace.Has(r) }

// HasOtherCase reports whether simple case folding makes r equal to another code point.
func HasOtherCase(r rune) bool { return withOtherCase.Has(r) }

// namedClass is a class that regular expressions can name.
type namedClass struct {
	names      string // in lower case, separated by spaces
	set        Set
	otherCases Set // what the class gains when case is ignored
}

// Class returns the code points that a regular expression means by \p{name}. In the name, case, spaces, hyphens and
// underscores do not matter. Scripts whose names have several words are not known.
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

// Quote is strconv.Quote, and so the verb %q, with the printable characters of Unicode 15.0.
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
