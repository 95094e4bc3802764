package shard

import (
	"github.com/arionkv/arion/internal/invariant"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/replica/apply"
)

// checkUpdate asserts the invariants that must hold after entries have been applied. before is the state
// before those entries.
func (m *machine) checkUpdate(before apply.State, entries []raft.Command) {
	after, group := m.applier.State(), m.dataDir.id.Group
	last := before.AppliedIndex
	for _, e := range entries {
		invariant.Check(e.Index > last, "group %x applies entry %d after entry %d", group, e.Index, last)
		last = e.Index
	}
	invariant.Check(after.AppliedIndex == last && m.applied.Load() == last,
		"group %x has applied entry %d, but stores %d and reports %d to readers", group, last, after.AppliedIndex,
		m.applied.Load())
	invariant.Check(!m.pending && len(m.mine) == 0, "group %x leaves entries up to %d unstored or unanswered", group, last)
	invariant.Check(after.Slots.From == before.Slots.From && after.Slots.To <= before.Slots.To,
		"group %x gains slots: %v, then %v", group, before.Slots, after.Slots)
	invariant.Check(after.Base+after.AppliedIndex >= before.Base+before.AppliedIndex,
		"the versions of group %x decrease at entry %d", group, last)
	if m.logEnd != nil {
		end, known := m.logEnd()
		invariant.Check(!known || last <= end, "group %x applies entry %d, but its log ends at %d", group, last, end)
	}
}
