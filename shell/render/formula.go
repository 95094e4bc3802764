package render

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"unicode/utf8"
)

// formulaSigns begin a formula in a spreadsheet. East Asian versions accept the wide forms too.
const formulaSigns = "=+-@＝＋－＠"

var plainNumber = regexp.MustCompile(`^[+-](\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)

// scriptMarks are the spaces and joiners that belong to ordinary text, as in Japanese names and Persian words.
const scriptMarks = "\u00a0\u1680\u180e\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a" +
	"\u200b\u200c\u200d\u202f\u205f\u2060\u3000"

// scriptMarksRestorer undoes their escapes. It passes over an escaped backslash, which begins no further escape.
var scriptMarksRestorer = func() *strings.Replacer {
	pairs := []string{`\\`, `\\`}
	for _, r := range scriptMarks {
		pairs = append(pairs, string(appendHexEscapes(nil, []byte(string(r)))), string(r))
	}
	return strings.NewReplacer(pairs...)
}()

// safeProse is SafeText for the fields of documents, which keep their scriptMarks.
func safeProse(text []byte) string {
	quoted := AppendQuoted(nil, text)
	return unquoter.Replace(scriptMarksRestorer.Replace(string(quoted[1 : len(quoted)-1])))
}

// MayBeFormula reports whether a spreadsheet could run a cell of CSV that has no escapes.
func MayBeFormula(cell string) bool {
	cell = strings.TrimSpace(cell)
	return defuse(cell) != cell
}

// CSVField writes a key or value for a CSV file. It is EscapeField, with further escapes where a
// spreadsheet would see a formula, or where import would take the escapes for plain text. The spaces and joiners of
// other scripts are not escaped.
func CSVField(b []byte) string {
	text := EscapeField(b, false)
	if strings.Contains(text, `\x`) {
		text = scriptMarksRestorer.Replace(text)
	}
	if strings.Contains(text, `\`) && HasOwnBackslashes([]byte(text)) {
		text = string(appendHexEscapes(nil, []byte(text[:1]))) + text[1:]
	}
	return defuse(text)
}

// HasOwnBackslashes reports whether a cell, although it is valid as escaped text, is more likely a
// Windows path such as C:\new\table, or JSON with escapes of its own.
func HasOwnBackslashes(cell []byte) bool {
	if len(cell) < len(`C:\`) || bytes.Contains(cell, []byte(`\\`)) || bytes.Contains(cell, []byte(`\x`)) {
		return false
	}
	letter := cell[0] | ' '
	return 'a' <= letter && letter <= 'z' && string(cell[1:3]) == `:\` || (cell[0] == '{' || cell[0] == '[') && json.Valid(cell)
}

// defuse escapes the sign with which a cell would begin a formula. A semicolon counts as the start
// of a cell too, because spreadsheets in many countries split there.
func defuse(cell string) string {
	if !strings.ContainsAny(cell, formulaSigns) {
		return cell
	}
	parts := strings.Split(cell, ";")
	for i, part := range parts {
		rest := strings.TrimLeft(part, ` "`+scriptMarks)
		sign, size := utf8.DecodeRuneInString(rest)
		if strings.ContainsRune(formulaSigns, sign) && !plainNumber.MatchString(rest) {
			parts[i] = part[:len(part)-len(rest)] + string(appendHexEscapes(nil, []byte(rest[:size]))) + rest[size:]
		}
	}
	return strings.Join(parts, ";")
}
