package unicode15

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"
)

// mapping is a full case mapping. It leaves the code points that it does not list as they are.
type mapping struct {
	shifts     []shift
	expansions []expansion
}

// shift adds delta to the code points from first to last, in steps of stride.
type shift struct{ first, last, stride, delta rune }

// expansion maps one code point to several.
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
	// The first shift of each mapping is the only one within ASCII.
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

// Upper returns a text of valid UTF-8 in upper case, by the rules that all languages share.
func Upper(text string) string { return toUpper.apply(text) }

// Fold returns a text of valid UTF-8 without its differences of case.
func Fold(text string) string { return toFolded.apply(text) }

// Lower returns a text of valid UTF-8 in lower case, by the rules that all languages share.
func Lower(text string) string {
	if !strings.Contains(text, "Σ") {
		return toLower.apply(text)
	}
	// The capital sigma has another lower case at the end of a word. The library decides that, on a text of stand-ins.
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

// sigmaContext is a set of code points that have the same effect on a nearby sigma, and a member that stands for all.
// They also have the same lengths before and after the mapping, since the library works in chunks of bytes.
type sigmaContext struct {
	standIn rune
	set     Set
}

// standIn returns a code point that means to every version of Unicode what r means to version 15.0.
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
