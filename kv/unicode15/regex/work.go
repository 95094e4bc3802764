package regex

import (
	"math/bits"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/unicode15"
)

// Work is about the nanoseconds that patterns take on a slow processor. It is counted, and the same on every machine.
type Work int64

// The prices decide the outcomes of log entries, and must never change.
const (
	perPattern       = 4000
	perSourceByte    = 500
	perRewrittenByte = 800
	perInstruction   = 600
	perASCIIClass    = 2000 // or range; three times as much if its case may be ignored
	perNamedBound    = 700  // of the ranges in a class such as \pL
	perFoldedLetter  = 70   // whose other cases the parser looks up
	perTableLetter   = 20   // whose other cases come from casePairs, which has about tableLetters
	tableLetters     = 2500

	perPosition     = 10 // of a text that a search looks at
	perVisit        = 8  // of an instruction at one position
	perComparison   = 3  // of a character with the ranges of a class
	perFoldedLookup = 45 // of the other cases of a letter beyond ASCII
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

// casedWidth counts the code points of a set in the planes that have letter case.
func casedWidth(set unicode15.Set) (width int) {
	for bounds := range slices.Chunk(set, 2) {
		width += int(min(bounds[1], firstCaseless) - min(bounds[0], firstCaseless))
	}
	return width
}

// comparisonPrice is the price of comparing a character with an instruction.
func comparisonPrice(step *syntax.Inst) Work {
	if step.Op == syntax.InstRune && len(step.Rune) == 1 && step.Rune[0] >= utf8.RuneSelf {
		return perFoldedLookup
	}
	return Work(perComparison * bits.Len(uint(len(step.Rune))))
}
