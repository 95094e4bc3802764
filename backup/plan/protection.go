package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Protection says what would be left of a table if its cluster were lost now. Only the meta leader computes it; the
// shell, doctor, the metrics and the console show it.
type Protection struct {
	TableID int32           `json:"table_id"`
	State   ProtectionState `json:"state"`
	// AtRiskSeconds is the age of the best copy: later writes would be lost. It is nil unless the table is Protected.
	AtRiskSeconds *int64 `json:"at_risk_seconds"`
	// Loss says in words what would be lost.
	Loss string `json:"loss"`
	// Copies has those that count first, and among them the newest first.
	Copies []Copy `json:"copies"`
	// Unknown, if set, says why the table may have a copy that is not listed, or a better one than is known.
	Unknown string `json:"unknown,omitempty"`
}

// Restorable returns the plan and the age of the best copy that is not a duplicate, and whether it includes an archive.
// The plan is empty if there is no such copy.
func (p Protection) Restorable() (plan string, ageSeconds int64, archived bool) {
	for _, c := range p.Copies {
		if c.Counts() && c.Kind != ByDuplication {
			return NameIn(c.Name), *c.AgeSeconds, c.Kind == ByArchive
		}
	}
	return "", 0, false
}

// ProtectionState summarises a Protection.
type ProtectionState string

// The states.
const (
	Protected         ProtectionState = "protected" // a whole copy exists outside the cluster
	NotProtected      ProtectionState = "unprotected"
	ProtectionUnknown ProtectionState = "unknown" // no whole copy is known, but there may be one
)

// CopyKind is the means by which a Copy is made.
type CopyKind string

// The kinds.
const (
	ByBackup      CopyKind = "backup"
	ByArchive     CopyKind = "archive" // a backup, and the changes archived since
	ByDuplication CopyKind = "duplication"
)

// A Copy is what one destination holds of a table.
type Copy struct {
	Kind CopyKind `json:"kind"`
	// To is the URL of a location, or the meta servers of a cluster.
	To string `json:"to"`
	// Name is the id of the backup, or the name of the receiving table.
	Name string `json:"name"`
	// AgeSeconds is the time since the moment up to which the destination has the table's writes. It is nil if that
	// moment is not known.
	AgeSeconds *int64 `json:"age_seconds"`
	// AtMost is set if the age rests on an earlier examination, so that the copy may be newer.
	AtMost bool `json:"at_most,omitempty"`
	// Gap is set if an archive ends because later changes are missing, and not because it lags.
	Gap string `json:"gap,omitempty"`
	// A copy counts as protection unless Lacks says why it cannot replace the table, or Unknown why that is not known.
	Lacks   string `json:"lacks,omitempty"`
	Unknown string `json:"unknown,omitempty"`
	// Text describes the copy in words. Assess sets it.
	Text string `json:"text"`
}

// Counts reports whether the copy could replace the table.
func (c Copy) Counts() bool { return c.AgeSeconds != nil && c.Lacks == "" && c.Unknown == "" }

// Age returns the value for Copy.AgeSeconds. It rounds up, because no copy is ever known to be quite up to date.
func Age(behind time.Duration) *int64 { return new(max(1, int64((behind+time.Second-1)/time.Second))) }

func span(seconds int64) string { return (time.Duration(seconds) * time.Second).String() }

func (c Copy) describe() string {
	what := fmt.Sprintf("backup %s in %s", c.Name, c.To)
	switch c.Kind {
	case ByArchive:
		what = "the archive after " + what
	case ByDuplication:
		what = fmt.Sprintf("the duplicate %s at %s", c.Name, c.To)
	}
	switch {
	case c.Lacks != "":
		return what + " does not count: " + c.Lacks
	case !c.Counts():
		return what + " is in an unknown state: " + c.Unknown
	case c.AtMost:
		return fmt.Sprintf("%s is at most %s behind", what, span(*c.AgeSeconds))
	case c.Gap != "":
		return fmt.Sprintf("%s is %s behind, and has a gap: %s", what, span(*c.AgeSeconds), c.Gap)
	}
	return fmt.Sprintf("%s is %s behind", what, span(*c.AgeSeconds))
}

// Assess derives a table's protection from its copies. If there may be further copies, unknown says why.
func Assess(tableID int32, copies []Copy, unknown string) Protection {
	var counted, others []Copy
	for _, c := range copies {
		if c.Text = c.describe(); c.Counts() {
			counted = append(counted, c)
			continue
		}
		if others = append(others, c); c.Lacks == "" {
			unknown = cmp.Or(unknown, c.Text)
		}
	}
	slices.SortStableFunc(counted, func(a, b Copy) int { return cmp.Compare(*a.AgeSeconds, *b.AgeSeconds) })
	p := Protection{TableID: tableID, Copies: append(append([]Copy{}, counted...), others...), Unknown: unknown}
	switch {
	case len(counted) > 0:
		p.State, p.AtRiskSeconds = Protected, counted[0].AgeSeconds
		if p.Loss = "the writes of the last " + span(*p.AtRiskSeconds); unknown != "" || counted[0].AtMost {
			p.Loss = "at most " + p.Loss
		}
	case unknown != "":
		p.State, p.Loss = ProtectionUnknown, "unknown"
	default:
		p.State, p.Loss = NotProtected, "everything"
	}
	return p
}
