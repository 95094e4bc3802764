package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/arionkv/arion/internal/textfile"
)

// jsonFramer finds the documents of a JSON file: objects on a line each or over several, with or
// without an array around them. It only counts brackets, which lets it go on after a document that a
// parser would give up on, and bound the size of each before it is parsed.
type jsonFramer struct {
	in       *textfile.Reader
	warnings *warnings

	piece   textfile.Piece // Text is what is left of it
	atStart bool           // of a line
	array   int64          // the line where the open array begins; 0 = none
	skipped bool           // a comment

	// The document that is being read.
	text              []byte
	line              int64
	depth             int
	inString, escaped bool
	fault             error
	// doubtAt is the offset in text of the first further line that begins with a brace, or 0. doubtLine is its number.
	doubtAt   int
	doubtLine int64
}

var errDepth = fmt.Errorf("it is nested deeper than the limit of %d levels", maxDepth)

// next reads a document into text, which is valid until the next call.
func (f *jsonFramer) next() error {
	if err := f.skipToDocument(); err != nil {
		return err
	}
	f.text, f.line, f.depth, f.inString, f.escaped, f.fault = f.text[:0], f.piece.Line, 0, false, false, nil
	f.doubtAt = 0
	wholeLine := f.array == 0 && f.piece.Text[0] != '{' // no object: there is no telling where it ends
	for {
		n, done := len(f.piece.Text), false
		if !wholeLine {
			n, done = f.scan(f.piece.Text)
		}
		if len(f.text)+n > maxLine {
			return fmt.Errorf("line %d: the document is longer than the limit of %d MiB", f.line, maxLine>>20)
		}
		f.text, f.piece.Text, f.atStart = textfile.Append(f.text, f.piece.Text[:n], maxLine+1), f.piece.Text[n:], false
		if done || !f.piece.More && (wholeLine || f.depth == 0) {
			return nil
		}
		if goesOn, err := f.advanceInDocument(); !goesOn {
			return err
		}
	}
}

// advanceInDocument reads the next piece of an unfinished document, and reports whether it belongs to
// it. A line that begins with a brace does so only where a value may follow, and is read again if the document then
// stays open. So a line that was cut off costs only itself. Within an array of documents, such a line ends a document
// only once that is known to be broken.
func (f *jsonFramer) advanceInDocument() (bool, error) {
	if !f.piece.More && f.inString {
		f.inString, f.escaped, f.fault = false, false, errors.New("a string is not closed at the end of its line")
	}
	if err := f.advance(); err != nil {
		if errors.Is(err, io.EOF) {
			f.giveBackDoubted()
			return false, nil // the parser says what is missing
		}
		return false, err
	}
	if !f.atStart {
		return true, nil
	}
	if bytes.HasPrefix(f.piece.Text, []byte("{")) && (f.array == 0 || f.fault != nil) {
		if !f.expectsValue() {
			f.giveBackDoubted()
			return false, nil
		}
		if f.doubtAt == 0 {
			f.doubtAt, f.doubtLine = len(f.text)+1, f.piece.Line
		}
	}
	f.text = append(f.text, '\n')
	return true, nil
}

// expectsValue reports whether the document is sound so far, and ends where a value can begin.
func (f *jsonFramer) expectsValue() bool {
	text := bytes.TrimSpace(f.text)
	return f.fault == nil && bytes.ContainsAny(text[len(text)-1:], ",[:")
}

// giveBackDoubted ends a broken document before the lines that may be documents of their own.
func (f *jsonFramer) giveBackDoubted() {
	if f.doubtAt == 0 {
		return
	}
	if len(f.piece.Text) > 0 {
		f.piece.Text = bytes.Clone(f.piece.Text)
		f.in.Unread(f.piece)
	}
	f.in.Unread(textfile.Piece{Line: f.doubtLine, Text: bytes.Clone(f.text[f.doubtAt:]), End: "\n"})
	f.text = f.text[:f.doubtAt-1]
	f.piece = textfile.Piece{}
	f.doubtAt, f.fault = 0, nil
}

func (f *jsonFramer) advance() (err error) {
	f.atStart = !f.piece.More
	f.piece, err = f.in.Piece()
	return err
}

// scan returns how much of text belongs to the document, and whether that ends it.
func (f *jsonFramer) scan(text []byte) (n int, done bool) {
	for i, c := range text {
		switch {
		case f.escaped:
			f.escaped = false
		case f.inString:
			f.inString, f.escaped = c != '"', c == '\\'
		case c == '"':
			f.inString = true
		case c == '{' || c == '[':
			if f.depth++; f.depth > maxDepth {
				f.fault = errDepth
			}
		case f.depth == 0 && (c == ',' || c == ']'): // behind an element that is no object
			return i, true
		case c == '}' || c == ']':
			if f.depth--; f.depth <= 0 {
				return i + 1, true
			}
		}
	}
	return len(text), false
}

// skipToDocument passes over blanks, commas, comments and the brackets of an array of documents.
func (f *jsonFramer) skipToDocument() error {
	for inComment := false; ; {
		rest := bytes.TrimLeft(f.piece.Text, " \t,\ufeff\x1a")
		switch f.piece.Text = rest; {
		case len(rest) == 0 || inComment:
			inComment = inComment && f.piece.More
			err := f.advance()
			if errors.Is(err, io.EOF) && f.array > 0 {
				return fmt.Errorf("the array that begins in line %d is not closed: the file was cut off, or a bracket is missing", f.array)
			}
			if err != nil {
				return err
			}
		case rest[0] == '[' && f.array == 0:
			f.array, f.piece.Text = f.piece.Line, rest[1:]
		case rest[0] == ']' && f.array > 0:
			f.array, f.piece.Text = 0, rest[1:]
		case textfile.IsFence(rest):
			inComment = true
		case bytes.HasPrefix(rest, []byte("//")):
			f.warnings.skip(f.piece.Line, "skipped, because it is a comment")
			inComment, f.skipped = true, true
		default:
			return nil
		}
	}
}
