package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// The models of tables.
const (
	records = "records"
	bins    = "bins"
	ordered = "ordered"
)

// model is what the clusters should hold, going by what clients and the operator were told.
type model struct {
	// tables are those in use, and dropped those that can be recalled, by their names in the schedule.
	tables, dropped map[string]*table
	changing        *table         // the one that the present step is about; it may be between two names or clusters
	left            map[place]bool // names that a switch has left to a standby, and that no other table can take
	histories       []*history     // of every table that there has been
	numbers         int            // how many freshNumber has made
}

func newModel() model {
	return model{tables: map[string]*table{}, dropped: map[string]*table{}, left: map[place]bool{}}
}

// A place is a name in a cluster.
type place struct {
	site *site
	name string
}

func (p place) String() string { return p.site.name + "/" + p.name }

// A table is a set of records with one history, whatever it is called and wherever it is served.
// A restore makes another table. A switch moves this one.
type table struct {
	place // where clients go
	model string
	*history
	id         int32 // by which it is recalled
	indexed    bool
	mayBeWiped bool // a wipe is in doubt, and may yet happen
	database   int  // for Redis's clients; 0 = none
	// A split that was accepted raises both bounds of the number of shards, one in doubt the upper.
	// Both are 0 if the number is not known.
	minShards, maxShards int

	archived bool
	named    time.Time // since when it has its place
	saved    span      // of its last backup; zero if there is none

	standby *place
	paused  bool
	// metasAtPause are the meta servers that the standby's cluster had when the duplication was paused.
	metasAtPause []string
	twoWay       bool // the standby sends its changes back

	pace               pace
	clients, followers *crew
	copies             []*tableCopy
}

// A span is a stretch of time, ends included.
type span struct{ from, to time.Time }

func (s span) String() string { return clockText(s.from) + " to " + clockText(s.to) }

// newTable begins the history of a table that holds first.
func (m *model) newTable(at place, model string, first content) *table {
	t := &table{place: at, model: model, history: newHistory(at.String(), first), named: time.Now()}
	m.histories = append(m.histories, t.history)
	return t
}

// inUse lists the tables in a fixed order.
func (m *model) inUse() (all []*table) {
	for _, name := range slices.Sorted(maps.Keys(m.tables)) {
		all = append(all, m.tables[name])
	}
	return all
}

// freshNumber returns a number that nothing has had yet.
func (m *model) freshNumber() int {
	m.numbers++
	return m.numbers
}

func (m *model) freshName(prefix string) string { return fmt.Sprint(prefix, m.freshNumber()) }
