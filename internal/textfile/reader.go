package textfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

const (
	// pieceSize is the maximum number of bytes that Reader.Piece consumes at a time.
	pieceSize = 64 << 10
	// longLine is the line length above which a buffer of the full size limit is allocated. Growing the buffer
	// gradually would use several times the line's size, whereas untouched pages cost nothing.
	longLine = 4 << 20
	// endOfFile is Ctrl-Z, which DOS and the Windows copy command append to a text file.
	endOfFile = "\x1a"
)

// Piece is a line, or a part of a long one.
type Piece struct {
	Line int64  // line number, starting at 1
	Text []byte // excludes End; valid until the next read
	End  string // "\n", "\r\n" or "\r"; empty if More is set or the file ends here
	More bool   // the line continues in the next piece
}

// Reader reads a text file as UTF-8. After an error, all further reads return the same error. The end of the
// file is reported as io.EOF.
type Reader struct {
	scanner *bufio.Scanner
	// encoding is the name of the file's encoding. startsWithZeros is true if the first line has a zero byte.
	encoding        string
	startsWithZeros bool

	line  int64   // line number of the scanner's next piece
	again []Piece // stack of pieces pushed back by Unread
	long  []byte  // buffer for lines that span several pieces
	err   error
}

// NewReader returns a Reader for r, which may be compressed. encoding is a name such as "windows-1251", or
// Raw, or empty for UTF-8. A byte order mark overrides any name except Raw.
func NewReader(r io.Reader, encoding string) (*Reader, error) {
	in, err := Decompress(r)
	if err != nil {
		return nil, err
	}
	text, name, err := decode(in, encoding)
	if err != nil {
		return nil, err
	}
	t := &Reader{line: 1, encoding: name}
	t.scanner = bufio.NewScanner(text)
	t.scanner.Buffer(make([]byte, 0, 2*pieceSize), 2*pieceSize)
	t.scanner.Split(splitPieces)
	return t, nil
}

// splitPieces is a bufio.SplitFunc that splits after each line ending, or at a character boundary after about
// pieceSize bytes. The result does not depend on how the input is divided into reads.
func splitPieces(data []byte, atEOF bool) (int, []byte, error) {
	text, end := cutLine(data[:min(len(data), pieceSize+1)])
	n := len(text) + len(end)
	switch {
	case len(text) >= pieceSize && len(data) > pieceSize:
		for n = pieceSize; n > pieceSize-utf8.UTFMax && !utf8.RuneStart(data[n]); {
			n--
		}
	case n == 0, !atEOF && n == len(data) && (end == "" || end == "\r"): // an LF may follow
		return 0, nil, nil
	}
	return n, data[:n], nil
}

// cutLine returns the first line of data and its line ending, which is empty if data contains none.
func cutLine(data []byte) (text []byte, end string) {
	// Search in blocks, so that a file without any LF, or without any CR, is not scanned to the end for every
	// line.
	const block = 512
	for from := 0; from < len(data); from += block {
		part := data[from:min(len(data), from+block)]
		lf := bytes.IndexByte(part, '\n')
		if lf >= 0 {
			part = part[:lf]
		}
		switch cr := bytes.IndexByte(part, '\r'); {
		case cr >= 0 && bytes.HasPrefix(data[from+cr:], []byte("\r\n")):
			return data[:from+cr], "\r\n"
		case cr >= 0:
			return data[:from+cr], "\r"
		case lf >= 0:
			return data[:from+lf], "\n"
		}
	}
	return data, ""
}

// Piece returns the next line, or the next part of a long one.
func (r *Reader) Piece() (Piece, error) {
	if len(r.again) > 0 {
		return r.reread(), nil
	}
	if r.err != nil {
		return Piece{}, r.err
	}
	scanned := r.scanner.Scan()
	text, end := cutLine(r.scanner.Bytes())
	if !scanned || (end == "" && r.scanner.Err() != nil) { // discard a partial line that precedes a read error
		r.err = cmp.Or(r.scanner.Err(), io.EOF)
		return Piece{}, r.err
	}
	if r.line == 1 && bytes.IndexByte(text, 0) >= 0 {
		r.startsWithZeros = true
	}
	p := Piece{Line: r.line, Text: text, End: end, More: end == "" && len(text) >= pieceSize-utf8.UTFMax}
	if end != "" {
		r.line++
	} else if !p.More && r.encoding != Raw {
		p.Text = bytes.TrimRight(p.Text, endOfFile)
	}
	return p, nil
}

// Unread pushes p back, to be read before any text that was pushed back earlier. p.Text may contain several
// lines, and p.Line is the number of the first. The text must not be modified until it has been read again;
// the text of the latest read can be pushed back without copying.
func (r *Reader) Unread(p Piece) { r.again = append(r.again, p) }

func (r *Reader) reread() Piece {
	held := &r.again[len(r.again)-1]
	p := *held
	text, end := cutLine(p.Text)
	if end == "" {
		r.again = r.again[:len(r.again)-1]
		return p
	}
	held.Line, held.Text = p.Line+1, p.Text[len(text)+len(end):]
	return Piece{Line: p.Line, Text: text, End: end}
}

// Line returns the next complete line. If the line is longer than limit bytes, Line returns an error without
// reading the rest of it.
func (r *Reader) Line(limit int) (Piece, error) {
	line, err := r.Piece()
	if err != nil || !line.More && len(line.Text) <= limit {
		return line, err
	}
	r.long = r.long[:0]
	for p := line; ; {
		if len(r.long)+len(p.Text) > limit {
			r.again, r.err = nil, fmt.Errorf("line %d is longer than the limit of %d MiB", line.Line, limit>>20)
			return Piece{}, r.err
		}
		if r.long = Append(r.long, p.Text, limit); !p.More {
			return Piece{Line: line.Line, Text: r.long, End: p.End}, nil
		}
		if p, err = r.Piece(); err != nil && !errors.Is(err, io.EOF) {
			return Piece{}, err
		}
	}
}

// Append is like append, for a buffer that may grow up to limit bytes. Once the buffer exceeds longLine, it
// allocates the full limit at once.
func Append(buffer, text []byte, limit int) []byte {
	if n := len(buffer) + len(text); n > cap(buffer) && n > longLine {
		buffer = append(make([]byte, 0, limit), buffer...)
	}
	return append(buffer, text...)
}

// ReadAll reads a small file, and returns it as UTF-8 with LF line endings. It fails if the text exceeds
// limit bytes.
func ReadAll(in io.Reader, limit int) ([]byte, error) {
	r, err := NewReader(in, "")
	if err != nil {
		return nil, err
	}
	var all []byte
	for {
		line, err := r.Line(limit)
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, err
		}
		if err := r.Check(line.Text); err != nil {
			return nil, fmt.Errorf("line %d: %w; save the file as UTF-8", line.Line, err)
		}
		if all = append(append(all, line.Text...), '\n'); len(all) > limit {
			return nil, fmt.Errorf("line %d: the file is larger than the limit of %d MiB", line.Line, limit>>20)
		}
	}
}

// IsFence reports whether a line opens or closes a Markdown code block. Such lines occur in files that were
// copied from a web page or a chat.
func IsFence(line []byte) bool {
	rest, ok := bytes.CutPrefix(line, []byte("```"))
	return ok && len(bytes.TrimFunc(rest, func(r rune) bool { return r == ' ' || 'a' <= r && r <= 'z' })) == 0
}
