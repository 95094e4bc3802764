package cli

import (
	"context"
	"regexp"
	"strings"

	"github.com/arionkv/arion/shell/parse"
)

// This file handles SQL statements that users type out of habit and that start like a shell command.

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

// habits maps patterns of mistyped command lines to the advice shown with the usage error. The first match is
// used.
var habits = []struct{ pattern, try string }{
	{`^create (unique )?index `, "index create <table> <name> <path> [path ...]"},
	{`^drop index `, "index drop <table> <index>"},
	{`^table create [^-]*\(`, "a table has no declared columns: table create <table>"},
	{`^create user \S+ (with|password|identified) `, "user passwd <user> creates a user, and asks for the password"},
	{`^(multi_)?set .* \{ ?\w+: `, `JSON member names need double quotes, as in {"status": "open"}`},
	{`^set .* (ex|px) \d+( nx| xx)?$`, "give the TTL without EX or PX: set <hash_key> <sort_key> <value> 60s"},
	{`^((get|multi_get\w*|table) (\S+ )*|select .* from \S+ )>>? ?[^ =]\S*$`,
		"the prompt does not redirect with >; run output_file FILE before the command, and output_file after it"},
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
	if changeStatementIn(words) != "" { // errors in update and delete statements have their own advice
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

// HintAtTable prints a hint if the first argument, which was used as a hash key, is also the name of a table.
// The hint shows how to read that table with command. Call it after an empty result.
func (c *Run) HintAtTable(ctx context.Context, command string) {
	if p := c.Session.Printer; len(c.Args) == 0 || p.Quiet || !p.People() {
		return
	}
	if name := c.Text(0); c.Session.ModelOf(ctx, name) != "" {
		c.Say("%s was used as a hash key; to read the table with that name, run: %s --table %s", Quoted(name), command,
			AsWord(name))
	}
}
