package cli

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/warn"
)

// No command silently ignores a flag. The framework tracks which flags a verb reads, and warns about the
// others after the verb has succeeded. That would be too late for a flag that appears to limit a change, so
// such flags are rejected before the verb runs.

// watchedValue wraps a flag's value and records whether it has been read. This works because all of pflag's
// getters call String.
type watchedValue struct {
	pflag.Value
	read atomic.Bool
}

func (v *watchedValue) String() string {
	v.read.Store(true)
	return v.Value.String()
}

// watchedList is a watchedValue for a repeatable flag.
type watchedList struct {
	*watchedValue
	pflag.SliceValue
}

func (v watchedList) GetSlice() []string {
	v.read.Store(true)
	return v.SliceValue.GetSlice()
}

// watchFlags starts tracking reads of the flags that the user gave. The returned function lists the flags
// that have not been read yet.
func watchFlags(flags *pflag.FlagSet) (unread func() []string) {
	watched := map[string]*watchedValue{}
	flags.Visit(func(f *pflag.Flag) {
		value := &watchedValue{Value: f.Value}
		watched[f.Name] = value
		f.Value = value
		if list, ok := value.Value.(pflag.SliceValue); ok {
			f.Value = watchedList{value, list}
		}
	})
	flags.VisitAll(func(f *pflag.Flag) {
		if names := f.Annotations[aliasMark]; names != nil {
			f.Value = flags.Lookup(names[0]).Value
		}
	})
	return func() []string {
		names := slices.Sorted(maps.Keys(watched))
		return slices.DeleteFunc(names, func(name string) bool { return watched[name].read.Load() })
	}
}

// viewFlags are the common flags that affect only the printed rows.
var viewFlags = []string{"like", "sort", "columns"}

// consentFlags are the flags that authorise a change. They cause no warning if there was nothing to confirm.
var consentFlags = []string{"yes", "force", "overwrite"}

// Always returns true. Use it as Verb.ShowsRows for a verb that always prints rows.
func Always(*Run) bool { return true }

func (v *Verb) changesData() bool { return v.Writes || v.Copies || v.Deletes || v.Changes }

// printsNoRowsFor reports whether the given output flag, such as --sort, is useless for the verb, because the
// verb changes data and prints no rows. The verb's help omits such a flag.
func (v *Verb) printsNoRowsFor(flag string) bool {
	ofRecords := v.Writes || v.Copies || v.Deletes
	return v.ShowsRows == nil && (ofRecords && slices.Contains(viewFlags, flag) || v.Changes && flag == "like")
}

// recordColumns are the columns of a whole record.
var recordColumns = []string{"hash_key", "sort_key", "value"}

// seemsToLimit reports whether the user may expect the given flag to restrict which data the verb changes. The
// flag must be one of viewFlags, which affect only the output. If the result is false, the flag is harmless, for
// example when a wrapper script passes it to every command.
func (c *Run) seemsToLimit(v *Verb, flag string) bool {
	columns := c.Session.Printer.View.Columns
	switch {
	case flag == "like":
		return v.changesData()
	case flag == "sort":
		return v.changesData() && c.Flags.Changed("limit")
	case v.Copies: // the other columns would be copied too
		return !containsAll(columns, recordColumns)
	case v.Deletes: // whole records would be deleted, not just the named fields
		return !containsAll(append([]string{"key", "version", "deleted"}, recordColumns...), columns)
	}
	return false
}

func containsAll(list, items []string) bool {
	return !slices.ContainsFunc(items, func(item string) bool { return !slices.Contains(list, item) })
}

func (c *Run) refuseViewFlags(v *Verb) error {
	for _, name := range viewFlags {
		_, given := commonFlag(c.Flags, name)
		if !given || !c.seemsToLimit(v, name) || v.ShowsRows != nil && v.ShowsRows(c) {
			continue
		}
		mistake := &UsageError{
			Text: "--" + name + " works only on printed rows, and would not limit what this command changes",
			Try:  "leave it out",
		}
		if filters := c.filterNames(); name == "like" && len(filters) > 0 {
			mistake.Try = "choose the records with " + strings.Join(filters, " or ")
		}
		if name == "columns" && c.Flags.Lookup("fields") != nil {
			mistake.Try = "--fields chooses the columns of the file"
		}
		return mistake
	}
	return nil
}

func (c *Run) filterNames() (names []string) {
	for _, name := range []string{"where", "value_contains", "contains"} {
		if c.Flags.Lookup(name) != nil {
			names = append(names, "--"+name)
		}
	}
	return names
}

// RefuseFlags returns a usage error for the first of the named flags that was given. The message consists of
// the flag's name followed by reason.
func (c *Run) RefuseFlags(reason string, names ...string) error {
	for _, name := range names {
		if c.Flags.Changed(name) {
			return Usagef("--" + name + " " + reason)
		}
	}
	return nil
}

// warnOfUnused warns about flags that had no effect. It is called after a verb has succeeded, and does
// nothing after a dry run, which stops before the verb has read all its flags.
func (c *Run) warnOfUnused(v *Verb, unread []string) {
	if c.previewed || c.Exit != ExitOK {
		return
	}
	for _, name := range viewFlags {
		if _, given := commonFlag(c.Flags, name); given && !c.Session.Printer.View.Effect.Applied {
			unread = append(unread, name)
		}
	}
	if _, given := commonFlag(c.Flags, "table"); given && !c.usesTable(v) {
		unread = append(unread, "table")
	}
	namesNone := len(c.Args) == 0 && !slices.ContainsFunc([]string{"table", "table_name", "app_name"}, c.Flags.Changed)
	coversAll := strings.Contains(v.Use, " [table]") && !c.usesTable(v) && c.Verb != "use"
	if namesNone && coversAll && c.TableIsFromProgramFlag() {
		c.PrintWarnings(warn.FlagIgnored.New("--table has no effect before this command; name the table after it"))
	}
	for _, name := range unread {
		if !slices.Contains(consentFlags, name) {
			c.PrintWarnings(warn.FlagIgnored.New("--" + name + " has no effect on this command"))
		}
	}
}

// usesTable reports whether the verb has accessed the current table, or has compared it with the table in its
// arguments.
func (c *Run) usesTable(v *Verb) bool {
	return v.Model != "" || v.Deletes || c.Session.scope.usesTable
}

// Shown returns the number of rows that were displayed. It subtracts the rows that --like filtered out from the
// given total.
func (c *Run) Shown(rows int) int { return rows - c.Session.Printer.View.Effect.Hidden }

// warnOfPartialView warns if --sort or --like was applied to a result that a limit had cut short.
func (c *Run) warnOfPartialView() {
	view := c.Session.Printer.View
	if view.Effect == nil {
		return
	}
	rows := plural.Count(view.Effect.Rows, "row")
	if view.Effect.Hidden > 0 && c.Session.Printer.People() {
		c.Say("--like hides %d of %s", view.Effect.Hidden, rows)
	}
	limit := c.FlagInt("limit")
	cut := (c.incomplete && c.Session.Printer.Pager == nil) || (limit > 0 && view.Effect.Rows == limit)
	if cut && view.Sort != "" && c.sorted == nil && !c.Accepts(warn.PartialResult) {
		c.PrintWarnings(warn.PartialResult.New("--sort was applied only to the " + rows +
			" before the limit, so these may not be the top rows; raise --limit, or use query --order_by"))
	}
	if cut && view.Like != nil && (limit == 0 || c.Shown(view.Effect.Rows) < limit) {
		c.PrintWarnings(warn.PartialResult.New(
			"--like was applied only to the " + rows + " before the limit; raise --limit"))
	}
}
