package transfer

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// Export and -o csv use backslash escapes, but in a hand-written file with the same columns a backslash is
// literal. Nothing in a file indicates which kind it is. At the first row where this matters, the import
// therefore scans ahead for cells that only one kind of file can contain. If it finds none, it decodes the
// escapes and prints a warning.

// escapeMode records whether a file's cells contain escapes, and how certain that decision is.
type escapeMode int

const (
	undecided escapeMode = iota
	literal
	probablyLiteral
	probablyEscaped
	escaped
)

var escapeWarnings = [escaped + 1]warn.Warning{
	probablyLiteral: warn.EscapesKept.With(),
	probablyEscaped: warn.EscapesDecoded.With(),
}

// lookAhead is the maximum number of bytes that are scanned to decide whether a file uses escapes.
const lookAhead = 4 << 20

// escapeModeOf returns the escape mode that the options imply, or undecided. If flags name the columns, the
// file is not an export and is read literally.
func escapeModeOf(o *Options) escapeMode {
	switch {
	case o.Escapes:
		return escaped
	case o.Literal || o.named() || len(o.ColumnNames) > 0:
		return literal
	}
	return undecided
}

func hasForm(cell []byte) bool {
	return bytes.HasPrefix(cell, []byte("hex:")) || bytes.HasPrefix(cell, []byte("b64:"))
}

func hasEscapes(cell []byte) bool { return bytes.IndexByte(cell, '\\') >= 0 || hasForm(cell) }

// escapeLen returns the length of the CSV or JSON escape sequence at the start of text.
func escapeLen(text []byte) int {
	n := len(`\n`)
	if bytes.HasPrefix(text, []byte(`\x`)) {
		n = len(`\xHH`)
	} else if bytes.HasPrefix(text, []byte(`\u`)) {
		n = len(`\uHHHH`)
	}
	return min(n, len(text))
}

// leastDecoded returns a lower bound on the length of text after its escapes are decoded. It allows an
// oversized cell to be rejected before memory is allocated for it.
func leastDecoded(text []byte) (n int) {
	for {
		plain := bytes.IndexByte(text, '\\')
		if plain < 0 {
			return n + len(text)
		}
		n, text = n+plain+1, text[plain+escapeLen(text[plain:]):]
	}
}

// unescape decodes a cell like parse.Field, but is suitable for very long cells.
func unescape(cell []byte) ([]byte, error) {
	if string(cell) == postgresNull {
		return nil, errors.New(`\N is not an escape of export; --format postgres reads it as NULL, and --no_escapes takes cells as they stand`)
	}
	size := leastDecoded(cell)
	if hasForm(cell) && size <= len("hex:")+2*maxCell {
		b, err := parse.Field(string(cell))
		return b, badEscape(err)
	}
	if size > maxCell {
		return nil, errCellSize
	}
	out := make([]byte, 0, size)
	for {
		plain := bytes.IndexByte(cell, '\\')
		if plain < 0 {
			return append(out, cell...), nil
		}
		end := plain + escapeLen(cell[plain:])
		b, err := parse.Field(string(cell[plain:end]))
		if err != nil {
			return nil, badEscape(err)
		}
		out, cell = append(append(out, cell[:plain]...), b...), cell[end:]
	}
}

func badEscape(err error) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	if syntax, ok := errors.AsType[*parse.SyntaxError](err); ok {
		text = syntax.Text
	} else if errors.Is(err, parse.ErrIncomplete) {
		text = "it ends with a backslash"
	}
	return fmt.Errorf("%.200s; --no_escapes takes cells as they stand", text)
}

// byteCells appends the key and value cells of the most recently split row to the given slice. Doubled quotes
// are not decoded.
func (r *csvRows) byteCells(text []byte, cells [][]byte) [][]byte {
	for i, c := range r.header.cells[:min(len(r.header.cells), len(r.spans))] {
		if byteColumns[c.folded] {
			cells = append(cells, text[r.spans[i].from:r.spans[i].to])
		}
	}
	return cells
}

func (r *csvRows) hasEscapes(text []byte) bool {
	return slices.ContainsFunc(r.byteCells(text, make([][]byte, 0, 4)), hasEscapes)
}

// decideEscapes decides whether the file uses backslash escapes. It examines the given row, which has just been
// split, and the rows that follow. Afterwards it pushes all these rows back to the reader.
func (r *csvRows) decideEscapes(first textfile.Piece) escapeMode {
	if !r.mayBeFromArion() {
		r.in.Unread(first)
		return probablyLiteral
	}
	e := evidence{exportHeader: r.exportHeader}
	e.weigh(r.byteCells(first.Text, nil))
	if len(first.Text) > lookAhead {
		r.in.Unread(first)
		return e.verdict()
	}
	read := first
	read.Text = bytes.Clone(first.Text)
	for !e.exported {
		line, err := r.in.Line(maxLine)
		if err != nil { // the reader will return the error again at that position
			break
		}
		if r.split(line.Text) == nil { // export never writes multi-line rows
			e.weigh(r.byteCells(line.Text, nil))
		}
		if len(read.Text)+len(line.Text) > lookAhead {
			r.in.Unread(line)
			break
		}
		read.Text, read.End = append(append(read.Text, read.End...), line.Text...), line.End
	}
	r.in.Unread(read)
	return e.verdict()
}

