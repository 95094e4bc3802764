package parse

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The text after the command select has the quotes of an expression, which tell texts from numbers and fields. It
// therefore becomes one word, as it was typed. Flags cut it into several such words.

// BeginsStatement reports whether a statement follows these words of a command.
func BeginsStatement(words []string) bool {
	if len(words) > 2 && strings.EqualFold(words[0], "watch") {
		words = words[2:]
	}
	if lead := ChangeLead(words); lead > 0 {
		return lead == len(words)
	}
	if len(words) == 2 && strings.EqualFold(words[0], "explain") {
		words = words[1:]
	}
	return len(words) == 1 && strings.EqualFold(words[0], "select")
}

// longestLead is the most words for which BeginsStatement holds.
const longestLead = 5

// comment matches SQL's comment. It needs a space after its dashes, or a misplaced --dry-run would be ignored.
const comment = `--+(?:[ \t\r][^\n]*|(?m:$))`

var (
	// statementEnd matches the end of a line or of the command, a comment or a flag.
	statementEnd = regexp.MustCompile(`^([;\n]|--+(\s|$)|(\s|\\\n)(#|--|-[a-zA-Z]))`)
	sqlComment   = regexp.MustCompile(`^` + comment)
	flagStart    = regexp.MustCompile(`^-[-a-zA-Z]`)

	// wrapped matches a statement in quotes, as on a command line, unless quotedColumn matches too.
	wrapped      = regexp.MustCompile(`(?i)^('|"[^"]*\sfrom\s)`)
	quotedColumn = regexp.MustCompile(`(?i)^"[^"]*"\s*(,|(from|as)\s)`)
	// wrappedAfterFlag matches a statement that is one text in double quotes.
	wrappedAfterFlag = regexp.MustCompile(`^"(\\.|[^"\\])*"[ \t\r]*($|[-;#\n])`)

	// A statement goes on after an openLine, and in a line that begins with a clause. No command ends or begins so.
	openLine    = regexp.MustCompile(`(?i)([,(]|(^|\s)(and|or|(group|order)\s+by)|^(from|where))\s*$`)
	clauseStart = regexp.MustCompile(`(?i)^[ \t]*([,)]|--+(\s|$)|` +
		`(from|where|and|or|(group|order)\s+by|limit|offset|using|returning|join)\b)`)
	// An emptyLine has at most a comment, and a clause may still follow it.
	emptyLine = regexp.MustCompile(`^[ \t\r]*([#\n]|$)`)

	// commentAboveColumns matches a comment after the word select, and a next line that begins the list of columns.
	commentAboveColumns = regexp.MustCompile(`(?i)^--[ \t]+[^-'"\s][^\n]*\n(\s*--[^\n]*\n)*\s*(distinct\s+)?` +
		`("[^"]*"|[^\s,;]+)[ \t\r]*(,|(?m:$)|\s(from|as)\b)`)
	fromInLine = regexp.MustCompile(`(?i)^[^\n]*[ \t]from[ \t]+\S+[ \t\r]*(;|(?m:$)|[ \t](where|order|group|limit)\b)`)

	// plainValue is what a variable may hold outside quotes, where anything else could change the statement's meaning.
	plainValue = regexp.MustCompile(`^[\w.-]+$`)
)

// switches are the flags of a statement that take no value. The empty name belongs to "--".
var switches = []string{
	"", "quiet", "hex", "b64", "escape_all", "raw", "bytes", "trace", "help", "literal",
	"yes", "dry_run", "as_written", "strict", "create", "show",
}

// takesValue reports whether the word after a flag of a statement is its value.
func takesValue(flag string) bool {
	if name, ok := strings.CutPrefix(flag, "--"); ok {
		return !strings.Contains(name, "=") && !slices.Contains(switches, strings.ReplaceAll(name, "-", "_"))
	}
	return strings.TrimLeft(flag, "-qh") == "o"
}

// HasStatement reports whether a command has a statement, which a further line may continue.
func HasStatement(command []Word) bool {
	for n := range min(len(command), longestLead) {
		if BeginsStatement(Texts(command[:n+1])) {
			return true
		}
	}
	return false
}

