package cli

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/render"
)

// Wording chooses the closing line of a command that the Pegasus shell also has. Scripts may match
// that shell's words, so they stay if the command was called by its name there and the output goes
// neither to a terminal nor to the console.
func (i *Invocation) Wording(plain, pegasus string) string {
	ownName := strings.Contains(i.Called, " ") || i.Called == "scan"
	if ownName || i.Session.Printer.Screen != nil || i.Session.Allow != nil {
		return plain
	}
	return pegasus
}

// Say prints a remark to standard error, where it does not disturb the result. --quiet omits it.
func (c *Run) Say(format string, args ...any) {
	if !c.Session.Printer.Quiet {
		_, _ = fmt.Fprintln(c.Session.Printer.Err, render.SafeText(fmt.Sprintf(format, args...)))
	}
}

// ForPeople chooses between words for people and the value that programs rely on.
func (c *Run) ForPeople(words, value string) string {
	if c.Session.Printer.People() {
		return words
	}
	return value
}

// ShardNames returns a function that turns a shard's name from the servers, such as 2.7, into the one
// that people type, such as users.7. Programs keep the ids, and so do the shards of dropped tables.
func (c *Run) ShardNames(ctx context.Context, a *admin.Admin) func(string) string {
	var tables []admin.Table
	if c.Session.Printer.People() {
		tables, _ = a.ListTables(ctx, admin.StatusAvailable) // without them the ids will do
	}
	byID := map[string]string{}
	for _, t := range tables {
		byID[strconv.Itoa(int(t.ID))] = t.Name
	}
	return func(shard string) string {
		if id, number, ok := strings.Cut(shard, "."); ok && byID[id] != "" {
			return byID[id] + "." + number
		}
		return shard
	}
}

var countOfOne = regexp.MustCompile(`(^|[ ,;])(1 (?:shard|replica|leader))s\b`)

// Singulars corrects counts of one in the Left of a job, whose form programs rely on.
func Singulars(text string) string { return countOfOne.ReplaceAllString(text, "$1$2") }
