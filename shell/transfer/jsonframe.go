package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/arionkv/arion/internal/textfile"
)

// jsonFramer finds the boundaries of the documents in a JSON file. Documents are objects on one or more
// lines, optionally enclosed in an array. The framer only counts brackets, so it can continue after a
// malformed document that would stop a parser, and can limit the size of each document before it is parsed.
type jsonFramer struct {
	in       *textfile.Reader
	warnings *Findings

	piece   textfile.Piece // Text is the unread remainder
	atStart bool           // at the start of a line
	array   int64          // line on which the open array starts; 0 if none
	skipped bool           // a comment has been skipped

	// State of the document being read.
	text              []byte
	line              int64
	depth             int
	inString, escaped bool
	fault             error
	// doubtAt is the offset in text of the first continuation line that starts with a brace, or 0 if there is
	// none. doubtLine is that line's number.
	doubtAt   int
	doubtLine int64
}

var errDepth = fmt.Errorf("it is nested deeper than the limit of %d levels", maxDepth)

// next reads the next document into f.text, which is valid until the following call.
func (f *jsonFramer) next() error {
	if err := f.skipToDocument(); err != nil {
		return err
	}
	f.text, f.line, f.depth, f.inString, f.escaped, f.fault = f.text[:0], f.piece.Line, 0, false, false, nil
	f.doubtAt = 0
	wholeLine := f.array == 0 && f.piece.Text[0] != '{' // not an object, so its end cannot be found by counting brackets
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
		if continues, err := f.advanceInDocument(); !continues {
			return err
		}
	}
}

// advanceInDocument reads the next piece of input for an unfinished document, and reports whether the piece
// belongs to that document.
//
// A line that starts with a brace may begin a new document. Such a line continues the current document only if a
// value is expected at that point. If the current document is then never closed, the line is read again as a new
// document, so a truncated line does not affect later documents. Inside an array of documents, such a line ends
// the current document only if that document is already known to be malformed.
func (f *jsonFramer) advanceInDocument() (bool, error) {
	if !f.piece.More && f.inString {
		f.inString, f.escaped, f.fault = false, false, errors.New("a string is not closed at the end of its line")
	}
	if err := f.advance(); err != nil {
		if errors.Is(err, io.EOF) {
			f.unreadPossibleDocuments()
			return false, nil // the parser will report what is missing
		}
		return false, err
	}
	if !f.atStart {
		return true, nil
	}
	if bytes.HasPrefix(f.piece.Text, []byte("{")) && (f.array == 0 || f.fault != nil) {
		if !f.expectsValue() {
			f.unreadPossibleDocuments()
			return false, nil
		}
		if f.doubtAt == 0 {
			f.doubtAt, f.doubtLine = len(f.text)+1, f.piece.Line
		}
	}
	f.text = append(f.text, '\n')
	return true, nil
}

// expectsValue reports whether the document is valid so far and ends at a point where a value can start.
func (f *jsonFramer) expectsValue() bool {
	text := bytes.TrimSpace(f.text)
	return f.fault == nil && bytes.ContainsAny(text[len(text)-1:], ",[:")
}

// unreadPossibleDocuments truncates a malformed document before the first continuation line that starts with a brace,
// and unreads the rest, which may contain separate documents.
func (f *jsonFramer) unreadPossibleDocuments() {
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

// scan returns the number of bytes of text that belong to the current document, and whether the document ends
// there.
func (f *jsonFramer) scan(text []byte) (n int, done bool) {
	for i := f.skipString(text, 0); i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			f.inString = true
			i = f.skipString(text, i+1) - 1
		case c == '{' || c == '[':
			if f.depth++; f.depth > maxDepth {
				f.fault = errDepth
			}
		case f.depth == 0 && (c == ',' || c == ']'): // end of an array element that is not an object
			return i, true
		case c == '}' || c == ']':
			if f.depth--; f.depth <= 0 {
				return i + 1, true
			}
		}
	}
	return len(text), false
}

// skipString returns the offset at which the open string ends, if there is one, or the length of text if the string
// continues. It starts at the offset i.
func (f *jsonFramer) skipString(text []byte, i int) int {
	for ; f.inString && i < len(text); i++ {
		if f.escaped {
			f.escaped = false
			continue
		}
		for i < len(text)-1 && text[i] != '"' && text[i] != '\\' {
			i++
		}
		f.inString, f.escaped = text[i] != '"', text[i] == '\\'
	}
	return i
}

// skipToDocument skips white space, commas, comments and the brackets of an array of documents.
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
			f.warnings.skip(f.piece.Line, remark("skipped, because it is a comment"))
			inComment, f.skipped = true, true
		default:
			return nil
		}
	}
}
