package api

import (
	"context"
	"slices"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/placement"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/ops"
)

// SetLevel changes what the meta servers may do by themselves, and returns the previous level.
func (s *Service) SetLevel(ctx context.Context, level catalog.Level) (catalog.Level, error) {
	r, err := s.commit(ctx, &catalog.SetLevel{Level: level})
	return catalog.Level(r.Value), err
}

// SetClusterSetting changes one of reconcile.AllOptions. The value "default" resets it.
func (s *Service) SetClusterSetting(ctx context.Context, name, value string) error {
	c, err := reconcile.SetOption(name, value)
	if err != nil {
		return fault.Wrap(fault.Invalid, err)
	}
	return s.apply(ctx, c)
}

// BalancePlan returns the moves that the balancer would make at level lively. Nothing of the plan is
// kept; the reconciler makes its own, a few moves at a time.
func (s *Service) BalancePlan(state *catalog.State) (replicas, leaders []placement.Move) {
	return reconcile.Balance(state, s.Tracker)
}

// Events returns the whole timeline, newest first. The order is that of the log, so times may be out
// of order across a change of leaders.
func Events(state *catalog.State) []ops.Event {
	list := []ops.Event{}
	for _, e := range slices.Backward(state.Events()) {
		list = append(list, ops.Event(e))
	}
	return list
}

// ChangeAccess changes users, roles or grants. It returns at the commit; the replica servers receive
// the new rules with their next SYNC.
func (s *Service) ChangeAccess(ctx context.Context, change acl.Change) error {
	return s.apply(ctx, &catalog.ChangeAccess{Change: change})
}

// PutModule stores a Lua module without compiling it, or removes it if source is empty.
func (s *Service) PutModule(ctx context.Context, file, source string) error {
	return s.apply(ctx, &catalog.PutModule{File: file, Source: source})
}
