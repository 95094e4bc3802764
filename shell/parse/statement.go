package parse

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The text after the select command is an expression, in which quotes distinguish strings from numbers and
// fields. The parser therefore keeps it as a single word with its quotes intact. Flags in the middle split it
// into several such words.

// BeginsStatement reports whether words are exactly the opening words of a statement, such as "select" or
// "delete from".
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

// longestLead is the maximum number of words for which BeginsStatement can be true.
const longestLead = 5

// comment matches an SQL comment. The dashes must be followed by a space, so that a misplaced --dry-run is
// not ignored as a comment.
const comment = `--+(?:[ \t\r][^\n]*|(?m:$))`

var (
	// statementEnd matches what ends a piece of statement text: a line break, a semicolon, a comment or a flag.
	statementEnd = regexp.MustCompile(`^([;\n]|--+(\s|$)|(\s|\\\n)(#|--|-[a-zA-Z]))`)
	sqlComment   = regexp.MustCompile(`^` + comment)
	flagStart    = regexp.MustCompile(`^-[-a-zA-Z]`)

	// wrapped matches a statement that is enclosed in quotes, as on a command line. A match does not count if
	// quotedColumn also matches.
	wrapped      = regexp.MustCompile(`(?i)^('|"[^"]*\sfrom\s)`)
	quotedColumn = regexp.MustCompile(`(?i)^"[^"]*"\s*(,|(from|as)\s)`)
	// wrappedAfterFlag matches a statement that consists of a single double-quoted string.
	wrappedAfterFlag = regexp.MustCompile(`^"(\\.|[^"\\])*"[ \t\r]*($|[-;#\n])`)

	// A statement continues after a line that matches openLine, and on a line that matches clauseStart. No
	// command ends or starts that way.
	openLine    = regexp.MustCompile(`(?i)([,(]|(^|\s)(and|or|(group|order)\s+by)|^(from|where|having))\s*$`)
	clauseStart = regexp.MustCompile(`(?i)^[ \t]*([,)]|--+(\s|$)|` +
		`(from|where|and|or|(group|order)\s+by|having|limit|offset|using|returning|join)\b)`)
	// emptyLine matches a line that is blank or contains only a comment. Another clause may follow such a line.
	emptyLine = regexp.MustCompile(`^[ \t\r]*([#\n]|$)`)

	// commentAboveColumns matches a comment after the word select, followed by a line that starts the column
	// list.
	commentAboveColumns = regexp.MustCompile(`(?i)^--[ \t]+[^-'"\s][^\n]*\n(\s*--[^\n]*\n)*\s*(distinct\s+)?` +
		`("[^"]*"|[^\s,;]+)[ \t\r]*(,|(?m:$)|\s(from|as)\b)`)
	fromInLine = regexp.MustCompile(`(?i)^[^\n]*[ \t]from[ \t]+\S+[ \t\r]*(;|(?m:$)|[ \t](where|order|group|limit)\b)`)

	// plainValue matches the values that a variable may have outside quotes. Any other value could change the
	// meaning of the statement.
	plainValue = regexp.MustCompile(`^[\w.-]+$`)
)

// switches lists the flags of a statement that take no value. The empty name stands for "--".
var switches = append([]string{
	"", "quiet", "hex", "b64", "escape_all", "raw", "bytes", "trace", "help", "literal", "create", "show",
}, changeSwitches...)

// changeSwitches lists the switches that decide whether an update or delete runs.
var changeSwitches = []string{"yes", "dry_run", "as_written", "strict"}

// takesValue reports whether the given flag of an SQL-style statement takes the next word as its value.
func takesValue(flag string) bool {
	if name, ok := strings.CutPrefix(flag, "--"); ok {
		return !strings.Contains(name, "=") && !slices.Contains(switches, strings.ReplaceAll(name, "-", "_"))
	}
	return strings.TrimLeft(flag, "-qh") == "o"
}

// HasStatement reports whether command contains an SQL-style statement, which may continue on the next line.
func HasStatement(command []Word) bool {
	for n := range min(len(command), longestLead) {
		if BeginsStatement(Texts(command[:n+1])) {
			return true
		}
	}
	return false
}

// Continues reports whether line is a continuation of the statement at the end of text.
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

// statementReader reads the rest of a command, starting at its statement text.
type statementReader struct {
	*scanner
	lead     string // the text before the statement
	words    []Word
	last     string // the most recently read piece of the statement
	verbatim bool   // that piece was not enclosed in quotes
	valueDue bool   // the next word is the value of a flag
	err      error  // a mistake between the words
}

func (r *statementReader) readAll() ([]Word, error) {
	r.lead = r.text[:r.at]
	for r.skipToWord() {
		word, err := r.read()
		if err != nil {
			if r.open != "" {
				r.abridged = r.abridge() + r.open
			}
			return nil, err
		}
		r.words = append(r.words, word)
	}
	if r.at == len(r.text) && r.verbatim && !r.valueDue {
		r.abridged = r.abridge()
	}
	return r.words, r.err
}

// abridge returns a short statement that continues on the same lines as the words read so far.
func (r *statementReader) abridge() string {
	text := "select x"
	if r.follows("from") {
		text = "delete from x"
	} else if r.isUpdate() {
		text = "update x set x"
	}
	if slices.ContainsFunc(Texts(r.words), anyWhere.MatchString) {
		text += " where x"
	}
	if openLine.MatchString(r.last) || (r.isChange() && lastWhere.MatchString(r.last)) {
		text += ","
	}
	return text
}

