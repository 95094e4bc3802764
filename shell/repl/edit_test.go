package repl

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
)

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

func TestCompletionAtTheCursor(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("übrig", 0o700))
	for line, want := range map[string]string{"ls; table ren| a b": "ame ", "import ü|": "brig/", "get 'table ren|": "", "# table ren|": ""} {
		before, after, _ := strings.Cut(line, "|")
		missing, _ := completer{new(command.Session)}.Do([]rune(before+after), utf8.RuneCountInString(before))
		require.Equal(t, want, string(slices.Concat(missing...)), line)
	}
}

func TestNoHintWithoutColours(t *testing.T) {
	atPrompt(t, "at the prompt", func(t *testing.T, y *typist) {
		y.types()
		require.Nil(t, y.request.Hint)
	})
}

// A hint must never look like a part of a value, or stay on the screen after Enter.
func TestWhereNoHintIsShown(t *testing.T) {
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

// A pasted line end begins a new command, also for completion and hints.
func TestHelpWithTheLastLineOfAPaste(t *testing.T) {
	line := []rune("ls\ntable ren")
	missing, typed := completer{new(command.Session)}.Do(line, len(line))
	require.Equal(t, [][]rune{[]rune("ame ")}, missing)
	require.Equal(t, len("ren"), typed)
}
