// Package parse turns what is typed into words. The same rules serve the
// prompt, scripts and -e, and undo exactly what package render prints.
//
//	bare              letters up to a blank; \ escapes as in double quotes
//	"double quoted"   \n \r \t \0 \\ \" \' \xHH \uHHHH
//	'single quoted'   every byte as it stands
//	--flag="a b"      quotes begin a word, or the value of a flag; not inside
//	{"a": [1, 2]}     JSON, as it stands; see json.go
//	;                 ends a command
//	# at a word start comments the rest of the line out
//
// A backslash, an open quote or open JSON at the end of a line asks for another line.
package parse

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// ErrIncomplete means that the text may go on in the next line: a quote is
// open or the last byte is a backslash.
var ErrIncomplete = errors.New("the line is incomplete: a quote is open or the line ends with a backslash")

// Word is one argument.
type Word struct {
	Text string // the bytes meant, escapes undone
	// Literal is set for a word with quotes, escapes or variables (see protect). It is never taken
	// for a flag or for one of the forms that Bytes knows.
	Literal bool
	// literalFrom is the offset in Text from which a flag is literal, as in --flag=${name}, or 0.
	literalFrom int
}

// protect makes a word literal, or the rest of it if it begins like a flag. typed is the text
// before its first quote, escape or variable. A colon there keeps a form, as in hex:${name}: only
// the text of a script may select one, never the value of a variable.
func (w *Word) protect(typed string) {
	if len(typed) > 1 && typed[0] == '-' {
		w.literalFrom = len(typed)
	} else {
		w.Literal = !strings.Contains(typed, ":")
	}
}

// Texts gives the text of each word.
func Texts(words []Word) []string {
	texts := make([]string, len(words))
	for i, w := range words {
		texts[i] = w.Text
	}
	return texts
}

// SyntaxError is a mistake at a place of the line.
type SyntaxError struct {
	At   int // byte offset
	Text string
}

func (e *SyntaxError) Error() string { return fmt.Sprintf("%s at byte %d", e.Text, e.At) }

// Line splits text into commands of words. Empty commands are left out.
func Line(text string) ([][]Word, error) { return Expand(text, nil) }

// Expand is Line with variables: ${name} stands for a value, except in single quotes. The value
// stays within its word, whatever blanks or semicolons it has. With a nil map nothing is replaced.
//
// After an error no commands are returned, so that no part of a faulty line is run.
func Expand(text string, variables map[string]string) ([][]Word, error) {
	return (&scanner{text: text, variables: variables}).commands()
}

// Abridge returns a text after which further lines are read in the same way as after the given text. The result is
// short if the text ends in a quote, a continued line or a statement. A caller that adds one line at a time to a long
// command can therefore find the command's end without parsing its earlier lines again.
func Abridge(text string, variables map[string]string) string {
	s := scanner{text: text, variables: variables}
	_, _ = s.commands() // only the final state matters
	return cmp.Or(s.abridged, text)
}

func (s *scanner) commands() (commands [][]Word, _ error) {
	for {
		words, err := s.command()
		if err != nil {
			return nil, err
		}
		if len(words) > 0 {
			commands = append(commands, words)
		}
		if s.at >= len(s.text) {
			return commands, nil
		}
		s.at++ // the semicolon or the end of a line
		if ChangeLead(Texts(words)) > 0 && s.text[s.at-1] == ';' {
			if err := s.refuseFlagAsComment(); err != nil {
				return nil, err
			}
		}
	}
}

// scanner is a position in the input. Its methods start at text[at] and advance past what they
// consume; those that take out append the decoded bytes to it.
type scanner struct {
	text      string
	at        int
	variables map[string]string
	// ordinaryUntil is the end of a text that resembles JSON but is read as words. It is not examined again.
	ordinaryUntil int
	// open is the quote or backslash that was open at the end of the text.
	open string
	// abridged is the result of Abridge, if the text ends in a state that a shorter text can express.
	abridged string
}

func (s *scanner) atVariable() bool {
	return s.variables != nil && strings.HasPrefix(s.text[s.at:], "${")
}

// variable reads ${name}. An unknown name is an error, since an empty key or bound in its place
// could select far more records than were meant. The value is not scanned again.
func (s *scanner) variable(out []byte) ([]byte, error) {
	name, _, closed := strings.Cut(s.text[s.at+2:], "}")
	value, known := s.variables[name]
	if !closed || !known {
		return nil, &SyntaxError{At: s.at, Text: "there is no such variable; --var NAME=VALUE sets one"}
	}
	s.at += len(name) + len("${}")
	return append(out, value...), nil
}

// command reads words up to a semicolon, a line end or the end of the text.
func (s *scanner) command() ([]Word, error) {
	s.skipBlanks()
	s.at += len(sqlComment.FindString(s.text[s.at:]))
	words := s.shortcut()
	for {
		s.skipBlanks()
		if s.at >= len(s.text) || s.text[s.at] == ';' || s.text[s.at] == '\n' {
			return words, nil
		}
		word, err := s.argument(words)
		if err != nil {
			// Further words are read differently after the first few, which may begin a statement.
			if strings.ContainsAny(s.open, `"'`) || (s.open != "" && len(words) >= longestLead) {
				s.abridged = strings.Repeat("x ", longestLead) + s.open
			}
			return nil, err
		}
		words = append(words, word)
		s.joinLead(words)
		if len(words) <= longestLead && BeginsStatement(Texts(words)) {
			rest, err := (&statementReader{scanner: s}).readAll()
			return append(words, rest...), err
		}
	}
}

