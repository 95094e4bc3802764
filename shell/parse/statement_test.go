package parse

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStatementKeepsItsQuotesAndConfinesVariables(t *testing.T) {
	variables := map[string]string{"n": "5", "text": `" x`}
	for line, want := range map[string]string{
		`select a where b="x;\"" -o csv; ls`:    `select|a where b="x;\""|-o|csv`,
		"explain select a \\\nfrom t # comment": "explain|select|a from t",
		`select a where b in (${n}, "${text}")`: `select|a where b in (5, "\x22\x20\x78")`,
		`set select "a" b`:                      "set|select|a|b",
	} {
		commands, err := Expand(line, variables)
		require.NoError(t, err, line)
		require.Equal(t, want, strings.Join(Texts(commands[0]), "|"))
	}
	_, err := Expand("select a where b = ${text}", variables)
	require.ErrorContains(t, err, "double quotes")
	for _, line := range []string{`select a where b = "`, `select a \`} {
		_, err := Line(line)
		require.ErrorIs(t, err, ErrIncomplete, line)
	}
}
