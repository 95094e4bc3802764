package parse

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"
)

// A JSON object or array can be typed without quotes, and becomes a single word with its text unchanged.
// However, brackets are also ordinary characters: `multi_get h [1, 2]` names two sort keys. Input is
// therefore read as JSON only if it would be an error when read as ordinary words.

// ErrOpenJSON means that a JSON value is missing its closing bracket. It wraps ErrIncomplete.
var ErrOpenJSON error = openJSONError{}

type openJSONError struct{}

func (openJSONError) Error() string { return "a JSON value is missing its closing bracket" }
func (openJSONError) Unwrap() error { return ErrIncomplete }

const (
	jsonString = `"(\\.|[^"\\])*"`
	// jsonToken matches the start of any JSON token except a string. No command starts with one of these.
	jsonToken = `[][{},\d-]|(true|false|null)\b`
)

var (
	jsonStart   = regexp.MustCompile(`^([\w.-]+=)?[{[]`)
	jsonStrings = regexp.MustCompile(jsonString)
	jsonLine    = regexp.MustCompile(`^\s*("|$|` + jsonToken + `)`)
	// noCommand matches a continuation line that can only be JSON. A string by itself does not match, because
	// it could be a quoted command name.
	noCommand = regexp.MustCompile(`\n\s*(` + jsonToken + `|` + jsonString + `\s*[]:,}])`)
)

// Nesting returns the number of brackets that a line of JSON opens minus the number that it closes. ok is
// false if the line does not look like JSON. Callers use it to find the end of a long value without reparsing
// the whole value after each line.
func Nesting(line string) (change int, ok bool) {
	for _, c := range jsonStrings.ReplaceAllString(line, "") {
		switch c {
		case '{', '[':
			change++
		case '}', ']':
			change--
		}
	}
	return change, jsonLine.MatchString(line)
}

// HasBracket reports whether command contains an unquoted word that could be the start of a multi-line JSON
// value.
func HasBracket(command []Word) bool {
	for _, word := range command {
		if !word.Literal && jsonStart.MatchString(word.Text) {
			return true
		}
	}
	return false
}

// argument reads the next word of a command, given the preceding words. The word may be a JSON value,
// optionally prefixed by NAME=.
func (s *scanner) argument(before []Word) (Word, error) {
	opening := jsonStart.FindString(s.text[s.at:])
	if opening == "" || s.at < s.ordinaryUntil {
		return s.word()
	}
	name := opening[:len(opening)-1]
	end, err := s.measureJSON(s.at + len(name))
	if !s.failsAsWords(before, end, err == nil) {
		s.ordinaryUntil = end
		return s.word()
	}
	if err != nil {
		s.at = end
		return Word{}, err
	}
	var word Word
	word.protect(name)
	word.Text, err = s.expandJSON(end)
	return word, err
}

// measureJSON parses JSON from the given start offset, and returns the offset at which the valid JSON ends. It
// also returns an error if the value is incomplete or invalid, or if more text follows in the same word.
func (s *scanner) measureJSON(start int) (end int, _ error) {
	// Append a newline so that an unterminated string is a syntax error immediately. No continuation line could
	// make it valid.
	decoder := json.NewDecoder(io.MultiReader(strings.NewReader(s.text[start:]), strings.NewReader("\n")))
	var value json.RawMessage
	err := decoder.Decode(&value)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		end = min(start+int(syntax.Offset)-1, len(s.text))
		if strings.HasSuffix(syntax.Error(), "beginning of object key string") {
			return end, s.invalidJSON(end, "expected the name of a field in double quotes")
		}
		return end, s.invalidJSON(end, syntax.Error())
	}
	if err != nil {
		return len(s.text), ErrOpenJSON
	}
	end = start + len(value)
	if !s.endsWord(end) {
		return end, s.invalidJSON(end, "unexpected text after the closing bracket")
	}
	return end, nil
}

func (s *scanner) invalidJSON(at int, cause string) error {
	text := fmt.Sprintf("not valid JSON: %s; to pass it as plain text, put it in single quotes", cause)
	return &SyntaxError{At: min(at, len(s.text)-1), Text: text}
}

// failsAsWords reports whether the JSON text before the given end offset would certainly cause an error if it
// were parsed as ordinary command arguments.
func (s *scanner) failsAsWords(before []Word, end int, complete bool) bool {
	trial := *s
	words := 0
	for ; trial.at < end && !trial.endsWord(trial.at); words++ {
		_, err := trial.word()
		if err != nil {
			return !errors.Is(err, ErrIncomplete)
		}
		trial.skipBlanks()
	}
	// Only a TTL can follow the value of set, and a TTL never ends with a bracket.
	if awaitsValueOfSet(before) && (words > 2 || (words == 2 && complete && trial.at >= end)) {
		return true
	}
	return noCommand.MatchString(s.text[s.at:end])
}

func awaitsValueOfSet(words []Word) bool {
	isKey := func(w Word) bool { return w.Literal || !strings.HasPrefix(w.Text, "-") }
	return len(words) == 3 && strings.EqualFold(words[0].Text, "set") && isKey(words[1]) && isKey(words[2])
}

// expandJSON reads the valid JSON up to end and substitutes its variables. Variables can occur only inside
// strings, and their values are escaped so that they cannot end the string.
func (s *scanner) expandJSON(end int) (string, error) {
	var out []byte
	for s.at < end {
		start := s.at
		if !s.atVariable() {
			out = append(out, s.text[s.at])
			s.at++
			continue
		}
		value, err := s.variable(nil)
		if err != nil {
			return "", err
		}
		if !utf8.Valid(value) {
			return "", &SyntaxError{At: start, Text: "this variable is not valid UTF-8, so it cannot be used in JSON"}
		}
		var quoted bytes.Buffer
		encoder := json.NewEncoder(&quoted)
		encoder.SetEscapeHTML(false)
		_ = encoder.Encode(string(value)) // encoding a string cannot fail
		out = append(out, quoted.Bytes()[len(`"`):quoted.Len()-len("\"\n")]...)
	}
	return string(out), nil
}
