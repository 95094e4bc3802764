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

// SetLevel sets the meta level, which limits the actions that the meta servers take automatically. It returns
// the previous level.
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

// BalancePlan returns the moves that the balancer would make if the meta level were "lively". The plan is not
// stored or executed; the reconciler computes its own plan, a few moves at a time.
func (s *Service) BalancePlan(state *catalog.State) (replicas, leaders []placement.Move) {
	return reconcile.Balance(state, s.Tracker)
}

// Events returns all recorded events, newest first. They are in log order, so timestamps may be out of order
// across a leader change.
func Events(state *catalog.State) []ops.Event {
	list := []ops.Event{}
	for _, e := range slices.Backward(state.Events()) {
		list = append(list, ops.Event(e))
	}
	return list
}

// ChangeAccess changes users, roles or grants. It returns once the change is committed; the replica servers
// receive the new rules with their next SYNC.
func (s *Service) ChangeAccess(ctx context.Context, change acl.Change) error {
	return s.apply(ctx, &catalog.ChangeAccess{Change: change})
}

// PutModule stores a Lua module without compiling it, or removes it if source is empty.
func (s *Service) PutModule(ctx context.Context, file, source string) error {
	return s.apply(ctx, &catalog.PutModule{File: file, Source: source})
}
