package cells

import (
	"bytes"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// formulaSigns are the characters that start a formula in a spreadsheet. East Asian versions also accept the
// full-width forms.
const formulaSigns = "=+-@＝＋－＠"

// separators end a cell for a spreadsheet that splits rows at semicolons, as it does in many locales. Such a
// spreadsheet ignores the quotes of a file with commas, so text after a separator can become a cell of its own.
const separators = ";\r\n"

// padding matches what a spreadsheet may skip at the start of a cell.
const padding = `[\s\pZ\p{Cf}"]*`

var (
	leadingFormula = regexp.MustCompile(`^` + padding + `[=+\-@＝＋－＠](?s:.)`)
	signedNumber   = regexp.MustCompile(`^\s*[+-][\d.,]*\d\.?([eE][+-]?\d+)?%?\s*$`)
	// innerFormula is narrower than leadingFormula, so that lists and mentions in ordinary text stay unchanged. It
	// matches an equals sign with an operand, or another sign followed by a function call or a DDE link.
	innerFormula = regexp.MustCompile(`^` + padding + `([=＝]+[^=＝;\r\n]|[+\-@＋－＠].*(\w\(|\|))`)
)

// mayHaveFormula is a quick test that is true of every cell that Defuse or Restore changes.
func mayHaveFormula(cell []byte) bool {
	if startsWithSign(trimPadding(cell)) {
		return cell[0] != '-' || !isDecimal(cell[1:])
	}
	for _, separator := range []byte(separators) {
		for rest := cell; ; {
			i := bytes.IndexByte(rest, separator)
			if i < 0 {
				break
			}
			rest = trimPadding(rest[i+1:])
			if startsWithSign(rest) {
				return true
			}
		}
	}
	return false
}

// isDecimal reports whether text consists of digits and points, and ends with a digit.
func isDecimal(text []byte) bool {
	for _, c := range text {
		if c != '.' && (c < '0' || c > '9') {
			return false
		}
	}
	return len(text) > 0 && text[len(text)-1] != '.'
}

// trimPadding removes at least the leading apostrophes and whatever padding matches.
func trimPadding(text []byte) []byte {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r > ' ' && r != '"' && r != '\'' && (r < utf8.RuneSelf || !unicode.In(r, unicode.Z, unicode.Cf)) {
			break
		}
		text = text[size:]
	}
	return text
}

func startsWithSign(text []byte) bool {
	r, _ := utf8.DecodeRune(text)
	return r != utf8.RuneError && strings.ContainsRune(formulaSigns, r)
}

// Defuse inserts an apostrophe before each formula in a CSV cell, so that a spreadsheet shows it as text. A formula
// that already follows apostrophes gets another one, so that Restore is exact.
func Defuse(cell string) string {
	return mapFormulas(cell, func(formula string) string { return "'" + formula })
}

// Restore is the inverse of Defuse.
func Restore(cell string) string {
	if !strings.Contains(cell, "'") {
		return cell
	}
	return mapFormulas(cell, func(formula string) string { return strings.TrimPrefix(formula, "'") })
}

// mapFormulas applies change to each part of the cell that is a formula apart from its leading apostrophes.
func mapFormulas(cell string, change func(string) string) string {
	if !strings.ContainsAny(cell, formulaSigns) || signedNumber.MatchString(strings.TrimLeft(cell, "'")) {
		return cell
	}
	var out strings.Builder
	out.Grow(len(cell) + 1)
	// The first part includes leading line breaks, which a spreadsheet may skip.
	start := len(cell) - len(strings.TrimLeft(cell, "' \t\r\n"))
	for formula := leadingFormula; cell != ""; formula, start = innerFormula, 0 {
		end := len(cell)
		if i := strings.IndexAny(cell[start:], separators); i >= 0 {
			end = start + i + 1
		}
		part := cell[:end]
		if formula.MatchString(strings.TrimLeft(part, "'")) {
			part = change(part)
		}
		out.WriteString(part)
		cell = cell[end:]
	}
	return out.String()
}
