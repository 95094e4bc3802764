package apply

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/record"
)

// When a sweep has deleted the records of a wipe or truncation, the rule moves from State.Drops to State.Swept. It is
// forgotten once it is as old as a tombstone may be, and every outgoing duplication has delivered it. Only the leader
// knows the table's duplications, so it proposes that last step. See docs/design/0019-duplication.md.

// sweptKey holds State.Swept.
var sweptKey = internalKey("swept")

// retireDrops removes the rules up to a version from State.Drops, once a sweep has deleted all that they hide.
//
// The rules of any table move to State.Swept. Apply cannot tell that a table has no duplication, because one that is
// paused or cannot reach its receiver causes no entries.
func (o *op) retireDrops(version uint64) {
	st := &o.state
	if st.Drops == nil || version == 0 {
		return
	}
	if o.has(release.ForgottenRules) {
		if st.Swept.Full() {
			return
		}
		o.setSwept(st.Swept.With(st.Drops, version, o.stampMS))
	} else if st.DeletesFrom != 0 {
		return // older writes may still arrive from another cluster
	}
	o.setDrops(st.Drops.After(version))
}

// swept returns the swept rules that the entry must consider. A backup can bring such rules into a cluster of an
// earlier level, whose older replicas do not know them.
func (o *op) swept() *kv.SweptRules {
	if !o.has(release.ForgottenRules) {
		return nil
	}
	return o.state.Swept
}

// forgetRules applies a command.ForgetRules.
func (o *op) forgetRules(body []byte) error {
	f, err := command.DecodeForgetRules(body)
	if err != nil {
		return err
	}
	st := &o.state
	o.setSwept(st.Swept.Without(func(r *kv.SweptRule) bool { return r.Version <= f.Delivered && st.outlived(r) }))
	return nil
}

// outlived reports whether a tombstone from the end of the rule's sweep would be gone by now. The rule's own time does
// not count, since a rule from another cluster may already be old when it arrives.
func (s *State) outlived(r *kv.SweptRule) bool {
	setBack := max(r.SweptMS, r.BeforeMS) > s.ClockMS // setting the clock back has deleted the tombstones too
	return setBack || s.DeletesFrom == 0 || record.SecondsAt(r.SweptMS+KeepDeletesMS) < s.ClockSec()
}

// OldestOutlived returns the lowest version among the swept rules that are old enough to be forgotten by an entry
// with the given timestamp, or 0 if there are none.
func (s State) OldestOutlived(stampMS uint64) (version uint64) {
	s.ClockMS = max(s.ClockMS, stampMS)
	s.endDeletes(command.KindForgetRules)
	for _, r := range s.Swept.All() {
		if s.outlived(&r) && (version == 0 || r.Version < version) {
			version = r.Version
		}
	}
	return version
}

func (o *op) setSwept(next *kv.SweptRules) {
	switch next {
	case o.state.Swept:
	case nil:
		o.batch.Delete(sweptKey)
	default:
		o.batch.PutHeader(sweptKey, o.header(0), next.AppendTo(nil))
	}
	o.state.Swept = next
}
