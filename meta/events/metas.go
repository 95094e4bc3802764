package events

import (
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/meta/catalog"
)

const (
	metaFailed   = "meta server stopped answering"
	metaReturned = "meta server is back"
	metaElected  = "was elected leader of the meta servers"
)

// OfMetas returns a command that adds events about the meta servers to the timeline, or nil if there are none. elected
// is the address of a new leader, if there is one. alive maps addresses to whether the server responds, and omits the
// servers for which that is not known. A failure or a return is recorded only if the timeline does not show it yet.
func OfMetas(s *catalog.State, elected string, alive map[string]bool, now time.Time) catalog.Command {
	d := describer{state: s, now: now}
	failed := map[string]bool{}
	for _, e := range s.Events() {
		if e.Text == metaFailed || e.Text == metaReturned {
			failed[e.Subject] = e.Warning
		}
	}
	for _, addr := range slices.Sorted(maps.Keys(alive)) {
		switch {
		case !alive[addr] && !failed[addr]:
			d.warn(kindNode, addr, metaFailed)
		case alive[addr] && failed[addr]:
			d.note(kindNode, addr, metaReturned)
		}
	}
	if elected != "" {
		d.note(kindLeader, elected, metaElected)
	}
	return standalone(d.events)
}
