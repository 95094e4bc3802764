// Package render prints results: bytes, tables and JSON. What it prints as
// bytes, package parse reads back.
//
// A command describes its columns with a Shape, calls Printer.Begin and passes typed values to the
// Result, without knowing the output format. There are three writers: aligned tables (table.go),
// one JSON object per command (json.go), and the row-by-row formats (lines.go). Filtering, sorting
// and column selection wrap any of them (view.go). Types such as Bytes and Size let each writer
// choose its own representation of a value.
package render

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ByteForm chooses how keys and values are written.
type ByteForm string

// The forms. All but raw can be pasted back as an argument.
const (
	Quoted    ByteForm = "quoted"     // "printable text, \xHH for the rest"
	EscapeAll ByteForm = "escape_all" // "\x61\x62": every byte escaped
	Hex       ByteForm = "hex"        // hex:6162
	Base64    ByteForm = "b64"        // b64:YWI=
	Raw       ByteForm = "raw"        // the bytes themselves, for pipes
)

// Append writes b in the form.
func (f ByteForm) Append(dst, b []byte) []byte {
	switch f {
	case Raw:
		return append(dst, b...)
	case Hex:
		return hex.AppendEncode(append(dst, "hex:"...), b)
	case Base64:
		return base64.StdEncoding.AppendEncode(append(dst, "b64:"...), b)
	case EscapeAll:
		return append(appendHexEscapes(append(dst, '"'), b), '"')
	default:
		return AppendQuoted(dst, b)
	}
}

// AppendQuoted writes b in double quotes: printable UTF-8 as it is, every
// other byte as an escape. The result holds no control character, and nothing
// that changes how a terminal orders or shows text.
func AppendQuoted(dst, b []byte) []byte {
	dst = append(slices.Grow(dst, 2*len(b)+len(`""`)), '"')
	for rest := b; ; {
		if len(rest) > 0 && rest[0] < utf8.RuneSelf {
			dst, rest = quotedClasses.appendPlain(dst, rest)
		}
		r, size := utf8.DecodeRune(rest)
		switch {
		case size == 0:
			return append(dst, '"')
		case r == '\n' || r == '\t' || r == '\r':
			dst = append(dst, '\\', shortEscapes[r])
		case size > 1 && printable().has(r), r == joiner && endsSymbol(b[:len(b)-len(rest)]) && beginsSymbol(rest[size:]):
			dst = append(dst, rest[:size]...)
		default:
			dst = appendHexEscapes(dst, rest[:size])
		}
		rest = rest[size:]
	}
}

// joiner makes one emoji of two. Anywhere else it would hide in the text.
const joiner = '\u200d'

// endsSymbol reports whether the last character of b may be a part of an emoji.
func endsSymbol(b []byte) bool {
	r, size := utf8.DecodeLastRune(b)
	return size > 0 && unicode.In(r, unicode.So, unicode.Sk, unicode.Mn)
}

func beginsSymbol(b []byte) bool {
	r, size := utf8.DecodeRune(b)
	return size > 1 && unicode.Is(unicode.So, r)
}

// EscapeField writes b for a cell of a table without quotes: printable UTF-8 as it
// is, the rest and the backslash as escapes. parse.Field undoes it.
func EscapeField(b []byte, all bool) string {
	if all {
		return string(appendHexEscapes(nil, b))
	}
	quoted := AppendQuoted(nil, b)
	text := strings.ReplaceAll(string(quoted[1:len(quoted)-1]), `\"`, `"`)
	if form, _, ok := strings.Cut(text, ":"); ok && (form == "hex" || form == "b64") {
		return string(appendHexEscapes(nil, b[:1])) + text[1:] // text, not a form
	}
	return text
}

func appendHexEscapes(dst, b []byte) []byte {
	const digits = "0123456789ABCDEF"
	for _, c := range b {
		dst = append(dst, '\\', 'x', digits[c>>4], digits[c&15])
	}
	return dst
}

// Cut shortens b to limit bytes, not inside a character, and tells what was
// left out, as in "... (+12.3 KB)". A limit of 0 keeps everything.
func Cut(b []byte, limit int) (head []byte, note string) {
	if limit <= 0 || len(b) <= limit {
		return b, ""
	}
	end := limit
	for end > limit-utf8.UTFMax && end > 0 && !utf8.RuneStart(b[end]) {
		end--
	}
	return b[:end], "... (+" + HumanBytes(int64(len(b)-end)) + ")"
}

// HumanBytes writes a size with a unit, as in 12.3 KB.
func HumanBytes(n int64) string {
	if n < 1024 {
		return strconv.FormatInt(n, 10) + " B"
	}
	value, unit := float64(n)/1024, 0
	for value >= 1024 && unit < len("KMGTPE")-1 {
		value, unit = value/1024, unit+1
	}
	return fmt.Sprintf("%.1f %cB", value, "KMGTPE"[unit])
}

// SafeText makes text of unknown origin, such as a server's hint, fit for a
// terminal: control characters become escapes.
func SafeText(text string) string {
	quoted := AppendQuoted(nil, []byte(text))
	if len(quoted) == len(text)+len(`""`) { // nothing was escaped
		return text
	}
	return unquoter.Replace(string(quoted[1 : len(quoted)-1]))
}

// unquoter undoes the two escapes that are needed only inside quotes.
var unquoter = strings.NewReplacer(`\"`, `"`, `\\`, `\`)