// flagComment matches a comment that consists of one or two words, which may be the name of a flag.
var flagComment = regexp.MustCompile(`^[ \t]*--[ \t]+(\w+(?:[- ]\w+)?)[ \t\r;]*(\n|$)`)

// refuseFlagAsComment returns an error if the text continues with a comment such as "-- dry-run".
func (s *scanner) refuseFlagAsComment() error {
	match := flagComment.FindStringSubmatch(s.text[s.at:])
	if match == nil {
		return nil
	}
	name := strings.NewReplacer("-", "_", " ", "_").Replace(strings.ToLower(match[1]))
	if !slices.Contains(changeSwitches, name) {
		return nil
	}
	return &SyntaxError{At: s.at, Text: fmt.Sprintf("this is a comment, but looks like the flag --%s; "+
		"write the flag without spaces, or begin the comment with #", name)}
}

// skipToWord skips spaces, comments and line breaks within a statement. It reports whether another word
// follows.
func (r *statementReader) skipToWord() bool {
	for atLineStart := false; ; atLineStart = true {
		r.skipBlanks()
		if !r.valueDue && (atLineStart || !r.dashesEndFlags()) {
			if r.isChange() {
				r.err = cmp.Or(r.err, r.refuseFlagAsComment())
			}
			r.at += len(sqlComment.FindString(r.text[r.at:]))
		}
		rest, atLineEnd := strings.CutPrefix(r.text[r.at:], "\n")
		if !atLineEnd {
			return rest != "" && rest[0] != ';'
		}
		goesOn := openLine.MatchString(r.last) || clauseStart.MatchString(rest) || emptyLine.MatchString(rest)
		if len(r.words) > 0 && !goesOn && !r.changeContinues(rest) {
			return false
		}
		r.at++
	}
}

// dashesEndFlags reports whether the "--" at the current position marks the end of the flags rather than the
// start of an SQL comment. For example, it ends the flags in this command:
//
//	select -- 'a from t'
func (r *statementReader) dashesEndFlags() bool {
	rest := r.text[r.at:]
	if r.last != "" || r.isChange() || strings.HasPrefix(rest, "---") {
		return false
	}
	return !commentAboveColumns.MatchString(rest) || fromInLine.MatchString(rest)
}

func (r *statementReader) read() (word Word, err error) {
	rest := r.text[r.at:]
	if r.valueDue || (flagStart.MatchString(rest) && !negates(r.lead+" "+r.last, rest)) {
		word, err = r.plainWord()
		r.valueDue = !r.valueDue && takesValue(word.Text)
		return word, err
	}
	r.verbatim = r.verbatim || !r.isWrapped(rest)
	if r.verbatim {
		word, err = r.statement()
	} else {
		word, err = r.plainWord()
	}
	r.last = word.Text
	return word, err
}

// plainWord reads a word by the shell's ordinary rules. An abridged statement has such a word as the value of a flag.
func (r *statementReader) plainWord() (Word, error) {
	word, err := r.word()
	switch {
	case strings.ContainsAny(r.open, `"'`):
		r.open = " --x=" + r.open
	case r.open != "": // the next line decides what kind of word this is
		r.open = ""
	}
	return word, err
}

func (r *statementReader) isWrapped(rest string) bool {
	if len(r.words) > 0 && r.last == "" && wrappedAfterFlag.MatchString(rest) {
		return true
	}
	return wrapped.MatchString(rest) && !quotedColumn.MatchString(rest)
}

// statement reads a piece of statement text, at least one byte long, and keeps its quotes.
func (s *scanner) statement() (Word, error) {
	var out []byte
	var quote byte
	start := s.at
	for s.at < len(s.text) && (quote != 0 || s.at == start || !endsPiece(out, s.text[s.at:])) {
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
			s.open = openPiece(out, quote) + `\`
			return Word{}, ErrIncomplete
		}
		out = append(out, s.text[s.at:s.at+length]...)
		s.at += length
	}
	if quote != 0 {
		s.open = openPiece(out, quote)
		return Word{}, ErrIncomplete
	}
	return Word{Text: string(out), Literal: true}, nil
}

// endsPiece reports whether a piece of statement text ends before rest.
func endsPiece(piece []byte, rest string) bool {
	end := statementEnd.FindString(rest)
	return end != "" && !negates(string(piece[max(len(piece)-maxLookBack, 0):]), rest[max(len(end)-len("-x"), 0):])
}

// openPiece abridges an unfinished piece of statement text. quote is the open quote, or 0.
func openPiece(piece []byte, quote byte) string {
	text := " x"
	if anyWhere.Match(piece) {
		text += " where x"
	}
	switch {
	case quote != 0:
		return text + " " + string(quote)
	case openLine.Match(piece):
		return text + ", "
	}
	return text + " "
}

// statementVariable expands ${name} in a statement. It ensures that the value remains a single string, number
// or name, and cannot inject syntax.
func (s *scanner) statementVariable(quoted bool) (out []byte, _ error) {
	start := s.at
	value, err := s.variable(nil)
	if err != nil || plainValue.Match(value) {
		return value, err
	}
	if !quoted {
		return nil, &SyntaxError{
			At:   start,
			Text: "the variable's value is not a number or a name; put the variable in double quotes",
		}
	}
	for _, b := range value {
		out = fmt.Appendf(out, `\x%02x`, b)
	}
	return out, nil
}
