package ops

import "strings"

// unresolvedMetas checks for meta servers whose names this machine cannot resolve. If those servers and the
// running ones could together form a quorum, it reports a finding and returns true. In that case it is unknown
// whether a quorum exists, and advising the operator to recover the meta servers would be harmful.
func (d *doctor) unresolvedMetas() bool {
	var unresolved []string
	var lookup error
	running := 0
	for _, m := range d.now.Metas {
		switch {
		case m.Unresolved:
			unresolved, lookup = append(unresolved, m.Addr), m.Err
		case m.Err == nil && m.Idle == "":
			running++
		}
	}
	if lookup == nil || 2*(running+len(unresolved)) <= len(d.now.Metas) {
		return false
	}
	d.find(codeMetaNamesUnresolved, Critical, "cluster",
		"cannot check the meta servers, because this machine cannot resolve their names",
		strings.Join(unresolved, ", ")+": "+causeOf(lookup),
		"check DNS from this machine; if DNS lists only running servers, check that these meta servers are running")
	return true
}
