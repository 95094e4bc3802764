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
