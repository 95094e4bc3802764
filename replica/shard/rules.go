package shard

import (
	"sync/atomic"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
)

// sweptRules publishes the shard's swept wipes and truncations; see apply.State.Swept.
type sweptRules struct {
	// state is nil if there are no such rules.
	state atomic.Pointer[apply.State]
	// forgetting is set while a command.ForgetRules is in flight.
	forgetting atomic.Bool
}

func (s *sweptRules) publish(st apply.State) {
	if st.Swept == nil {
		s.state.Store(nil)
	} else {
		s.state.Store(new(st))
	}
}

// SweptRules returns the wipes and truncations that are kept only for duplication, or nil.
func (p *Shard) SweptRules() *kv.SweptRules {
	if st := p.machine.swept.state.Load(); st != nil {
		return st.Swept
	}
	return nil
}

// RetiresDrops reports whether a sweep that ends now removes the drops that it has swept, even in a duplicated table.
func (p *Shard) RetiresDrops() bool {
	return !p.SweptRules().Full()
}

// ForgetRules proposes to forget the swept rules that are no longer needed, if there are any. delivered returns the
// version up to which all outgoing duplications have delivered the shard's changes. The leader calls ForgetRules about
// once a second. It does not wait for the proposal, and after a failure the next call tries again.
//
// Nothing is forgotten during a split. A later attempt would make the child from this shard's state, although the
// duplications no longer send the rules for the child's slots.
func (p *Shard) ForgetRules(delivered func() uint64) {
	s := &p.machine.swept
	st := s.state.Load()
	if st == nil || p.mayRetrySplit() || !p.hasSpaceFor(true) {
		return
	}
	oldest := st.OldestOutlived(p.NowMS())
	if oldest == 0 {
		return
	}
	f := command.ForgetRules{Delivered: delivered()}
	if f.Delivered >= oldest && s.forgetting.CompareAndSwap(false, true) {
		p.propose(command.KindForgetRules, f.AppendTo(nil), func(error) { s.forgetting.Store(false) })
	}
}

// mayRetrySplit reports whether the shard still keeps records for the child of an unfinished split.
func (p *Shard) mayRetrySplit() bool {
	if keeps := p.machine.keepsFor.Load(); keeps != nil {
		return p.Slots().To < keeps.To
	}
	return p.Slots().To < p.Made().To
}
