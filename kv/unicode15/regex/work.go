package regex

import (
	"math/bits"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/unicode15"
)

// Work is the cost of processing patterns, in approximate nanoseconds on a slow CPU. It is computed, not
// measured, so it is the same on every machine.
type Work int64

// The outcome of log entries depends on these costs, so they must never change.
const (
	perPattern       = 4000
	perSourceByte    = 500
	perRewrittenByte = 800
	perInstruction   = 600
	perASCIIClass    = 2000 // per ASCII class or range; tripled if case may be ignored
	perNamedBound    = 700  // per range bound in a class such as \pL
	perFoldedLetter  = 70   // per letter whose other cases the parser looks up
	perTableLetter   = 20   // per letter folded with casePairs (about tableLetters entries)
	tableLetters     = 2500

	perPosition     = 10 // per text position that a search examines
	perVisit        = 8  // per instruction visited at one position
	perComparison   = 3  // per comparison of a character with a class range
	perFoldedLookup = 45 // per lookup of the other cases of a non-ASCII letter
)

func (w *Work) addSource(source string, flags syntax.Flags) {
	classes := 0
	for _, sign := range []string{`\w`, `\W`, "[:", "-"} {
		classes += strings.Count(source, sign)
	}
	if flags&syntax.FoldCase != 0 || strings.Contains(source, "(?") {
		classes *= 3
	}
	*w += Work(perPattern + perSourceByte*len(source) + perASCIIClass*classes)
}

// casedWidth returns the number of code points in set that are in the planes with cased letters.
func casedWidth(set unicode15.Set) (width int) {
	for bounds := range slices.Chunk(set, 2) {
		width += int(min(bounds[1], firstCaseless) - min(bounds[0], firstCaseless))
	}
	return width
}

// comparisonPrice returns the cost of matching one character against an instruction.
func comparisonPrice(step *syntax.Inst) Work {
	if step.Op == syntax.InstRune && len(step.Rune) == 1 && step.Rune[0] >= utf8.RuneSelf {
		return perFoldedLookup
	}
	return Work(perComparison * bits.Len(uint(len(step.Rune))))
}
