package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Verb describes one command. Its flags follow the Pegasus shell. Dashes and underscores in names are
// interchangeable.
type Verb struct {
	// Use is the synopsis, such as "table create <table>". It is parsed as well as displayed: the
	// leading words are the verb's canonical name, and the placeholders select what tab completion
	// offers (see Session.candidates).
	Use     string
	Short   string
	Details string // extra help text, for arguments that the synopsis cannot explain
	Example string // two or three commands that can be run unchanged
	// Aliases lists other names of the verb, including the names used by the Pegasus tools.
	Aliases []string
	Min     int // minimum number of positional arguments
	Max     int // maximum number; unlimited if less than Min
	Flags   func(*pflag.FlagSet)
	Run     func(ctx context.Context, c *Run) error
	// Next, if set, returns the words that may follow the given arguments, for completion.
	Next func(args []string) []string
	// Changes marks an administrative verb, and adds the flags --yes and --dry-run. It does not enforce
	// anything: Run must call Run.Proceed or Run.Change before it acts. Verbs that only write records, such as
	// set and del, do not set it.
	Changes bool
	// Confirms, if set, reports whether the given SQL-style statement needs confirmation, as if Changes were
	// set.
	Confirms func(statement string) bool
	// AnyReplica marks a verb that only reads records, and gives it the flag --max-age.
	AnyReplica bool
	// Deletes marks a verb that deletes the records which its filters select. Its filter flags are validated
	// more strictly.
	Deletes bool
	// Writes marks a verb that writes records, and Copies marks one that copies records from a table, a file or
	// another store. Such verbs reject an output flag, such as --like, that appears to limit the change, unless
	// ShowsRows reports that the command prints rows.
	Writes    bool
	Copies    bool
	ShowsRows func(*Run) bool
	// Model is the data model of the tables that the verb supports. It is empty if the verb supports all models
	// or checks the model itself.
	Model string

	// Related lists the commands that the verb's help refers to.
	Related []string
}

// Unlimited is the value of Verb.Max for a verb that takes any number of arguments.
const Unlimited = -1

// Name returns the verb's canonical name, which consists of the words of its synopsis before the first argument
// or flag. Messages, JSON output and Session.Allow always use this name, even if the user typed an alias.
func (v *Verb) Name() string {
	end := len(v.Use)
	for _, mark := range []string{" <", " [", " -"} {
		if i := strings.Index(v.Use, mark); i >= 0 {
			end = min(end, i)
		}
	}
	return v.Use[:end]
}

// Arguments returns the words of the synopsis that follow the verb's name.
func (v *Verb) Arguments() []string {
	return strings.Fields(strings.TrimPrefix(v.Use, v.Name()))
}

// Group is a titled section of the help and the verbs that it lists.
type Group struct {
	Title string
	Verbs []*Verb
}

// registry holds the verbs passed to Register.
var registry struct {
	groups  []Group
	byName  map[string]*Verb // by canonical name and alias, with words separated by one space
	names   []string         // canonical names, in help order
	ordered []Verb           // variants that replace the verb of the same name for ordered tables
}

// Groups returns the listed verbs, in the order of the help.
func Groups() []Group { return registry.groups }

// OrderedForms returns the variants that replace the verb of the same name for ordered tables.
func OrderedForms() []Verb { return registry.ordered }

// enter registers a verb under its name and its aliases. It panics if a name is already registered, so a
// duplicate name fails every test that runs a command.
func enter(v *Verb) {
	for _, name := range append([]string{v.Name()}, v.Aliases...) {
		if registry.byName[name] != nil {
			panic("shell: two verbs are called " + name)
		}
		registry.byName[name] = v
	}
}

// Find looks up the verb named by the first words of a command. It returns the verb and the number of words in
// its name, or nil if there is no such verb. The longest name wins, so "table list" is not the verb "table" with
// an argument. Names cannot be abbreviated.
func Find(words []string) (*Verb, int) {
	for n := min(len(words), longestName); n > 0; n-- {
		name := strings.Join(words[:n], " ")
		if v := registry.byName[name]; v != nil {
			return v, n
		}
		// Treat list-tables, list_tables and LIST_TABLES as the same name.
		if v := registry.byName[strings.ReplaceAll(strings.ToLower(name), "-", "_")]; v != nil {
			return v, n
		}
	}
	return nil, 0
}

// longestName is the maximum number of words in a verb's name.
const longestName = 3

// Names returns the canonical names of all listed verbs, followed by their aliases.
func Names() []string {
	names := append([]string(nil), registry.names...)
	for _, g := range registry.groups {
		for _, v := range g.Verbs {
			names = append(names, v.Aliases...)
		}
	}
	return names
}

// Usage returns the synopsis of the named verb, or "" if there is no such verb.
func Usage(name string) string {
	if v, n := Find(strings.Fields(name)); v != nil && n == len(strings.Fields(name)) {
		return v.Use
	}
	return ""
}

// Name returns the canonical name of the verb that words invoke, possibly through an alias. It returns "" if
// there is no such verb.
func Name(words []string) string {
	v, _ := Find(words)
	if v == nil {
		return ""
	}
	return v.Name()
}

// Changes reports whether words invoke an administrative change or a statement that needs confirmation. Such
// commands support --dry-run.
func Changes(words []string) bool {
	v, _ := Find(words)
	return v != nil && (v.Changes || (v.Confirms != nil && v.Confirms(changeStatementIn(words))))
}

// Each calls f for every verb, in the order of the help. Variants for ordered tables are left out.
func Each(f func(group, name, use, short, example string)) {
	for _, g := range Groups() {
		for _, v := range g.Verbs {
			f(g.Title, v.Name(), v.Use, v.Short, v.Example)
		}
	}
}

// NewGroup returns a group that contains the verbs of all the lists.
func NewGroup(title string, lists ...[]Verb) Group {
	g := Group{Title: title}
	for _, v := range slices.Concat(lists...) {
		g.Verbs = append(g.Verbs, &v)
	}
	return g
}

// Register registers the verbs. It must be called once, before any session runs. The verbs in groups are listed
// in the help. The "ordered" slice holds the variants for ordered tables.
func Register(groups []Group, ordered []Verb) {
	registry.groups, registry.ordered, registry.byName = groups, ordered, map[string]*Verb{}
	for _, g := range groups {
		for _, v := range g.Verbs {
			registry.names = append(registry.names, v.Name())
			enter(v)
		}
	}
}
