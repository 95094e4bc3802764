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

// Wording chooses the closing message of a command that also exists in the Pegasus shell. Scripts may depend on
// the Pegasus shell's text. Wording therefore returns the Pegasus message if the command was called by its
// Pegasus name and the output goes neither to a terminal nor to the web console. Otherwise it returns the plain
// message.
func (i *Invocation) Wording(plain, pegasus string) string {
	ownName := strings.Contains(i.Called, " ") || i.Called == "scan"
	if ownName || i.Session.Printer.Screen != nil || i.Session.Allow != nil {
		return plain
	}
	return pegasus
}

// Say prints an informational message to standard error, so that it does not mix with the result. --quiet
// suppresses it.
func (c *Run) Say(format string, args ...any) {
	if !c.Session.Printer.Quiet {
		_, _ = fmt.Fprintln(c.Session.Printer.Err, render.SafeText(fmt.Sprintf(format, args...)))
	}
}

// ForPeople returns its first argument if the output is human-readable. Otherwise it returns its second
// argument, which is the stable form that programs rely on.
func (c *Run) ForPeople(words, value string) string {
	if c.Session.Printer.People() {
		return words
	}
	return value
}

// ShardNames returns a function that converts a shard ID from the servers, such as 2.7, to the name that
// users type, such as users.7. IDs are left unchanged in machine-readable output and for the shards of
// dropped tables.
func (c *Run) ShardNames(ctx context.Context, a *admin.Admin) func(string) string {
	var tables []admin.Table
	if c.Session.Printer.People() {
		tables, _ = a.ListTables(ctx, admin.StatusAvailable) // on error, fall back to the IDs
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

// Singulars replaces "1 shards" with "1 shard", and likewise for replicas and leaders, in a job's Left field.
// The field itself always uses the plural, because programs parse it.
func Singulars(text string) string { return countOfOne.ReplaceAllString(text, "$1$2") }
