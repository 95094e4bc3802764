package api

import (
	"context"
	"fmt"
	"slices"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/ops"
)

// swapToken is the format of ops.Swap.Token. It encodes the IDs and Route fields of the catalog command.
const swapToken = "%d-%d-%d"

func tokenOf(c *catalog.SwapTables) string {
	return fmt.Sprintf(swapToken, c.IDs[0], c.IDs[1], c.Route)
}

// PlanSwap describes the swap of two tables, or returns the reason why it would be rejected. Given a token,
// it describes the swap with that token, which may already have been done.
func (s *Service) PlanSwap(ctx context.Context, state *catalog.State, names [2]string, token string) (ops.Swap, error) {
	c, err := swapCommand(state, names, token)
	if err == nil {
		_, err = s.check(ctx, state, c)
	}
	if err != nil {
		return ops.Swap{}, err
	}
	return describeSwap(state, c), nil
}

// SwapTables performs the swap identified by a token from PlanSwap, unless it has already been done, and
// waits briefly for the replica servers to confirm it. The caller repeats the call until Unconfirmed is
// empty.
func (s *Service) SwapTables(ctx context.Context, names [2]string, token string) (ops.Swap, error) {
	if token == "" {
		return ops.Swap{}, invalid("a swap requires the token from its plan")
	}
	swap, err := s.commitSwap(ctx, names, token)
	if err != nil {
		return swap, err
	}
	ctx, cancel := context.WithTimeout(ctx, notifyTimeout)
	defer cancel()
	for {
		changed := s.Tracker.Changed()
		swap.Unconfirmed = s.unconfirmed(s.Group.State(), swap.IDs)
		if len(swap.Unconfirmed) == 0 || !Pause(ctx, changed) {
			return swap, nil
		}
	}
}

// commitSwap validates and commits a swap within commitInTurn, so that no setting can change between the
// checks and the commit.
func (s *Service) commitSwap(ctx context.Context, names [2]string, token string) (ops.Swap, error) {
	var swap ops.Swap
	_, err := s.commitInTurn(ctx, func(state *catalog.State) (catalog.Command, error) {
		c, err := swapCommand(state, names, token)
		if err != nil {
			return nil, err
		}
		swap = describeSwap(state, c)
		if c.Done(state) {
			return nil, nil //nolint:nilnil // there is nothing to do
		}
		return c, nil
	})
	if err != nil {
		return ops.Swap{}, err
	}
	return swap, nil
}

// swapCommand builds and validates the swap command for a token. If token is empty, it uses the tables that
// currently have the given names.
func swapCommand(state *catalog.State, names [2]string, token string) (*catalog.SwapTables, error) {
	c := &catalog.SwapTables{Names: names}
	a, err := TableNamed(state, names[0])
	if err != nil {
		return nil, err
	}
	b, err := TableNamed(state, names[1])
	if err != nil {
		return nil, err
	}
	if token == "" {
		c.IDs, c.Route = [2]int32{a.ID, b.ID}, a.Route().ID
	} else if _, err := fmt.Sscanf(token, swapToken, &c.IDs[0], &c.IDs[1], &c.Route); err != nil || token != tokenOf(c) {
		return nil, invalid("%q is not a valid swap token", token)
	}
	if c.Done(state) {
		return c, nil
	}
	if r := c.Check(state); r.Code != fault.OK {
		return nil, &fault.Error{Code: r.Code, Hint: r.Hint}
	}
	for _, s := range setting.All {
		if s.OnSwap() == setting.WithName {
			c.Settings = append(c.Settings, s.Name)
		}
	}
	if err := swappable(a, b); err != nil {
		return nil, err
	}
	return c, swappable(b, a)
}

// swappable returns an error if table t cannot give its name to the other table in a swap.
func swappable(t, other *catalog.Table) error {
	const again = "remove the duplication with `dup rm`, swap the tables, and then duplicate into an empty table"
	for _, s := range setting.All {
		switch ours, theirs := s.In(t.Envs), s.In(other.Envs); {
		case s.OnSwap() == setting.MustMatch && ours != theirs:
			return invalid("%s is %q in table %q but %q in table %q, so the clients of one table could not use the other",
				s.Name, ours, t.Name, theirs, other.Name)
		case s.OnSwap() == setting.MustBeUnset && ours != "" && ours != "[]":
			return fault.Errorf(fault.WrongState, "table %q has the setting %s, and its duplicate would no longer match it: %s", t.Name, s.Name, again)
		}
	}
	if v, _ := setting.Parse(t.Envs); v.Deny.Standby { // parsed the same way as on the replica servers
		return fault.Errorf(fault.WrongState, "table %q is a standby and would no longer match the active side: swap "+
			"the tables on the active cluster, or delete the setting %s if this table is no longer a standby", t.Name,
			setting.DenyClients)
	}
	if LoadOf(t).Running() {
		return fault.Errorf(fault.Busy, "table %q has a bulk load in progress: wait for it, or cancel it", t.Name)
	}
	return nil
}

// unconfirmed returns the addresses of the nodes that have not confirmed a swap, and so may still be serving one
// of the two tables as it was before the swap. A node that appears dead may merely be unable to reach the meta
// servers. Such a node is therefore included until each of its shards has a leader on a live node.
func (s *Service) unconfirmed(state *catalog.State, tables [2]int32) (addresses []string) {
	for _, id := range tables {
		t := state.Table(id)
		for i := 0; t != nil && i < len(t.Shards); i++ {
			for _, r := range t.Shards[i].Replicas {
				if !reconcile.Knows(state, s.Tracker, r.NodeID, t) && (s.Tracker.Alive(r.NodeID) || !s.Tracker.Shard(t, int32(i)).LeaderUp) {
					addresses = append(addresses, state.AddressOf(r.NodeID))
				}
			}
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}
