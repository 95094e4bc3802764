package catalog

import (
	"slices"
)

// EventsPerKind are kept. The limit is by kind so that a thousand moved replicas do not push out the failure that caused them.
const EventsPerKind = 200

// Event is a line of the cluster's timeline. The proposer writes it, so builds may differ in their wording and still agree on
// the state.
type Event struct {
	UnixMS  int64
	Kind    string
	Warning bool
	Subject string // a table's name, a server's address, a user, or "cluster"
	Text    string
	By      string // who asked for it; empty: the cluster acted by itself
}

// WithEvents is a command whose events enter the timeline if it succeeds. Both are one log entry: there is no change without
// its event, and no event without its change.
type WithEvents struct {
	Command Command // not itself a WithEvents
	Events  []Event
}

func (c *WithEvents) fields(f *codec) {
	list(f, &c.Events, 6, (*Event).fields)
	if !f.decoding {
		f.out = append(f.out, byte(kindOf(c.Command)))
	} else if c.Command = newCommand(kind(f.in.Byte())); c.Command == nil || kindOf(c.Command) == kindOf(c) {
		f.in.Fail("invalid kind of the command wrapped with events")
		return
	}
	c.Command.fields(f)
}

func (c *WithEvents) apply(s *State) Result {
	r := c.Command.apply(s)
	if r.Err() == nil && len(c.Events) > 0 { // only the events have the proposer's time
		s.noteNewNames(c.Command, r, c.Events[0].UnixMS)
	}
	s.events = newest(slices.Concat(s.events, c.Events))
	return r
}

// unwrap returns the command that changes the catalog.
func unwrap(c Command) Command {
	if w, ok := c.(*WithEvents); ok {
		return w.Command
	}
	return c
}

// newest filters all in place, keeping the last EventsPerKind events of each kind in their order.
// The slice must not be shared with a published state.
func newest(all []Event) []Event {
	left := map[string]int{}
	for _, e := range all {
		left[e.Kind]++
	}
	kept := all[:0]
	for _, e := range all {
		if left[e.Kind] <= EventsPerKind {
			kept = append(kept, e)
		}
		left[e.Kind]--
	}
	return kept
}

// Events returns the timeline in the order of the log. Do not change it.
func (s *State) Events() []Event { return s.events }

func (e *Event) fields(f *codec) {
	f.values(&e.UnixMS, &e.Kind, &e.Warning, &e.Subject, &e.Text, &e.By)
}
