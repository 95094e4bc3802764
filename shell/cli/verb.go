package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Verb describes one command. Its flags follow the Pegasus shell; a dash in a
// name works for an underscore.
type Verb struct {
	// Use is the synopsis, such as "table create <table>". It is parsed as well as displayed: the
	// leading words are the verb's canonical name, and the placeholders select what tab completion
	// offers (see Session.candidates).
	Use     string
	Short   string
	Details string // for the help, if the synopsis cannot show the arguments
	Example string // two or three lines that work as they stand
	// Aliases are other names, among them those of the Pegasus tools.
	Aliases []string
	Min     int // positional arguments
	Max     int // unlimited when below min
	Flags   func(*pflag.FlagSet)
	Run     func(ctx context.Context, c *Run) error
	// Next, if set, returns the words that may follow the given arguments, for completion.
	Next func(args []string) []string
	// Changes marks an administrative verb and gives it the flags --yes and --dry-run. It does not
	// enforce anything: run must call verbRun.proceed or verbRun.change before it acts. Verbs such
	// as set and del, which only write records, do not set it.
	Changes bool
	// Confirms, if set, reports whether a statement in SQL's spelling asks as if the verb were marked with Changes.
	Confirms func(statement string) bool
	// AnyReplica marks a verb that only reads records, and gives it the flag --max-age.
	AnyReplica bool
	// Deletes marks a verb that deletes what its filters select. See pegasusFilter.
	Deletes bool
	// Writes marks a verb that writes records, and Copies one that takes them from a table, a file or another store.
	// They refuse a flag for printed rows that seems to limit the change, unless ShowsRows says that the run prints some.
	Writes    bool
	Copies    bool
	ShowsRows func(*Run) bool
	// Model is that of the tables it works on; empty = any, or it checks by itself.
	Model string

	// Related are the verbs that its help points to.
	Related []string
}

// Unlimited stands for any number of arguments.
const Unlimited = -1

// Name returns the canonical name: the words of the synopsis before its first argument or flag.
// Messages, JSON output and Session.Allow use it whichever alias was typed.
func (v *Verb) Name() string {
	end := len(v.Use)
	for _, mark := range []string{" <", " [", " -"} {
		if i := strings.Index(v.Use, mark); i >= 0 {
			end = min(end, i)
		}
	}
	return v.Use[:end]
}

// Arguments are the placeholders of the synopsis.
func (v *Verb) Arguments() []string {
	return strings.Fields(strings.TrimPrefix(v.Use, v.Name()))
}

// Group is a heading of the help, with its verbs.
type Group struct {
	Title string
	Verbs []*Verb
}

// registry holds what register was given.
var registry struct {
	groups  []Group
	byName  map[string]*Verb // every spelling, words parted by one blank
	names   []string         // the spellings shown first, in order of the help
	former  []*Verb          // deprecated ones, which run but are not listed
	ordered []Verb           // variants for ordered tables, which replace the verb of their name
}

// Groups returns the listed verbs, in the order of the help.
func Groups() []Group { return registry.groups }

// enter registers a verb under its name and its aliases. Two verbs with one name are a programming
// error, which the first test to run any command reveals.
func enter(v *Verb) {
	for _, name := range append([]string{v.Name()}, v.Aliases...) {
		if registry.byName[name] != nil {
			panic("shell: two verbs are called " + name)
		}
		registry.byName[name] = v
	}
}

// Find returns the verb that words begin with and the length of its name in words, or nil. The
// longest name wins, so "table list" is not the verb "table" with an argument. Names cannot be
// abbreviated.
func Find(words []string) (*Verb, int) {
	for n := min(len(words), longestName); n > 0; n-- {
		name := strings.Join(words[:n], " ")
		if v := registry.byName[name]; v != nil {
			return v, n
		}
		// list-tables, list_tables and LIST_TABLES are one name to a person.
		if v := registry.byName[strings.ReplaceAll(strings.ToLower(name), "-", "_")]; v != nil {
			return v, n
		}
	}
	return nil, 0
}

// longestName is the number of words of the longest name.
const longestName = 3

// Names lists every spelling of every verb, those of the help first.
func Names() []string {
	names := append([]string(nil), registry.names...)
	for _, g := range registry.groups {
		for _, v := range g.Verbs {
			names = append(names, v.Aliases...)
		}
	}
	return names
}

// Usage gives the synopsis of a verb, empty when there is none.
func Usage(name string) string {
	if v, n := Find(strings.Fields(name)); v != nil && n == len(strings.Fields(name)) {
		return v.Use
	}
	return ""
}

// Name gives the name in the help of the verb that words call, which may be by
// another spelling; empty for none.
func Name(words []string) string {
	v, _ := Find(words)
	if v == nil {
		return ""
	}
	return v.Name()
}

// Changes reports whether the verb that words call administers or asks for confirmation, and so knows --dry-run.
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

// NewGroup returns a group with the verbs of several lists.
func NewGroup(title string, lists ...[]Verb) Group {
	g := Group{Title: title}
	for _, v := range slices.Concat(lists...) {
		g.Verbs = append(g.Verbs, &v)
	}
	return g
}

// Register makes the verbs known. It is called once, before any session runs. Those of groups are
// listed in the help, and former ones only run. ordered has the variants for ordered tables.
func Register(groups []Group, former, ordered []Verb) {
	registry.groups, registry.ordered, registry.byName = groups, ordered, map[string]*Verb{}
	for _, g := range groups {
		for _, v := range g.Verbs {
			registry.names = append(registry.names, v.Name())
			enter(v)
		}
	}
	for _, v := range former {
		enter(&v)
		registry.former = append(registry.former, &v)
	}
}