// Continues reports whether a line belongs to the statement with which a text ends.
func Continues(text, line string) bool {
	s := scanner{text: text + "\n" + line}
	for ; s.at <= len(text); s.at++ {
		_, err := s.command()
		if err != nil || s.at > len(text) {
			return s.at > len(text)
		}
	}
	return false
}

// statementReader reads the words of a command from its statement on.
type statementReader struct {
	*scanner
	lead     string // the text before the statement
	words    []Word
	last     string // the latest part of the statement
	verbatim bool   // that part was not wrapped in quotes
	valueDue bool   // of a flag
}

func (r *statementReader) readAll() ([]Word, error) {
	r.lead = r.text[:r.at]
	for r.skipToWord() {
		word, err := r.read()
		if err != nil {
			return nil, err
		}
		r.words = append(r.words, word)
	}
	return r.words, nil
}

// skipToWord passes over blanks, comments and the line ends within a statement. It reports whether a word follows.
func (r *statementReader) skipToWord() bool {
	for atLineStart := false; ; atLineStart = true {
		r.skipBlanks()
		if !r.valueDue && (atLineStart || !r.dashesEndFlags()) {
			r.at += len(sqlComment.FindString(r.text[r.at:]))
		}
		rest, atLineEnd := strings.CutPrefix(r.text[r.at:], "\n")
		if !atLineEnd {
			return rest != "" && rest[0] != ';'
		}
		goesOn := openLine.MatchString(r.last) || clauseStart.MatchString(rest) || emptyLine.MatchString(rest)
		if len(r.words) > 0 && !goesOn && !r.changeGoesOn(rest) {
			return false
		}
		r.at++
	}
}

// dashesEndFlags reports whether a "--" at this place ends the flags, as in select -- 'a from t'. Otherwise it begins
// a comment.
func (r *statementReader) dashesEndFlags() bool {
	rest := r.text[r.at:]
	if r.last != "" || r.isChange() || strings.HasPrefix(rest, "---") {
		return false
	}
	return !commentAboveColumns.MatchString(rest) || fromInLine.MatchString(rest)
}

func (r *statementReader) read() (word Word, err error) {
	rest := r.text[r.at:]
	if r.valueDue || flagStart.MatchString(rest) {
		word, err = r.word()
		r.valueDue = !r.valueDue && takesValue(word.Text)
		return word, err
	}
	r.verbatim = r.verbatim || !r.isWrapped(rest)
	if r.verbatim {
		word, err = r.statement()
	} else {
		word, err = r.word()
	}
	r.last = word.Text
	return word, err
}

func (r *statementReader) isWrapped(rest string) bool {
	if len(r.words) > 0 && r.last == "" && wrappedAfterFlag.MatchString(rest) {
		return true
	}
	return wrapped.MatchString(rest) && !quotedColumn.MatchString(rest)
}

// statement reads at least one byte of a statement, and keeps its quotes.
func (s *scanner) statement() (Word, error) {
	var out []byte
	var quote byte
	start := s.at
	for s.at < len(s.text) && (quote != 0 || s.at == start || !statementEnd.MatchString(s.text[s.at:])) {
		c := s.text[s.at]
		length := 1
		switch {
		case quote != '\'' && s.atVariable():
			value, err := s.statementVariable(quote != 0)
			if err != nil {
				return Word{}, err
			}
			out = append(out, value...)
			continue
		case strings.HasPrefix(s.text[s.at:], "\\\n"):
			s.at += 2
			continue
		case c == '\\':
			length = 2
		case c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		}
		if s.at+length > len(s.text) {
			return Word{}, ErrIncomplete
		}
		out = append(out, s.text[s.at:s.at+length]...)
		s.at += length
	}
	if quote != 0 {
		return Word{}, ErrIncomplete
	}
	return Word{Text: string(out), Literal: true}, nil
}

// statementVariable reads ${name}, whose value must stay one text, number or name.
func (s *scanner) statementVariable(quoted bool) (out []byte, _ error) {
	start := s.at
	value, err := s.variable(nil)
	if err != nil || plainValue.Match(value) {
		return value, err
	}
	if !quoted {
		return nil, &SyntaxError{At: start, Text: "this variable is not a number or a name, so put it in double quotes"}
	}
	for _, b := range value {
		out = fmt.Appendf(out, `\x%02x`, b)
	}
	return out, nil
}
