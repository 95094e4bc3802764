package repl

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
)

// pieces gives its input in reads of the sizes chosen by the test.
type pieces struct{ parts []string }

func (p *pieces) Read(b []byte) (int, error) {
	if len(p.parts) == 0 {
		return 0, io.EOF
	}
	n := copy(b, p.parts[0])
	p.parts = p.parts[1:]
	return n, nil
}

func (p *pieces) Close() error { return nil }

func TestPasteIsOneLine(t *testing.T) {
	end := string(lineEnd)
	for _, tc := range []struct {
		parts []string
		want  string
	}{
		{[]string{"abc\r"}, "abc\r"},
		{[]string{"\x1b[200~a\rb\n\x1b[201~\r"}, "a" + end + "b" + end + "\r"},
		{[]string{"\x1b[200~a\r\nb\x1b[201~"}, "a" + end + "b"},
		{[]string{"x\x1b[20", "0~a\rb\x1b[2", "01~y"}, "xa" + end + "by"},
		{[]string{"\x1b", "[A"}, "\x1b[A"}, // a key that only begins like a mark
		{[]string{"\x1b[2~"}, "\x1b[2~"},
	} {
		var out bytes.Buffer
		_, err := io.Copy(&out, &pasteReader{in: &pieces{tc.parts}})
		require.NoError(t, err)
		require.Equal(t, tc.want, out.String(), "%q", tc.parts)
	}
}

func TestHistoryIsTidied(t *testing.T) {
	path := filepath.Join(t.TempDir(), "h")
	require.NoError(t, os.WriteFile(path, []byte("a\nb\na\n\nc\nb\n"), 0o600))
	tidy(path)
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "a\nc\nb\n", string(b))
	tidy(filepath.Join(t.TempDir(), "none"))
	require.True(t, secrets.MatchString("set x password=1"))
	require.False(t, secrets.MatchString("get a b"))
}

func TestWordsBeforeTheCursor(t *testing.T) {
	for _, tc := range []struct {
		text   string
		words  []string
		last   string
		quoted bool
	}{
		{"", nil, "", false},
		{"ta", nil, "ta", false},
		{"table ", []string{"table"}, "", false},
		{"get a b; table sh", []string{"table"}, "sh", false},
		{"get 'a b' c", []string{"get", "a b"}, "c", false},
		{"scan --where 'a = 1 or b", []string{"scan", "--where"}, "a = 1 or b", false},
		{"select a, b", []string{"select"}, "a, b", false},
		{"get 'a b", nil, "", true},
	} {
		words, last, quoted := WordsBefore(tc.text)
		require.Equal(t, tc.quoted, quoted, tc.text)
		if !quoted {
			require.Equal(t, tc.last, last, tc.text)
			require.ElementsMatch(t, tc.words, words, tc.text)
		}
	}
}

// A long paste comes in several reads, which end anywhere. If its end were missed, Enter would never run a line again.
func TestEndOfAPasteInTwoReads(t *testing.T) {
	for cut := range len(pasteEnd) {
		in := io.MultiReader(strings.NewReader(pasteBegin+"ls"+pasteEnd[:cut]), strings.NewReader(pasteEnd[cut:]+"\r"))
		got, err := io.ReadAll(&pasteReader{in: io.NopCloser(in)})
		require.NoError(t, err)
		require.Equal(t, "ls\r", string(got), "cut at %d", cut)
	}
}

func TestCompletionAtTheCursor(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("übrig", 0o700))
	for line, want := range map[string]string{"ls; table ren| a b": "ame ", "import ü|": "brig/", "get 'table ren|": "", "# table ren|": ""} {
		before, after, _ := strings.Cut(line, "|")
		missing, _ := completer{new(command.Session)}.Do([]rune(before+after), utf8.RuneCountInString(before))
		require.Equal(t, want, string(slices.Concat(missing...)), line)
	}
}

// The cursor is moved back over a hint, which works within one row only.
func TestHintNeverWraps(t *testing.T) {
	line := []rune("get 鍵 ") // seven columns
	paint := func(width, pos int) string {
		return string((&painter{width: func() int { return width }, prompt: new(5)}).Paint(line, pos))
	}
	require.Contains(t, paint(80, len(line)), "<sort_key>\x1b[0m\x1b[10D")
	require.Equal(t, string(line), paint(5+7+10, len(line)))
	require.Equal(t, string(line), paint(80, 2))
}

func TestNoHintWithoutColours(t *testing.T) {
	p := &painter{width: func() int { return 80 }, prompt: new(5), plain: true}
	require.Equal(t, "get ", string(p.Paint([]rune("get "), 4)))
}

// A hint must never look like a part of a value, or stay on the screen after Enter.
func TestWhereNoHintIsShown(t *testing.T) {
	p := &painter{width: func() int { return 200 }, prompt: new(5)}
	hint := func(line string) string { return p.hint([]rune(line), utf8.RuneCountInString(line)) }
	require.Contains(t, hint("ls; get k"), "<sort_key>")
	for name, line := range map[string]string{
		"on an empty line":    "",
		"in a quote":          "get 'k ",
		"in a comment":        "get k # ",
		"after Enter":         "get k\n",
		"after all arguments": "get k s ",
		"after a semicolon":   "get k; ",
		"for an unknown verb": "nonsense ",
	} {
		require.Empty(t, hint(line), name)
	}
}

// The editor counts the runes of the line to place the cursor, so each is painted as exactly one.
func TestPastedControlCharactersArePaintedAsSymbols(t *testing.T) {
	line := []rune(pasted("a\tb\r\n\x00\x1f é"))
	require.Equal(t, "a␉b⏎␀␟ é", string(new(painter).Paint(line, 0)))
	require.Equal(t, "a\tb\n\x00\x1f é", strings.Map(undisguised, string(line)), "the line itself is untouched")
}

// A pasted line end begins a new command, also for completion and hints.
func TestHelpWithTheLastLineOfAPaste(t *testing.T) {
	line := []rune(pasted("ls\ntable ren"))
	missing, typed := completer{new(command.Session)}.Do(line, len(line))
	require.Equal(t, [][]rune{[]rune("ame ")}, missing)
	require.Equal(t, len("ren"), typed)
}
