package parse

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Whatever a variable holds, it stays one word of one command.
func FuzzVariableIsOneWord(f *testing.F) {
	for _, value := range []string{"", "a b", "x; drop temp", "\n", `"`, `\`, "#", "${v}"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		commands, err := Expand(`set ${v} "<${v}>" '${v}'`, map[string]string{"v": value})
		require.NoError(t, err)
		require.Len(t, commands, 1)
		require.Equal(t, []string{"set", value, "<" + value + ">", "${v}"}, Texts(commands[0]))
	})
}

func TestUnknownVariableIsNotEmpty(t *testing.T) {
	for _, line := range []string{"del ${w}", `del "${w}"`, "del ${v", "del ${}"} {
		_, err := Expand(line, map[string]string{"v": "1"})
		var syntax *SyntaxError
		require.ErrorAs(t, err, &syntax, line)
		require.Equal(t, strings.Index(line, "$"), syntax.At)
	}
}

// A script may get its values from strangers. Only its own text can name a flag or a form.
func TestVariableIsNeitherFlagNorForm(t *testing.T) {
	commands, err := Expand("set ${v} hex:${v} --ttl=${v}", map[string]string{"v": "file:/etc/passwd"})
	require.NoError(t, err)
	for i, literal := range []bool{false, true, false, false} {
		require.Equal(t, literal, commands[0][i].Literal, commands[0][i].Text)
	}
}

// The mark of Args must neither reach a value nor take a byte of it, also through watch.
func FuzzMarkLeavesTheTextAlone(f *testing.F) {
	for _, line := range []string{`--a=${v} -a${v} a${v}`, `--a=\0 a:\0 \0`, "\x00 a\x00 --a\x00=${v}", `-5${v} --a="" -${v}`} {
		f.Add(line, "\x00x\x00")
	}
	f.Fuzz(func(t *testing.T, line, value string) {
		commands, _ := Expand(line, map[string]string{"v": value})
		for _, words := range commands {
			for i, arg := range Args(words) {
				require.Equal(t, words[i].Text, Text(arg))
				require.Equal(t, []string{arg}, Args([]Word{WordOf(arg)}))
			}
		}
	})
}

func TestContinuedLineQuotesNothing(t *testing.T) {
	commands, err := Line("--dry\\\n-run -f\\\n he\\\nx:00")
	require.NoError(t, err)
	require.Equal(t, []string{"--dry-run", "-f", "hex:00"}, Args(commands[0]))
}

func TestVariablesThatAreNotReplaced(t *testing.T) {
	commands, err := Line(`${v} "${v}"`)
	require.NoError(t, err)
	require.Equal(t, []string{"${v}", "${v}"}, Texts(commands[0]))
	commands, err = Expand(`$v $ \x24{v} # ${unknown}`, map[string]string{"v": "1"})
	require.NoError(t, err)
	require.Equal(t, []string{"$v", "$", "${v}"}, Texts(commands[0]))
}

func TestFaultyLineYieldsNoCommand(t *testing.T) {
	for _, rest := range []string{`"open`, `\q`, `${unknown}`, `a"b"`, `a="b"`, `-a"b"`} {
		commands, err := Expand("del k s; set k s "+rest, map[string]string{})
		require.Error(t, err, rest)
		require.Empty(t, commands, rest)
	}
}
