package repl

import (
	"errors"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/chzyer/readline"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
)

// completer completes the word under the cursor.
type completer struct{ s *command.Session }

// Do returns the missing suffix of each candidate, and the length in runes of what is typed. A
// directory or a field gets no trailing blank, so that the path can be continued.
func (c completer) Do(line []rune, pos int) ([][]rune, int) {
	words, last, quoted := WordsBefore(strings.Map(undisguised, string(line[:pos])))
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

// painter shows the hint behind the line, and pasted line ends as a sign.
type painter struct {
	width  func() int
	prompt *int // columns that the prompt takes
	plain  bool // colours are off, so a hint could not be told from what was typed
}

// Paint returns the line as it is displayed. The editor positions the cursor by the unpainted line,
// so each rune is replaced by exactly one, and the cursor is moved back over the hint.
func (p *painter) Paint(line []rune, pos int) []rune {
	shown := make([]rune, len(line))
	for i, r := range line {
		if r == lineEnd {
			r = '⏎'
		} else if control := undisguised(r); control != r {
			r = '␀' + control // its symbol, such as ␉
		}
		shown[i] = r
	}
	hint := p.hint(line, pos)
	if hint == "" {
		return shown
	}
	return append(shown, []rune("\x1b[90m"+hint+"\x1b[0m\x1b["+strconv.Itoa(utf8.RuneCountInString(hint))+"D")...)
}

// hint returns the arguments that are still expected. It is empty unless the cursor is at the end
// and everything fits in one row, because moving the cursor left does not cross rows.
func (p *painter) hint(line []rune, pos int) string {
	if p.plain || len(line) == 0 || pos != len(line) || line[len(line)-1] == '\n' {
		return ""
	}
	words, last, quoted := WordsBefore(strings.Map(undisguised, string(line)))
	if quoted {
		return ""
	}
	blank := last == ""
	if !blank {
		words = append(words, last)
	}
	hint := command.Hint(words, blank)
	if hint == "" || *p.prompt+(readline.Runes{}).WidthAll(line)+len(hint)+1 >= p.width() {
		return ""
	}
	return hint
}
