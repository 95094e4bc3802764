package repl

import (
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
)

// completer completes the word under the cursor.
type completer struct{ s *command.Session }

// Do returns the missing suffix of each candidate, and the length in runes of what is typed. A
// directory or a field gets no trailing blank, so that the path can be continued.
func (c completer) Do(line []rune, pos int) ([][]rune, int) {
	words, last, quoted := WordsBefore(string(line[:pos]))
	if quoted {
		return nil, 0
	}
	var missing [][]rune
	for _, candidate := range c.s.Complete(words, last) {
		rest := candidate[len(last):]
		if !strings.HasSuffix(candidate, "/") && !command.TakesFields(words) {
			rest += " "
		}
		missing = append(missing, []rune(rest))
	}
	return missing, utf8.RuneCountInString(last[strings.LastIndexAny(last, " ,(")+1:])
}

// WordsBefore gives the words of the command that the cursor is in, and the
// unfinished one.
//
// quoted is true if nothing should be completed, because the cursor is in a quoted word or a
// comment, or the text does not parse. An expression is completed in spite of its quotes.
func WordsBefore(text string) (words []string, last string, quoted bool) {
	commands, err := parse.Line(text + "\x01") // a mark keeps a last blank, and a semicolon, apart
	if errors.Is(err, parse.ErrIncomplete) {
		commands, err = parse.Line(text + "\x01'")
	}
	if err != nil || len(commands) == 0 {
		return nil, "", true
	}
	of := commands[len(commands)-1]
	words = parse.Texts(of)
	last, marked := strings.CutSuffix(words[len(words)-1], "\x01")
	words = words[:len(words)-1]
	return words, last, !marked || of[len(of)-1].Literal && !command.TakesFields(words)
}

// hint returns the arguments that are still expected after a line.
func hint(line string) string {
	words, last, quoted := WordsBefore(line)
	if quoted {
		return ""
	}
	blank := last == ""
	if !blank {
		words = append(words, last)
	}
	return command.Hint(words, blank)
}
