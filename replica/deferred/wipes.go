package deferred

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/record"
)

// Wipes holds the wipes (bulk deletes) of a shard. A wipe hides records based on their version and write time. A
// rule that has a StampMS overwrites both, which could make a wiped record visible again. Such a rule must
// therefore skip records that were wiped before the rule was created. The zero value contains no wipes.
type Wipes struct {
	Drops *kv.Drops
	// Loads, if not nil, provides the write times of bulk-loaded records, whose stored time is earlier.
	Loads interface {
		TimeOf(version uint64) (ms uint64, loaded bool)
	}
}

// precede reports whether a record was wiped before rule r was created.
func (w Wipes) precede(r *Rule, stored []byte, h *record.Header) bool {
	if w.Drops == nil {
		return false
	}
	writtenMS := h.WriteTimeMS
	if w.Loads != nil {
		if ms, loaded := w.Loads.TimeOf(h.Index); loaded {
			writtenMS = ms
		}
	}
	return w.Drops.WipedBy(r.Version, stored, h.Index, writtenMS)
}

// NewestStamped returns the highest version of any stamped rule, or 0. The rules depend on the wipes up to
// that version.
func (rs *Rules) NewestStamped() (version uint64) {
	for r := range rs.all {
		if r.Stamped() {
			version = max(version, r.Version)
		}
	}
	return version
}