func (s *scanner) skipBlanks() {
	for s.at < len(s.text) {
		switch c := s.text[s.at]; {
		case c == ' ' || c == '\t' || c == '\r':
			s.at++
		case strings.HasPrefix(s.text[s.at:], "\\\n"):
			s.at += 2
		case c == '#':
			comment, _, _ := strings.Cut(s.text[s.at:], "\n")
			s.at += len(comment)
		default:
			return
		}
	}
}

// word reads one word, which may combine quoted, escaped and bare parts. A quote after a bare
// character is an error, except in --flag="value". Otherwise an expression such as a="1" would
// silently lose its quotes.
func (s *scanner) word() (Word, error) {
	word, flag := Word{}, s.text[s.at] == '-'
	var out []byte
	for protected := false; ; {
		typed := s.bare()
		out = append(out, typed...)
		if s.endsWord(s.at) {
			word.Text = string(out)
			return word, nil
		}
		quote := s.text[s.at] == '"' || s.text[s.at] == '\''
		if quote && typed != "" && !(flag && strings.HasSuffix(typed, "=")) {
			return Word{}, &SyntaxError{At: s.at, Text: "unexpected quote inside a word; quote the whole word, as in '{\"a\":1}', or put a \\ before the quote"}
		}
		if !protected && !strings.HasPrefix(s.text[s.at:], "\\\n") {
			word.protect(string(out))
			protected = true
		}
		var err error
		opening := s.text[s.at : s.at+1]
		if opening == `\` && len(out) > 0 {
			opening = `x\`
		}
		if out, err = s.special(out); err != nil {
			s.noteOpen(opening, err)
			return Word{}, err
		}
	}
}

// noteOpen records the text that opens the state in which the scanner has stopped, if err means that it needs another
// line.
func (s *scanner) noteOpen(opening string, err error) {
	if !errors.Is(err, ErrIncomplete) {
		return
	}
	s.open = opening
	if opening == `"` && s.at < len(s.text) { // the scanner has stopped at a final backslash
		s.open += `\`
	}
}

const wordEnds = " \t\r\n;"

func (s *scanner) endsWord(at int) bool {
	return at == len(s.text) || strings.IndexByte(wordEnds, s.text[at]) >= 0
}

// bare reads the characters that stand for themselves outside quotes, which may be none.
func (s *scanner) bare() string {
	start := s.at
	for s.at < len(s.text) && strings.IndexByte(wordEnds+`"'\`, s.text[s.at]) < 0 && !s.atVariable() {
		s.at++
	}
	return s.text[start:s.at]
}

// special reads one quoted string, escape or variable.
func (s *scanner) special(out []byte) ([]byte, error) {
	switch s.text[s.at] {
	case '"':
		return s.double(out)
	case '\'':
		return s.single(out)
	case '\\':
		return s.bareEscape(out)
	}
	return s.variable(out)
}

func (s *scanner) double(out []byte) (_ []byte, err error) {
	for s.at++; s.at < len(s.text) && err == nil; {
		switch c := s.text[s.at]; {
		case c == '"':
			s.at++
			return out, nil
		case strings.HasPrefix(s.text[s.at:], "\\\n"):
			s.at += 2 // the line goes on
		case c == '\\':
			out, err = s.escape(out)
		case s.atVariable():
			out, err = s.variable(out)
		default:
			out = append(out, c)
			s.at++
		}
	}
	return nil, cmp.Or(err, ErrIncomplete)
}

func (s *scanner) single(out []byte) ([]byte, error) {
	s.at++
	end := strings.IndexByte(s.text[s.at:], '\'')
	if end < 0 {
		return nil, ErrIncomplete
	}
	out = append(out, s.text[s.at:s.at+end]...)
	s.at += end + 1
	return out, nil
}

// bareEscape also knows the escapes that only make sense outside quotes: a
// blank, a semicolon, a hash sign and the end of a line.
func (s *scanner) bareEscape(out []byte) ([]byte, error) {
	if s.at+1 < len(s.text) {
		switch c := s.text[s.at+1]; c {
		case ' ', '\t', ';', '#':
			s.at += 2
			return append(out, c), nil
		case '\n':
			s.at += 2
			return out, nil
		}
	}
	return s.escape(out)
}

var simpleEscapes = map[byte]byte{
	'n': '\n', 'r': '\r', 't': '\t', '0': 0, '\\': '\\', '"': '"', '\'': '\'',
}

// escape reads one escape at a backslash.
func (s *scanner) escape(out []byte) ([]byte, error) {
	start := s.at
	if start+1 >= len(s.text) {
		return nil, ErrIncomplete
	}
	s.at += 2
	switch c := s.text[start+1]; c {
	case 'x':
		n, err := s.hexDigits(start, 2)
		return append(out, byte(n)), err
	case 'u':
		n, err := s.hexDigits(start, 4)
		if !utf8.ValidRune(rune(n)) {
			return nil, &SyntaxError{At: start, Text: "surrogate code points are not allowed; write the character itself, or its bytes as \\xHH"}
		}
		return utf8.AppendRune(out, rune(n)), err
	default:
		plain, ok := simpleEscapes[c]
		if !ok {
			return nil, &SyntaxError{At: start, Text: fmt.Sprintf("unknown escape %q", s.text[start:s.at])}
		}
		return append(out, plain), nil
	}
}

// hexDigits reads exactly count digits. start is the offset of the escape, for the error.
func (s *scanner) hexDigits(start, count int) (uint64, error) {
	end := min(s.at+count, len(s.text))
	n, err := strconv.ParseUint(s.text[s.at:end], 16, 32)
	if err != nil || end-s.at != count {
		return 0, &SyntaxError{At: start, Text: fmt.Sprintf("%q needs %d hex digits", s.text[start:start+2], count)}
	}
	s.at = end
	return n, nil
}