func (r *csvRows) hasExportHeader() bool {
	same := func(c cell, name string) bool { return c.folded == name }
	return r.m.Model == setting.ModelRecords && slices.EqualFunc(r.header.cells, recordHeader, same) ||
		r.m.Model == setting.ModelOrdered && slices.EqualFunc(r.header.cells, orderedHeader, same)
}

// mayBeFromArion reports whether the header could have been written by Arion's export command or by -o csv. For
// an ordered table, the header must have more columns than the key and the value. For the bins model the result
// is always false, because Arion writes no importable CSV file for that model.
func (r *csvRows) mayBeFromArion() bool {
	own := func(c cell) bool { return c.folded == "indexes" || c.folded == "modifications" }
	return r.m.Model == setting.ModelRecords || r.m.Model == setting.ModelOrdered && slices.ContainsFunc(r.header.cells, own)
}

// evidence records what a file's cells indicate about whether Arion wrote the file.
type evidence struct {
	exportHeader bool
	exported     bool // some cell was almost certainly written by Arion
	typed        bool // some cell cannot have been written by Arion
}

// verdict returns the escape mode that the evidence supports. With conflicting evidence it chooses escapes,
// so that an export with a manually added row is still decoded correctly. The added row is then rejected if
// it cannot be decoded.
func (e *evidence) verdict() escapeMode {
	switch {
	case e.exported && e.exportHeader && !e.typed:
		return escaped
	case e.typed && !e.exported:
		return probablyLiteral
	}
	return probablyEscaped
}

func (e *evidence) weigh(cells [][]byte) {
	// --hex and --b64 print every cell with a prefix
	allForms := !slices.ContainsFunc(cells, func(cell []byte) bool { return !isForm(cell) })
	for i, cell := range cells {
		switch {
		case allForms || i == 0 && string(cell) == "hex:":
			e.exported = true
		case hasForm(cell):
			e.typed = true
		case bytes.IndexByte(cell, '\\') < 0:
		case !e.exportHeader && len(cell) < lookAhead && render.HasOwnBackslashes(bytes.ReplaceAll(cell, []byte(`""`), []byte(`"`))):
			e.typed = true
		default:
			e.weighEscapes(cell)
		}
	}
}

func isForm(cell []byte) bool {
	if !hasForm(cell) {
		return false
	}
	const enough = 1 << 10
	decode, digits := hex.AppendDecode, cell[len("hex:"):]
	if cell[0] == 'b' {
		decode = base64.StdEncoding.AppendDecode
	}
	_, err := decode(nil, digits[:min(len(digits), enough)])
	return err == nil
}

// weighEscapes examines the backslashes in a cell, and records whether they suggest that Arion's export command
// wrote the file. That command writes \\, \n, \r, \t, and \xHH with upper-case digits. Only \xHH is good
// evidence, because it is rare in other text, except in paths such as C:\x86.
func (e *evidence) weighEscapes(cell []byte) {
	const capitals = "0123456789ABCDEF"
	exported, allEscaped := false, len(cell) == len(`\xHH`)*bytes.Count(cell, []byte(`\x`))
	for i := 0; i < len(cell); i++ {
		if cell[i] != '\\' {
			continue
		}
		switch rest := cell[i+1:]; {
		case len(rest) > 0 && bytes.IndexByte([]byte(`\nrt`), rest[0]) >= 0:
		case len(rest) >= len("xHH") && rest[0] == 'x' && len(bytes.Trim(rest[1:3], capitals)) == 0:
			if !allEscaped && !needsEscape(rest[1:3]) && (i > 0 || !escapedStart.Match(cell)) {
				e.typed = true
				return
			}
			exported = exported || i == 0 || string(rest[1:3]) != "86"
		default:
			e.typed = true
			return
		}
		i++
	}
	e.exported = e.exported || exported
}

// escapedStart matches cells whose first character export has escaped, so that they are not mistaken for
// hex:, b64:, a Windows path or JSON.
var escapedStart = regexp.MustCompile(`^\\x(68ex:|6264:|[4-7].:\\|[57]B)`)

// needsEscape reports whether export would write the byte with these two hex digits as \xHH, because it is
// not printable ASCII or can start a spreadsheet formula.
func needsEscape(digits []byte) bool {
	var b [1]byte
	_, err := hex.Decode(b[:], digits)
	return err == nil && (b[0] < ' ' || b[0] > '~' || bytes.ContainsAny(b[:], "=+-@"))
}
