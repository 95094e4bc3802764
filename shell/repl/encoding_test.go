package repl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
)

func TestScriptsAsEditorsSaveThem(t *testing.T) {
	const script = "# a comment\nset k s \\\nZo\xeb\n"
	utf8 := strings.ReplaceAll(script, "\xeb", "ë")
	utf16 := "\xff\xfe"
	for _, b := range []byte(script) {
		utf16 += string([]byte{b, 0})
	}
	for name, tc := range map[string]struct {
		Options
		script, want string
	}{
		"CR":               {script: strings.ReplaceAll(utf8, "\n", "\r"), want: "Zoë"},
		"byte order mark":  {script: "\ufeff" + utf8, want: "Zoë"},
		"UTF-16":           {script: utf16, want: "Zoë"},
		"code fence":       {script: "```sh\n" + utf8 + "```\n", want: "Zoë"},
		"raw":              {Options: Options{Encoding: "raw"}, script: script, want: "Zo\xeb"},
		"command line":     {Options: Options{Name: inline}, script: script, want: "Zo\xeb"},
		"CR inside quotes": {script: "set k s 'a\rb'\n", want: "a\rb"},
	} {
		atPrompt(t, name, func(t *testing.T, y *typist) {
			require.Zero(t, y.runs(tc.Options, tc.script))
			value, _ := y.kv.Value("temp", []byte("k"), []byte("s"))
			require.Equal(t, tc.want, string(value))
		})
	}
}

func TestScriptInAnUnknownEncodingStops(t *testing.T) {
	exit, records, errs := play(t, Options{KeepGoing: true}, strings.NewReader("set a s v\nset b s \xcc\xee\xf1\xea\xe2\xe0\nset c s v\n"))
	require.Equal(t, []int{command.ExitUsage, 1}, []int{exit, records})
	require.Contains(t, errs, "f:2: ")
	require.Contains(t, errs, "--encoding")
}
