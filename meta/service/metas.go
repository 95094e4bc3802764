package service

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
)

// The commands that change the meta servers' own group only record the decision in the catalog.
// The leader then changes raft's membership step by step; see meta/membership.go.

// metaServers returns the addresses of the members in the order of their replica ids, including
// founders that raft knows and the catalog has not recorded yet.
func (s *Service) metaServers() []string {
	metas := s.o.Group.State().LiveMetas()
	for _, id := range s.o.Group.Members() {
		if _, recorded := metas[id]; !recorded && s.o.Group.State().Meta(id).State != catalog.MetaRemoved {
			metas[id] = catalog.Meta{}
		}
	}
	var out []string
	for _, id := range slices.Sorted(maps.Keys(metas)) {
		if addr := s.o.Address(id); addr != "" {
			out = append(out, addr)
		}
	}
	return out
}

// metaList serves meta.list. The column "state" is what the catalog says, and "role" what a probe
// has just found. Removed members stay in the list, since operators wait for that word.
func (s *Service) metaList(ctx context.Context, state *catalog.State, _ []string) (string, error) {
	leader, _ := s.o.Group.Leader()
	idle := s.idleMetas(ctx, state, leader)
	rows := [][]string{{"address", "replica", "node", "state", "role"}}
	for _, id := range slices.Sorted(maps.Keys(state.Metas())) {
		m := state.Meta(id)
		role := "follower"
		switch {
		case m.State == catalog.MetaRemoved || m.State == catalog.MetaJoining:
			role = "-"
		case id == leader:
			role = "leader"
		case idle[id] != "":
			role = idle[id]
		}
		rows = append(rows, []string{s.o.Address(id), fmt.Sprint(id), fmt.Sprintf("%016x", m.NodeID), m.State.String(), role})
	}
	return lines(rows), nil
}

// idleMetas probes the voting followers in parallel. It maps each replica id to a short description
// of the problem, or to "" if the server is healthy.
func (s *Service) idleMetas(ctx context.Context, state *catalog.State, leader uint64) map[uint64]string {
	ctx, cancel := context.WithTimeout(ctx, presentTimeout)
	defer cancel()
	var mu sync.Mutex
	var asked sync.WaitGroup
	idle := map[uint64]string{}
	for id, m := range state.LiveMetas() {
		if m.State != catalog.MetaVoting || id == leader {
			continue
		}
		asked.Go(func() {
			r := arion.NewStatusResponse()
			how := ""
			if err := s.o.Caller.Call(ctx, s.o.Address(id), frame.RPCArionStatus, arion.NewStatusRequest(), r); err != nil {
				how = "silent"
			} else if !slices.ContainsFunc(r.Replicas, func(r *arion.ReplicaReport) bool { return r.State == arion.ReplicaState_SERVING }) {
				how = "out (/readyz says why)"
			}
			mu.Lock()
			defer mu.Unlock()
			idle[id] = how
		})
	}
	asked.Wait()
	return idle
}

// metaAdd allocates a replica id for a server that need not run yet. Repeating it while that server
// is joining returns the same id, so it is safe after a lost reply.
func (s *Service) metaAdd(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) != 1 {
		return "", errArguments
	}
	if named := hostPort(args[0]); named == nil || named.Port == 0 {
		return "", fmt.Errorf("%q is not host:port", args[0])
	}
	for id, m := range state.LiveMetas() {
		if m.State == catalog.MetaJoining && m.Address == args[0] {
			return fmt.Sprintf("the place of %s is replica %d; start it with meta.join = true", args[0], id), nil // asked again
		}
	}
	// The new id is above those in the catalog, which may still lack a founding member.
	if members := s.o.Group.Members(); len(members) > 0 && state.Meta(slices.Max(members)) == (catalog.Meta{}) {
		return "", fmt.Errorf("meta server %s has not been seen by gossip yet: start it, or open its gossip port, and try again", s.o.Address(slices.Max(members)))
	}
	r, err := s.commit(ctx, &catalog.AddMeta{Address: args[0]})
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("the place of %s is replica %d; start it with meta.join = true", args[0], r.Value), nil
}

// metaRemove marks a member as leaving and returns without waiting. For one that is still joining,
// this cancels the addition.
func (s *Service) metaRemove(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) != 1 {
		return "", errArguments
	}
	for _, id := range slices.Sorted(maps.Keys(state.LiveMetas())) {
		if s.o.Address(id) != args[0] && fmt.Sprint(id) != args[0] {
			continue
		}
		if state.Meta(id).State == catalog.MetaLeaving {
			return args[0] + " is leaving already", nil
		}
		if err := s.checkMajorityWithout(ctx, state, id); err != nil {
			return "", err
		}
		if _, err := s.commit(ctx, &catalog.SetMeta{ReplicaID: id, State: catalog.MetaLeaving}); err != nil {
			return "", err
		}
		return fmt.Sprintf("%s (replica %d) is leaving; stop it when meta.list shows it removed", s.o.Address(id), id), nil
	}
	return "", fmt.Errorf("no meta server has the address or replica id %q; meta.list shows them", args[0])
}

// checkMajorityWithout refuses to remove a healthy meta server if the rest would lack a working
// majority. Such a removal would stay pending, and since only one change is allowed at a time, it
// would block the replacement of the dead servers.
func (s *Service) checkMajorityWithout(ctx context.Context, state *catalog.State, leaving uint64) error {
	leader, _ := s.o.Group.Leader()
	idle := s.idleMetas(ctx, state, leader)
	if idle[leaving] != "" {
		return nil // the majority that has elected the leader stays
	}
	others, working := 0, 0
	for id, m := range state.LiveMetas() {
		if id == leaving || m.State != catalog.MetaVoting {
			continue
		}
		if others++; idle[id] == "" {
			working++
		}
	}
	if others > 0 && 2*working <= others {
		return fmt.Errorf("only %d of the other %d meta servers are at work: first bring back or remove those that are not, see meta.list", working, others)
	}
	return nil
}
