package repl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
)

func (y *typist) value(hashKey string) string {
	value, _ := y.kv.Value("temp", []byte(hashKey), []byte("s"))
	return string(value)
}

func (y *typist) runsFile(text string) int {
	return Script(y.t.Context(), y.s, Options{Name: "file", Whole: true}, strings.NewReader(text))
}

func TestJSONOverSeveralLines(t *testing.T) {
	for name, value := range map[string]string{
		"indented":     "{\n  \"a\": [\n    \"}\"\n  ],\n\n  \"b\": null\n}",
		"one string":   "[\n  \"a\"\n]",
		"begun inline": "{\"a\": {\"b\":\ntrue}\n}",
		"long":         "[\n" + strings.Repeat("{\n\"a\": 1\n},\n", 5000) + "2]",
	} {
		atPrompt(t, name, func(t *testing.T, y *typist) {
			y.types("set pasted s " + value)
			require.Equal(t, value, y.value("pasted"))
			require.Zero(t, y.runsFile("set file s "+value+"\nset next s v\n"), y.shown.String())
			require.Equal(t, value, y.value("file"))
			require.Equal(t, "v", y.value("next"))
		})
	}
	atPrompt(t, "typed", func(t *testing.T, y *typist) {
		y.types(`set k s {"a":`, "1}")
		require.Equal(t, "{\"a\":\n1}", y.value("k"))
	})
	atPrompt(t, "a bracket alone is a value", func(t *testing.T, y *typist) {
		y.types("set a s {", "y")
		require.Contains(t, y.shown.String(), "warning: the unclosed bracket")
		y.s.AcceptAmbiguous = nil
		require.Zero(t, y.runsFile("set b s '['\n\nset c s '{'\n\"set\" d s }\n"))
		require.Equal(t, "{[{}", y.value("a")+y.value("b")+y.value("c")+y.value("d"))
	})
	atPrompt(t, "never closed", func(t *testing.T, y *typist) {
		require.Equal(t, command.ExitUsage, y.runsFile("set k s {\n\"a\": 1\n"))
		require.Equal(t, command.ExitUsage, y.runsFile("set k s {\n\"a\": 1\nset b s v\nls\n"))
		require.Equal(t, 2, strings.Count(y.shown.String(), "file:2: a JSON value is missing its closing bracket"))
		require.Equal(t, command.ExitUsage, y.runsFile("set k s {\n\"a\": 1,\nb: 2}\n"))
		require.Contains(t, y.shown.String(), "file:3: not valid JSON")
		require.Zero(t, y.kv.Len("temp"))
	})
}

func TestOpenJSONLeavesTheNextCommandToAScriptThatKeepsGoing(t *testing.T) {
	for _, next := range []string{"set b s v", "\n  SET b s 'two\nlines'", "ls;set b s v", `\d; set b s v`} {
		exit, records, errs := play(t, Options{KeepGoing: true}, strings.NewReader("set a s {\"a\":1\n"+next))
		require.Equal(t, command.ExitUsage, exit, next)
		require.Equal(t, 1, records, "%q: %s", next, errs)
	}
}
