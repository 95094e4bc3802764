package unicode15

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"
)

// mapping is a full Unicode case mapping. Code points that it does not list map to themselves.
type mapping struct {
	shifts     []shift
	expansions []expansion
}

// A shift adds delta to every stride-th code point from first to last.
type shift struct{ first, last, stride, delta rune }

// An expansion maps one code point to several.
type expansion struct {
	from rune
	to   string
}

func (m *mapping) append(dst []byte, r rune) []byte {
	i, _ := slices.BinarySearchFunc(m.shifts, r, func(s shift, r rune) int { return cmp.Compare(s.last, r) })
	if i < len(m.shifts) {
		if s := m.shifts[i]; r >= s.first && (r-s.first)%s.stride == 0 {
			return utf8.AppendRune(dst, r+s.delta)
		}
	}
	i, found := slices.BinarySearchFunc(m.expansions, r, func(e expansion, r rune) int { return cmp.Compare(e.from, r) })
	if found {
		return append(dst, m.expansions[i].to...)
	}
	return utf8.AppendRune(dst, r)
}

func (m *mapping) apply(text string) string {
	mapped := make([]byte, 0, len(text))
	// In each mapping, only the first shift covers ASCII.
	letters := m.shifts[0]
	for _, r := range text {
		switch {
		case r >= utf8.RuneSelf:
			mapped = m.append(mapped, r)
		case letters.first <= r && r <= letters.last:
			mapped = append(mapped, byte(r+letters.delta))
		default:
			mapped = append(mapped, byte(r))
		}
	}
	return string(mapped)
}

// Upper converts text, which must be valid UTF-8, to upper case with the language-independent rules.
func Upper(text string) string { return toUpper.apply(text) }

// Fold returns the case-folded form of text, which must be valid UTF-8.
func Fold(text string) string { return toFolded.apply(text) }

// Lower converts text, which must be valid UTF-8, to lower case with the language-independent rules.
func Lower(text string) string {
	if !strings.Contains(text, "Σ") {
		return toLower.apply(text)
	}
	// Capital sigma has a different lower-case form at the end of a word. Let the library choose the form, on a
	// copy of the text in which code points are replaced with version-independent stand-ins.
	decided := cases.Lower(language.Und).String(strings.Map(standIn, text))
	return toLower.apply(strings.Map(func(r rune) rune {
		if r == 'Σ' {
			decided = decided[strings.IndexAny(decided, "σς"):]
			r, _ = utf8.DecodeRuneInString(decided)
			decided = decided[utf8.RuneLen(r):]
		}
		return r
	}, text))
}

// sigmaContext is a set of code points that all have the same effect on the lower-casing of a nearby Greek
// sigma, whose lower-case form depends on the surrounding characters. The standIn field is one member that can
// be substituted for any other member.
//
// The case mapping library processes its input in fixed-size chunks of bytes, so byte lengths matter too. All
// members of a set therefore have equal encoded lengths, both before and after case mapping.
type sigmaContext struct {
	standIn rune
	set     Set
}

// standIn returns a substitute for r to use when lower-casing a nearby Greek sigma, whose lower-case form
// depends on the surrounding characters. In every Unicode version, the substitute has the same effect on the
// sigma as r has in Unicode 15.0.
func standIn(r rune) rune {
	if r < utf8.RuneSelf {
		return r
	}
	for _, c := range sigmaContexts {
		if c.set.Has(r) {
			return c.standIn
		}
	}
	return r
}
