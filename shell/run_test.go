package shell

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/render"
)

// withStreams runs f with files as the standard streams, and gives all that it printed.
func withStreams(t *testing.T, input string, f func() int) (exit int, printed string) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("in", []byte(input), 0o600))
	require.NoError(t, os.WriteFile("script", []byte("key encode - ''"), 0o600))
	in, err := os.Open("in")
	require.NoError(t, err)
	defer in.Close()
	out, err := os.Create("out")
	require.NoError(t, err)
	defer out.Close()
	defer func(a, b, c *os.File) { os.Stdin, os.Stdout, os.Stderr = a, b, c }(os.Stdin, os.Stdout, os.Stderr)
	os.Stdin, os.Stdout, os.Stderr = in, out, out
	exit = f()
	text, err := os.ReadFile("out")
	require.NoError(t, err)
	return exit, string(text)
}

func TestWhereCommandsComeFrom(t *testing.T) {
	for name, tc := range map[string]struct {
		o            Options
		input, shows string
		exit         int
	}{
		"-e, and input as a value":      {Options{Command: "key encode - ''"}, "A", "000141\n", command.ExitOK},
		"-f, and input as a value":      {Options{File: "script"}, "A", "000141\n", command.ExitOK},
		"a script does not eat itself":  {Options{}, "key encode - ''\nkey encode A ''", "00012D\n000141\n", command.ExitOK},
		"a missing file":                {Options{File: "nowhere"}, "version", "nowhere", command.ExitUsage},
		"a directory":                   {Options{File: ".", KeepGoing: true}, "", "is a directory", command.ExitUsage},
		"input is no password":          {Options{Proof: command.Proof{User: "ada"}}, "version", "ARION_PASSWORD", command.ExitUsage},
		"a syntax error for a program":  {Options{Format: render.JSON}, `get \q`, `"code":"USAGE"`, command.ExitUsage},
		"a pipe gets long values whole": {Options{}, "key decode 0000" + strings.Repeat("61", 2*longestShown), strings.Repeat("a", 2*longestShown), command.ExitOK},
	} {
		t.Run(name, func(t *testing.T) {
			tc.o.Format = cmp.Or(tc.o.Format, render.Table)
			exit, printed := withStreams(t, tc.input, func() int { return Run(t.Context(), tc.o) })
			require.Equal(t, tc.exit, exit, printed)
			require.Contains(t, printed, tc.shows)
			require.NotContains(t, printed, "\x1b")
		})
	}
}

func TestWordsOfTheSystemAreNotParsedAgain(t *testing.T) {
	const word = `a "b"; \n #`
	_, printed := withStreams(t, "", func() int {
		return RunWords(t.Context(), Options{Format: render.Table}, []string{"key", "encode", "", word})
	})
	require.Equal(t, fmt.Sprintf("0000%X\n", word), printed)
}
