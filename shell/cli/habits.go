package cli

import (
	"context"
	"regexp"
	"strings"

	"github.com/arionkv/arion/shell/parse"
)

// This file helps with habits from SQL that begin like a command of the shell.

// reorder turns "create table NAME" into "table create NAME", and likewise for drop.
func reorder(words []parse.Word) []parse.Word {
	if len(words) < 3 || !strings.EqualFold(words[1].Text, "table") || strings.HasPrefix(words[2].Text, "-") {
		return words
	}
	if !strings.EqualFold(words[0].Text, "create") && !strings.EqualFold(words[0].Text, "drop") {
		return words
	}
	return append([]parse.Word{words[1], words[0]}, words[2:]...)
}

// habits give the advice for a usage error, by a pattern of the command line. The first that matches counts.
var habits = []struct{ pattern, try string }{
	{`^create (unique )?index `, "index create <table> <name> <path> [path ...]"},
	{`^drop index `, "index drop <table> <index>"},
	{`^table create [^-]*\(`, "a table has no declared columns: table create <table>"},
	{`^create user \S+ (with|password|identified) `, "user passwd <user> creates a user, and asks for the password"},
	{`^(multi_)?set .* \{ ?\w+: `, `JSON member names need double quotes, as in {"status": "open"}`},
	{` \| (less|more)$`, "the shell has no pipes; pager on shows long results in a pager"},
	{`^select .*\\gx?$`, "-o vertical prints a line for each column"},
	{`^update (\S+ )*(set|where)( [^-]|$)`, `update <table> set status = "paid" where id = 7, with any flags at the end`},
	{`^update [^-]\S*$`, `write update <table> set … on one line, or update <hash_key> <sort_key> --set …`},
	{`^del(ete)? (\S+ )*(from|where)( [^-]|$)`, `delete from <table> where status = "spam", with any flags at the end`},
	{`^del .*--where`, `delete <table> --where 'status = "spam"'`},
	{`^delete( [^-]\S*)*$`,
		"del deletes one record, delete --where deletes the records that match a filter, and clear_data deletes all"},
}

func adviseOnHabit(words []string) string {
	if changeStatementIn(words) != "" { // its errors have advice of their own
		return ""
	}
	line := strings.ToLower(strings.Join(words, " "))
	for _, habit := range habits {
		if regexp.MustCompile(habit.pattern).MatchString(line) {
			return habit.try
		}
	}
	return ""
}

// HintAtTable follows an empty result for the hash key in the first argument. If a table has that name, it tells a
// person the command that reads the whole table.
func (c *Run) HintAtTable(ctx context.Context, command string) {
	if p := c.Session.Printer; len(c.Args) == 0 || p.Quiet || !p.People() {
		return
	}
	if name := c.Text(0); c.Session.ModelOf(ctx, name) != "" {
		c.Say("%s was taken for a hash key; for the table of that name: %s --table %s", Quoted(name), command, AsWord(name))
	}
}
