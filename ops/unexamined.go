package ops

import (
	"maps"
	"slices"
)

// Unexamined describes information that is missing from a snapshot because the request for it failed.
type Unexamined struct {
	What string // such as "backup plans"
	Why  string
}

// unexamined reports the checks that could not run for lack of data, so that the absence of findings is not
// mistaken for good health.
func (d *doctor) unexamined() {
	reasons := map[string][]string{}
	for _, u := range d.now.Unexamined {
		reasons[u.What] = append(reasons[u.What], u.Why)
	}
	for subject, s := range d.now.servers() {
		for _, u := range s.Unexamined {
			reasons[u.What] = append(reasons[u.What], subject+": "+u.Why)
		}
	}
	for _, what := range slices.Sorted(maps.Keys(reasons)) {
		d.find(codeCheckSkipped, Note, "cluster", "doctor could not fully examine the "+what, some(reasons[what]),
			"doctor; if this persists, raise --timeout, or log in with more rights if access is denied")
	}
	if len(d.refused) > 0 {
		d.find(codeCheckSkipped, Note, "cluster", "doctor could not examine the shards, their load and their balance",
			"the meta servers reject the reports of "+some(slices.Sorted(maps.Keys(d.refused))),
			"bring the refused nodes back; doctor")
	}
}
