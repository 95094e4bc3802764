package command

import (
	"context"
	"strings"
	"sync"

	"github.com/spf13/pflag"
)

// verb describes one command. Its flags follow the Pegasus shell; a dash in a
// name works for an underscore.
type verb struct {
	// use is the synopsis, such as "table create <table>". It is parsed as well as displayed: the
	// leading words are the verb's canonical name, and the placeholders select what tab completion
	// offers (see Session.candidates).
	use     string
	short   string
	example string // two or three lines that work as they stand
	// aliases are other names, among them those of the Pegasus tools.
	aliases []string
	min     int // positional arguments
	max     int // unlimited when below min
	flags   func(*pflag.FlagSet)
	run     func(ctx context.Context, c *verbRun) error
	// changes marks an administrative verb and gives it the flags --yes and --dry-run. It does not
	// enforce anything: run must call verbRun.proceed or verbRun.change before it acts. Verbs such
	// as set and del, which only write records, do not set it.
	changes bool
	// deletes marks a verb that deletes what its filters select. See pegasusFilter.
	deletes bool
	// model is that of the tables it works on; empty = any, or it checks by itself.
	model string

	// related are the verbs that its help points to.
	related []string
}

const unlimited = -1

// name returns the canonical name: the words of the synopsis before its first argument or flag.
// Messages, JSON output and Session.Allow use it whichever alias was typed.
func (v *verb) name() string {
	end := len(v.use)
	for _, mark := range []string{" <", " [", " -"} {
		if i := strings.Index(v.use, mark); i >= 0 {
			end = min(end, i)
		}
	}
	return v.use[:end]
}

// arguments are the placeholders of the synopsis.
func (v *verb) arguments() []string {
	return strings.Fields(strings.TrimPrefix(v.use, v.name()))
}

// group is a heading of the help.
type group struct {
	title string
	verbs []*verb
}

// registry is built at first use: verbs refer to it themselves (help, watch), so
// a variable with an initial value would be a cycle.
var registry struct {
	once   sync.Once
	groups []group
	byName map[string]*verb // every spelling, words parted by one blank
	names  []string         // the spellings shown first, in order of the help
	former []*verb          // deprecated ones, which run but are not listed
}

func allGroups() []group {
	registry.once.Do(fillRegistry)
	return registry.groups
}

func fillRegistry() {
	groups := []struct {
		title string
		parts [][]verb
	}{
		{"Records", [][]verb{onModel(modelRecords, recordVerbs(), expiryVerbs(), multiVerbs(), checkVerbs(), batchVerbs())}},
		{"Scans", [][]verb{onModel(modelRecords, scanVerbs())}},
		{"Data in bulk", [][]verb{bulkVerbs(), copyClusterVerbs(), oxiaVerbs(), aerospikeVerbs(), changesVerbs()}},
		{"Records of named values", [][]verb{onModel(modelBins, binVerbs())}},
		{"Ordered tables", [][]verb{lockVerbs()}},
		{"Backups", [][]verb{backupVerbs()}},
		{"Other clusters", [][]verb{duplicateVerbs(), bulkLoadVerbs()}},
		{"Tables", [][]verb{tableVerbs(), envVerbs(), tableStatVerbs(), loadVerbs()}},
		{"Shards", [][]verb{shardVerbs(), proposalVerbs(), compactVerbs()}},
		{"Cluster", [][]verb{clusterVerbs(), nodeVerbs(), metaVerbs(), jobVerbs()}},
		{"Access", [][]verb{userVerbs(), roleVerbs()}},
		{"Diagnosis", [][]verb{diagnosisVerbs(), liveVerbs()}},
		{"Session", [][]verb{sessionVerbs(), profileVerbs(), keyVerbs()}},
	}
	registry.byName = map[string]*verb{}
	for _, g := range groups {
		made := group{title: g.title}
		for _, part := range g.parts {
			for i := range part {
				made.verbs = append(made.verbs, &part[i])
				enter(&part[i])
			}
		}
		registry.groups = append(registry.groups, made)
	}
	listed := len(registry.names)
	for _, v := range formerVerbs() {
		enter(&v)
		registry.former = append(registry.former, &v)
	}
	registry.names = registry.names[:listed]
}

// enter registers a verb under its name and its aliases. Two verbs with one name are a programming
// error, which the first test to run any command reveals.
func enter(v *verb) {
	registry.names = append(registry.names, v.name())
	for _, name := range append([]string{v.name()}, v.aliases...) {
		if registry.byName[name] != nil {
			panic("shell: two verbs are called " + name)
		}
		registry.byName[name] = v
	}
}

// find returns the verb that words begin with and the length of its name in words, or nil. The
// longest name wins, so "table list" is not the verb "table" with an argument. Names cannot be
// abbreviated.
func find(words []string) (*verb, int) {
	registry.once.Do(fillRegistry)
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
	registry.once.Do(fillRegistry)
	names := append([]string(nil), registry.names...)
	for _, g := range registry.groups {
		for _, v := range g.verbs {
			names = append(names, v.aliases...)
		}
	}
	return names
}

// Usage gives the synopsis of a verb, empty when there is none.
func Usage(name string) string {
	if v, n := find(strings.Fields(name)); v != nil && n == len(strings.Fields(name)) {
		return v.use
	}
	return ""
}

// Name gives the name in the help of the verb that words call, which may be by
// another spelling; empty for none.
func Name(words []string) string {
	v, _ := find(words)
	if v == nil {
		return ""
	}
	return v.name()
}

// Changes reports whether the verb that words call administers, and so knows --dry-run.
func Changes(words []string) bool {
	v, _ := find(words)
	return v != nil && v.changes
}

// Each calls f for every verb, in the order of the help. Variants for ordered tables are left out.
func Each(f func(group, name, use, short, example string)) {
	for _, g := range allGroups() {
		for _, v := range g.verbs {
			f(g.title, v.name(), v.use, v.short, v.example)
		}
	}
}
