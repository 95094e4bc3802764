package lineedit

import (
	"bufio"
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// recorder is a terminal that keeps what is drawn. The tests of package shell compare real screens with those of bash.
type recorder struct {
	bytes.Buffer
	raw bool
}

func (*recorder) size() (width, height int) { return 20, 5 }
func (*recorder) onResize(func()) func()    { return func() {} }

func (r *recorder) makeRaw() (func(), error) {
	r.raw = true
	return func() { r.raw = false }, nil
}

func (r *recorder) suspend() {
	if !r.raw {
		r.WriteString("suspended")
	}
}

// typing returns an editor whose keys arrive byte by byte, as over a slow link.
func typing(keys string) (*Editor, *recorder) {
	r := new(recorder)
	return &Editor{terminal: r, in: bufio.NewReader(iotest.OneByteReader(strings.NewReader(keys)))}, r
}

func enter(t *testing.T, r Request, keys string) (line, drawn string) {
	t.Helper()
	e, screen := typing(keys + "\r")
	line, err := e.ReadLine(r)
	require.NoError(t, err)
	return line, screen.String()
}

func paste(text string) string { return pasteBegin + text + pasteEnd }

func TestKeys(t *testing.T) {
	history := []string{"get Ада", "set a", "set b", "set b"}
	for _, tc := range []struct{ name, keys, want string }{
		{"Home and End", "b" + csi + "1~a" + ss3 + "Fc", "abc"},
		{"Delete on an empty line", csi + "3~a", "a"},
		{"Ctrl-D in a line", "ab\x01\x04", "b"},
		{"words of any script", "set город имя" + csi + "1;5D\x17", "set имя"},
		{"kills add up", "a b c\x17\x17\x01\x19", "b ca "},
		{"marks go with their letter", "ae\u0301\x7f", "a"},
		{"unknown keys", "a\x00" + csi + "15;2~" + ss3 + "P" + esc + "éb" + esc, "ab"},
		{"pasted keys are text", paste("\t\x15\x00~\x1b[A\r\n\nä\r"), "\t\x15\x00~\x1b[A\n\nä\n"},
		{"the new line is kept", "new\x10\x10\x0e\x0e\x0e", "new"},
		{"the oldest line is the last", strings.Repeat(csi+"A", 9) + "!", "get Ада!"},
		{"a search skips repetitions", "\x12set\x12", "set a"},
		{"a search turns", "\x12set\x12\x13", "set b"},
		{"a pasted query", "\x12" + paste("ад") + "\x0b", "get "},
		{"a corrected query", "\x12я\x7fget", "get Ада"},
		{"a cancelled search", "new\x12get\x07!", "new!"},
	} {
		line, _ := enter(t, Request{History: history}, tc.keys)
		require.Equal(t, tc.want, line, tc.name)
	}
	require.Equal(t, "get Ада", history[0])
}

// A terminal left in bracketed paste mode sends its markers to the next program that reads it.
func TestEveryEndRestoresTheTerminal(t *testing.T) {
	for keys, want := range map[string]error{
		"a\r": nil, "a\x03": ErrInterrupt, "\x04\r": io.EOF, "half\x00": io.EOF, pasteBegin + "half\r": io.EOF,
	} {
		e, screen := typing(keys)
		line, err := e.ReadLine(Request{})
		require.Equal(t, want, err, "%q", keys)
		require.NotContains(t, line, "half")
		require.False(t, screen.raw)
		require.True(t, strings.HasSuffix(screen.String(), pasteOff))
	}
	_, drawn := enter(t, Request{Prompt: "> "}, "a\x1ab")
	require.Contains(t, drawn, pasteOff+"suspended"+pasteOn+"> ab\n")
}

func TestDumbTerminalGetsNoEscapeSequence(t *testing.T) {
	e, screen := typing("a鍵\x7f\x0cc\x02b\r")
	e.screen.dumb = true
	_, err := e.ReadLine(Request{Prompt: "> "})
	require.NoError(t, err)
	require.Equal(t, "> a鍵\b\b  \b\bc\bbc\bc\n", screen.String())
}

func TestPastedControlCharactersAreDrawnAsSymbols(t *testing.T) {
	_, drawn := enter(t, Request{}, paste("a\t\x00\x1b\u009b\u202eé"))
	require.Equal(t, pasteOn+"a␉␀␛��é\n"+pasteOff, drawn)
}

func TestSecretIsNeitherDrawnNorKept(t *testing.T) {
	e, screen := typing("wrong\x15\x12right\r\x19\r")
	for _, want := range []string{"right", ""} {
		line, err := e.ReadLine(Request{Secret: want != ""})
		require.NoError(t, err)
		require.Equal(t, want, line)
	}
	require.Equal(t, strings.Repeat(pasteOn+"\n"+pasteOff, 2), screen.String())
}

func TestHintNeitherWrapsNorStays(t *testing.T) {
	r := Request{Prompt: "\x1b[31m!\x1b[0m ", Text: "鍵", Hint: func(string) string { return " <sort_key>" }}
	_, drawn := enter(t, r, "")
	require.Equal(t, pasteOn+r.Prompt+"鍵\x1b[90m <sort_key>\x1b[0m\x1b[11D\x1b[J\n"+pasteOff, drawn)
	_, drawn = enter(t, r, "\x02")
	require.Contains(t, drawn, "\x1b[J\x1b[2D", "the hint goes when the cursor leaves the end")
	r.Text = "鍵鍵鍵a"
	_, drawn = enter(t, r, "")
	require.NotContains(t, drawn, "<")
}

func TestCompletion(t *testing.T) {
	r := Request{Complete: func(line []rune, cursor int) (endings [][]rune, _ int) {
		for _, name := range []string{"tableä", "tableö", "tablec", "tabled", "tablee", "use "} {
			if rest, ok := strings.CutPrefix(name, string(line[:cursor])); ok {
				endings = append(endings, []rune(rest))
			}
		}
		return endings, cursor
	}}
	line, _ := enter(t, r, "ux\x02\t\t")
	require.Equal(t, "use x", line)
	_, drawn := enter(t, r, "t\t\t")
	require.Contains(t, drawn, "table\ntableä  tablec\ntableö  tabled\nand 1 more\ntable\n")
}

func FuzzKeys(f *testing.F) {
	f.Add("\u0301\x14a\x12İ\x07" + paste(strings.Repeat("鍵\n\u0301\u202e", 40)) + "\x01\x06\x0b\x19\x10\r")
	f.Fuzz(func(t *testing.T, keys string) {
		e, screen := typing(keys)
		_, _ = e.ReadLine(Request{Prompt: "> ", History: []string{"İ\xff"}})
		require.LessOrEqual(t, e.buffer.cursor, len(e.buffer.text))
		require.False(t, screen.raw)
	})
}
