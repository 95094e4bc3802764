package parse

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStatementKeepsItsQuotesAndConfinesVariables(t *testing.T) {
	variables := map[string]string{"n": "5", "text": `" x`}
	for line, want := range map[string]string{
		`select a where b="x;\"" -o csv; ls`:          `select|a where b="x;\""|-o|csv`,
		"explain select a \\\nfrom t # comment":       "explain|select|a from t",
		`select a where b in (${n}, "${text}")`:       `select|a where b in (5, "\x22\x20\x78")`,
		"select a where b = 1 -- it's; or b = 2":      "select|a where b = 1",
		"select a-- note\n-- more\nfrom t\nls":        "select|a|from t",
		"select\n a,\n 'b'\ngroup by\n a\ngroup list": "select|a,|'b'|group by|a",
		`select -o csv a -q where b = "1"`:            `select|-o|csv|a|-q|where b = "1"`,
		`select -qo csv "a where b = 1"`:              `select|-qo|csv|a where b = 1`,
		`select --arg -- -- 'a where b = ?'`:          `select|--arg|--|--|a where b = ?`,
		`select "sent from port" from t`:              `select|"sent from port" from t`,
		`update t set a = "1" where b='x;' --yes`:     `update|t|set|a = "1" where b='x;'|--yes`,
		"DELETE FROM t\n\n# old\nWHERE a = 1\n\nls":   "DELETE|FROM|t|WHERE a = 1",
		`update k set --show --set "a = 1"`:           "update|k|set|--show|--set|a = 1",
		`update --show set "k" --set a=1`:             "update|--show|set|k|--set|a=1",
		`delete from --yes --where "a = 1"`:           "delete|from|--yes|--where|a = 1",
		`update t set p = -price, q = -q - 1 -q`:      "update|t|set|p = -price, q = -q - 1|-q",
		`select -owed, 2 * -h order by -a -ojson`:     "select|-owed, 2 * -h order by -a|-ojson",
		`select * -q`:      "select|*|-q",
		`select by -o csv`: "select|by|-o|csv",
		"select a,\n -b group by a\nhaving a > 1": "select|a,|-b group by a|having a > 1",
		`set select "a" b`:                        "set|select|a|b",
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

func TestNegationsOnACommandLineAreNoFlags(t *testing.T) {
	for line, want := range map[string]string{
		"select -price from t -o csv": "-price", "update t set a = -q -q": "-q", "select * -q": "", "get k -x": "",
		"select --sort -a a , -b": "-b",
	} {
		var words []Word
		for text := range strings.FieldsSeq(line) {
			words = append(words, Word{Text: text})
		}
		var literal string
		for _, w := range WithNegations(words) {
			if w.Literal {
				literal += w.Text
			}
		}
		require.Equal(t, want, literal, line)
	}
}
