package render

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"unicode/utf8"
)

// formulaSigns are the characters that start a formula in a spreadsheet. East Asian versions also accept the
// full-width forms.
const formulaSigns = "=+-@＝＋－＠"

var plainNumber = regexp.MustCompile(`^[+-](\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)

// scriptMarks are the Unicode spaces and joiners that occur in ordinary text, for example in Japanese names
// and Persian words.
const scriptMarks = "\u00a0\u1680\u180e\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a" +
	"\u200b\u200c\u200d\u202f\u205f\u2060\u3000"

// scriptMarksRestorer unescapes the characters in scriptMarks. It skips escaped backslashes, so that they are
// not mistaken for the start of another escape.
var scriptMarksRestorer = func() *strings.Replacer {
	pairs := []string{`\\`, `\\`}
	for _, r := range scriptMarks {
		pairs = append(pairs, string(appendHexEscapes(nil, []byte(string(r)))), string(r))
	}
	return strings.NewReplacer(pairs...)
}()

// safeProse is like SafeText, but leaves the characters in scriptMarks unescaped. It is used for the fields
// of documents.
func safeProse(text []byte) string {
	quoted := AppendQuoted(nil, text)
	return unquoter.Replace(scriptMarksRestorer.Replace(string(quoted[1 : len(quoted)-1])))
}

// MayBeFormula reports whether a spreadsheet could evaluate the unescaped CSV cell as a formula.
func MayBeFormula(cell string) bool {
	cell = strings.TrimSpace(cell)
	return defuse(cell) != cell
}

// CSVField encodes a key or value for a CSV file. It is like EscapeField, but adds escapes in two more cases: if
// a spreadsheet would evaluate the cell as a formula, and if the import command would treat the cell's escape
// sequences as literal text. Unicode spaces and joiners are not escaped.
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

// HasOwnBackslashes reports whether the backslashes in cell are probably literal, even though they form valid
// escapes. That is the case for a Windows path such as C:\new\table, and for JSON with its own escapes.
func HasOwnBackslashes(cell []byte) bool {
	if len(cell) < len(`C:\`) || bytes.Contains(cell, []byte(`\\`)) || bytes.Contains(cell, []byte(`\x`)) {
		return false
	}
	letter := cell[0] | ' '
	return 'a' <= letter && letter <= 'z' && string(cell[1:3]) == `:\` || (cell[0] == '{' || cell[0] == '[') && json.Valid(cell)
}

// defuse escapes the character that would make a spreadsheet treat cell as a formula. Text after a semicolon
// is checked too, because spreadsheets in many locales split cells at semicolons.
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
