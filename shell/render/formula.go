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

// CSVField writes a key or value for a CSV file. It is EscapeField, with further escapes where a
// spreadsheet would see a formula, or where import would take the escapes for plain text.
func CSVField(b []byte) string {
	text := EscapeField(b, false)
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
		rest := strings.TrimLeft(part, ` "`)
		sign, size := utf8.DecodeRuneInString(rest)
		if strings.ContainsRune(formulaSigns, sign) && !plainNumber.MatchString(rest) {
			parts[i] = part[:len(part)-len(rest)] + string(appendHexEscapes(nil, []byte(rest[:size]))) + rest[size:]
		}
	}
	return strings.Join(parts, ";")
}
