package parse

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShortcutsOfPsql(t *testing.T) {
	for text, want := range map[string]string{
		` \d; \q`:       "table|list/exit",
		`\d+ "a b" -q`:  "table|show|a b|-q",
		`\dt -o json`:   "table|list|-o|json",
		"\\d # all\nls": "table|list/ls",
		`\x off;\i on`:  "output|table/source|on",
		`\x67et a b`:    "get|a|b",
		`\xab`:          "\xab",
	} {
		require.Equal(t, want, split(t, text))
	}
	for name := range shortcuts {
		_, err := Line("get " + name)
		require.Error(t, err, "%s must not have a meaning as an escape", name)
	}
}

func TestSQLCommentInPlaceOfACommand(t *testing.T) {
	for text, want := range map[string]string{
		"-- it's; a note\n--\nls": "ls",
		"select a; -- note\r\nls": "select|a/ls",
		"ls; --dry-run":           "ls/--dry-run",
		"get -- -a b":             "get|--|-a|b",
		"get \\\n-- -a b":         "get|--|-a|b",
	} {
		require.Equal(t, want, split(t, text))
	}
}
