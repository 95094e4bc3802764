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
)

// Export and -o csv write bytes with backslash escapes, while in a file of the same columns that a
// person has written, a backslash is a backslash. Nothing marks either kind. So at the first row where
// it matters, the rows from there on are searched for cells that only one kind can have. If there are
// none, the escapes are undone, and a warning says so.

// escapeMode says whether the cells of a file have escapes, and how certain that is.
type escapeMode int

const (
	undecided escapeMode = iota
	literal
	probablyLiteral
	probablyEscaped
	escaped
)

var escapeWarnings = [escaped + 1]string{
	probablyLiteral: "a backslash, hex: or b64: is stored as it stands, because export did not write this file; --escapes decodes them",
	probablyEscaped: `an escape such as \n, \xHH or hex: was decoded; --no_escapes stores the cells as they stand`,
}

// lookAhead bounds the text that is searched.
const lookAhead = 4 << 20

// escapeModeOf returns what the options settle. A file whose columns have to be named is not an export.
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

// escapeLen is the length of the escape with which text begins, in CSV or JSON.
func escapeLen(text []byte) int {
	n := len(`\n`)
	if bytes.HasPrefix(text, []byte(`\x`)) {
		n = len(`\xHH`)
	} else if bytes.HasPrefix(text, []byte(`\u`)) {
		n = len(`\uHHHH`)
	}
	return min(n, len(text))
}

// leastDecoded is a lower bound for the length of text once its escapes are undone. It lets a cell be
// refused before memory is taken for it.
func leastDecoded(text []byte) (n int) {
	for {
		plain := bytes.IndexByte(text, '\\')
		if plain < 0 {
			return n + len(text)
		}
		n, text = n+plain+1, text[plain+escapeLen(text[plain:]):]
	}
}

// unescape is parse.Field for a cell that may be very long.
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

// byteCells returns the keys and values of the row that has just been split, with quotes still doubled.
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

// decideEscapes weighs the row first, which has just been split, and those that follow. It gives them
// all back to be read again.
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
		if err != nil { // it is repeated when its turn comes
			break
		}
		if r.split(line.Text) == nil { // export writes no row of several lines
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

// mayBeFromArion reports whether export or -o csv can have written the header. For an ordered table
// both write more than key and value, and for bins neither writes a file that can be imported.
func (r *csvRows) mayBeFromArion() bool {
	own := func(c cell) bool { return c.folded == "indexes" || c.folded == "modifications" }
	return r.m.Model == setting.ModelRecords || r.m.Model == setting.ModelOrdered && slices.ContainsFunc(r.header.cells, own)
}

// evidence is what the cells of a file say of its writer.
type evidence struct {
	exportHeader bool
	exported     bool // a cell is unlikely from anybody but Arion
	typed        bool // a cell is not from Arion
}

// verdict prefers escapes, so that an export to which a row has been added keeps its bytes. That row
// is then rejected if it cannot be decoded.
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
	allForms := !slices.ContainsFunc(cells, func(cell []byte) bool { return !isForm(cell) }) // as --hex and --b64 print rows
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

// weighEscapes looks at the backslashes of a cell. Export writes \\, \n, \r, \t and \xHH in capitals.
// Only the last is rare in other text, unless it is a path such as C:\x86.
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

// escapedStart matches the cells whose first character export escapes so that they are not taken for
// hex:, b64:, a Windows path or JSON.
var escapedStart = regexp.MustCompile(`^\\x(68ex:|6264:|[4-7].:\\|[57]B)`)

// needsEscape reports whether export writes the byte with these two digits as \xHH: it is not
// printable ASCII, or it can begin a formula.
func needsEscape(digits []byte) bool {
	var b [1]byte
	_, err := hex.Decode(b[:], digits)
	return err == nil && (b[0] < ' ' || b[0] > '~' || bytes.ContainsAny(b[:], "=+-@"))
}
