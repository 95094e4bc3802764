package api

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
)

// The calls that change the meta servers' own group only record the decision in the catalog.
// The leader then changes raft's membership step by step; see meta/membership.go.

// MetaServers returns the addresses of the meta servers, ordered by replica id. It includes founding members
// that are in raft's membership but not yet recorded in the catalog.
func (s *Service) MetaServers() []string {
	metas := s.Group.State().LiveMetas()
	for _, id := range s.Group.Members() {
		if _, recorded := metas[id]; !recorded && s.Group.State().Meta(id).State != catalog.MetaRemoved {
			metas[id] = catalog.Meta{}
		}
	}
	var out []string
	for _, id := range slices.Sorted(maps.Keys(metas)) {
		if addr := s.Address(id); addr != "" {
			out = append(out, addr)
		}
	}
	return out
}

// Advertised returns the address that tools should use to reach the meta server at address. The two differ
// only in a onebox, whose meta servers are always identified by loopback addresses.
func (s *Service) Advertised(address string) string {
	_, port, _ := net.SplitHostPort(address) // empty while there is no leader
	if s.AdvertisedHost == "" || port == "" {
		return address
	}
	return net.JoinHostPort(s.AdvertisedHost, port)
}

// MetaServer is a current or former member of the meta group.
type MetaServer struct {
	ReplicaID uint64
	NodeID    int64
	Address   string
	State     catalog.MetaState // as recorded in the catalog
	// Role is the result of a fresh probe: leader, follower, or a description of the server's problem. It is
	// empty for a server that is joining or has been removed.
	Role string
}

// MetaGroup lists the meta servers. The list includes removed servers, because an operator who removes a server
// waits until the list shows it as removed.
func (s *Service) MetaGroup(ctx context.Context, state *catalog.State) (all []MetaServer) {
	leader, _ := s.Group.Leader()
	idle := s.metaProblems(ctx, state)
	for _, id := range slices.Sorted(maps.Keys(state.Metas())) {
		m, role := state.Meta(id), cmp.Or(idle[id], "follower")
		if m.State == catalog.MetaRemoved || m.State == catalog.MetaJoining {
			role = ""
		} else if id == leader {
			role = "leader"
		}
		all = append(all, MetaServer{id, m.NodeID, s.Advertised(s.Address(id)), m.State, role})
	}
	return all
}

// metaProblems probes the voting followers in parallel. It maps each replica id to a short description
// of the problem, or to "" if the server is healthy.
func (s *Service) metaProblems(ctx context.Context, state *catalog.State) map[uint64]string {
	leader, _ := s.Group.Leader()
	ids := slices.DeleteFunc(slices.Collect(maps.Keys(state.LiveMetas())), func(id uint64) bool {
		return id == leader || state.Meta(id).State != catalog.MetaVoting
	})
	idle := map[uint64]string{}
	for i, r := range s.probeMetas(ctx, presentTimeout, ids) {
		if r == nil {
			idle[ids[i]] = "silent"
		} else if !slices.ContainsFunc(r.Replicas, func(r *arion.ReplicaReport) bool { return r.State == arion.ReplicaState_SERVING }) {
			idle[ids[i]] = "out (/readyz says why)"
		}
	}
	return idle
}

// probeMetas returns the status of each meta server, or nil for a server that does not respond in time.
func (s *Service) probeMetas(ctx context.Context, timeout time.Duration, ids []uint64) []*arion.StatusResponse {
	return peer.Each(ctx, timeout, ids, func(ctx context.Context, id uint64) *arion.StatusResponse {
		return peer.Status(ctx, s.Caller, s.Address(id), false)
	})
}

// AddMeta allocates a replica id for a new meta server, which does not have to be running yet. Calling it
// again while the server is joining returns the same id, so it is safe to retry after a lost reply.
func (s *Service) AddMeta(ctx context.Context, state *catalog.State, addr string) (replicaID uint64, err error) {
	host, port, _ := net.SplitHostPort(addr) // both are empty if addr is malformed
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || host == "" {
		return 0, invalid("%q is not host:port", addr)
	}
	for id, m := range state.LiveMetas() {
		if m.State == catalog.MetaJoining && m.Address == addr {
			return id, nil
		}
	}
	// The new id is chosen above the ids in the catalog, so the catalog must first contain the founding
	// members.
	if members := s.Group.Members(); len(members) > 0 && state.Meta(slices.Max(members)) == (catalog.Meta{}) {
		return 0, fault.Errorf(fault.TryAgain,
			"meta server %s has not appeared in gossip yet: start it or open its gossip port, then try again",
			s.Address(slices.Max(members)))
	}
	r, err := s.commit(ctx, &catalog.AddMeta{Address: addr})
	return uint64(r.Value), err
}

// RemoveMeta marks the member with the given address or replica id as leaving, and returns without waiting.
// If the member is still joining, this cancels the addition. RemoveMeta is idempotent.
func (s *Service) RemoveMeta(ctx context.Context, state *catalog.State, name string) (replicaID uint64, err error) {
	for _, id := range slices.Sorted(maps.Keys(state.LiveMetas())) {
		if s.Address(id) != name && s.Advertised(s.Address(id)) != name && fmt.Sprint(id) != name {
			continue
		}
		if state.Meta(id).State == catalog.MetaLeaving {
			return id, nil
		}
		if err := s.checkMajorityWithout(ctx, state, id); err != nil {
			return 0, err
		}
		return id, s.apply(ctx, &catalog.SetMeta{ReplicaID: id, State: catalog.MetaLeaving})
	}
	return 0, fault.Errorf(fault.NotFound, "no meta server has the address or replica id %q; see meta.list", name)
}

// checkMajorityWithout rejects the removal of a healthy meta server if the remaining servers would have no
// working majority. Such a removal would stay pending, and since only one change is allowed at a time, it
// would block the replacement of the dead servers.
func (s *Service) checkMajorityWithout(ctx context.Context, state *catalog.State, leaving uint64) error {
	idle := s.metaProblems(ctx, state)
	if idle[leaving] != "" {
		return nil // the majority that elected the leader is unaffected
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
		return fault.Errorf(fault.NoMajority,
			"only %d of the other %d meta servers are running: first restart or remove the failed ones (see meta.list)",
			working, others)
	}
	return nil
}
