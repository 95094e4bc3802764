package parse

import (
	"fmt"
	"regexp"
	"strings"
)

// The text after the command select has the quotes of an expression, which tell texts from numbers and fields. It
// therefore becomes one word, as it was typed.

// BeginsStatement reports whether a statement follows these words of a command.
func BeginsStatement(words []string) bool {
	if len(words) > 2 && strings.EqualFold(words[0], "watch") {
		words = words[2:]
	}
	if len(words) == 2 && strings.EqualFold(words[0], "explain") {
		words = words[1:]
	}
	return len(words) == 1 && strings.EqualFold(words[0], "select")
}

// longestLead is the most words for which BeginsStatement holds.
const longestLead = 4

var (
	// statementEnd matches the end of the command, a comment or a flag.
	statementEnd = regexp.MustCompile(`^([;\n]|(\s|\\\n)(#|--|-[a-zA-Z]))`)
	// wrapped matches a flag, and a whole statement in quotes, as on a command line.
	wrapped = regexp.MustCompile(`(?i)^(-|'|"[^"]*\sfrom\s)`)
	// plainValue is what a variable may hold outside quotes, where anything else could change the statement's meaning.
	plainValue = regexp.MustCompile(`^[\w.-]+$`)
)

func (s *scanner) atStatement(before []Word) bool {
	return len(before) <= longestLead && BeginsStatement(Texts(before)) && !wrapped.MatchString(s.text[s.at:])
}

func (s *scanner) statement() (Word, error) {
	var out []byte
	var quote byte
	for s.at < len(s.text) && (quote != 0 || !statementEnd.MatchString(s.text[s.at:])) {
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
		return nil, &SyntaxError{At: start, Text: "this variable is no number or name, so put it in double quotes"}
	}
	for _, b := range value {
		out = fmt.Appendf(out, `\x%02x`, b)
	}
	return out, nil
}
