package repl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/shell/parse"
)

func TestLongCommandIsNotParsedAgainForEachLine(t *testing.T) {
	for _, tc := range []struct{ first, repeated, last string }{
		{"multi_set h \\\n", "k \"#v\" \\\n", "k v"},
		{"select * from t where id in (\n", "  'a',\n", "'b')"},
		{"select * from t where a = 1\n", "and b = 2 -- why\n\n", "limit 1"},
		{"update t set\n", "a = 1, \\\n", "b = 2 where\ncount = 1"},
		{"delete from t where a = 'x\n", "y\\'\n", "z'\nand b = 1"},
		{"select '*\n", "\"a\"\n", "from t'"},
		{"set h k '{\n", "  \"a\": \"b\",\n", "}'"},
		{"set h k \"[\n", "  \\\"a\\\", \\\n", "]\""},
	} {
		text := func(lines int) string { return tc.first + strings.Repeat(tc.repeated, lines) + tc.last }
		require.Less(t, len(parse.Abridge(tc.first+strings.TrimRight(strings.Repeat(tc.repeated, 50), "\n"), nil)), 40)
		allocations := func(n int) float64 {
			want, err := parse.Line(text(n))
			require.NoError(t, err)
			return testing.AllocsPerRun(1, func() {
				in, err := textfile.NewReader(strings.NewReader(text(n)+"\nls\n"), "")
				require.NoError(t, err)
				read, commands, err := (&lines{in: in, options: Options{Whole: true}}).commands()
				require.NoError(t, err)
				require.Equal(t, text(n), read)
				require.Equal(t, want, commands)
			})
		}
		require.Less(t, allocations(200), 6*allocations(50), tc.first)
	}
}

func TestCommentThatNamesAFlagIsRefused(t *testing.T) {
	for text, isRefused := range map[string]bool{
		"update t set n = 2 where n = 1 -- dry-run":    true,
		"update t set n = 2 where n = 1; -- dry-run":   true,
		"delete from t where n = 1\n-- dry_run\n":      true,
		"delete from t where n = 1 -- after a dry-run": false,
		"delete from t where n = 1 -- dry run":         true,
		"delete from t where n = 1 -- old":             false,
		"delete from t where n = 1 # dry-run":          false,
	} {
		_, err := parse.Line(text)
		require.Equal(t, isRefused, err != nil, text)
	}
}
