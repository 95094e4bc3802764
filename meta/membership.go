package meta

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/gossip"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/meta/catalog"
	metaraft "github.com/arionkv/arion/meta/raft"
)

const (
	// memberInterval spaces the steps of a membership change, and the reports of rollback.go.
	memberInterval = time.Second
	// memberTimeout bounds one step: reading the membership, probing the peers, and the change
	// itself.
	memberTimeout = 4 * time.Second
	// closeEnough is how many catalog entries a new meta server may lack when it gets its vote.
	closeEnough = 10
	// askRemovedEvery is how often a server without a leader asks whether it is still one of them.
	askRemovedEvery = 5 * time.Second
)

// keepMembers keeps the address book of the metas, and while this server leads, brings meta servers in and out: one at a time,
// each step found again from the catalog and raft's own membership.
//
//	in:  AddMeta → raft: non-voting → the server starts and catches up → raft: voting → SetMeta voting
//	out: SetMeta leaving → leadership goes elsewhere → raft: removed → SetMeta removed
func (s *Server) keepMembers(ctx context.Context) {
	known := map[uint64]string{}
	asked := time.Now()
	for ctx.Err() == nil {
		changed := s.group.Changed()
		state := s.group.State()
		if id, _ := s.group.Leader(); id == 0 && !s.group.Removed() && time.Since(asked) > askRemovedEvery {
			s.askWhetherRemoved(ctx, state)
			asked = time.Now()
		}
		s.learnMetas(state, known)
		if s.group.IsLeader() && state.MetaChanging() {
			s.changeMembers(ctx, state)
		} else {
			s.tasks.Task(tasks.MetaMembers, "").Report(nil)
		}
		if state.MetaChanging() {
			changed = nil // a change that is under way is looked at in the rhythm of the timer
		}
		select {
		case <-ctx.Done():
		case <-time.After(memberInterval):
		case <-changed:
		}
	}
}

// askWhetherRemoved asks the other meta servers whether this one was removed. To a member that
// missed its own removal, the group merely appears to have no leader.
func (s *Server) askWhetherRemoved(ctx context.Context, state *catalog.State) {
	if by := s.removedSays(ctx, s.replicaID, allMetas(s.cfg, state)); by != "" {
		s.group.NoteRemoved()
		s.log.WithError(s.removedError(s.replicaID, by)).Error("this meta server is no longer a member of the group")
	}
}

// allMetas returns the addresses from the settings followed by those that only the catalog has.
// Either source may be out of date, so a server that looks for its peers tries both.
func allMetas(cfg *config.Config, state *catalog.State) []string {
	addrs := slices.Clone(cfg.Meta.Servers)
	for _, m := range state.LiveMetas() {
		if m.Address != "" && !slices.Contains(addrs, m.Address) {
			addrs = append(addrs, m.Address)
		}
	}
	return addrs
}

// learnMetas passes the cluster id and the members' addresses from the catalog to the raft
// transport, since members added later need not be in the configuration. known caches the addresses
// already passed on.
func (s *Server) learnMetas(state *catalog.State, known map[uint64]string) {
	s.raft.SetCluster(state.Settings.ClusterID)
	for id, m := range state.LiveMetas() {
		if m.Address == "" || known[id] == m.Address {
			continue
		}
		addr, err := config.RaftAddressOf(m.Address)
		if err == nil {
			err = s.group.Know(id, addr)
		}
		if err != nil {
			s.log.WithError(err).WithField("meta", m.Address).Warn("cannot use the address of a meta server")
			continue
		}
		known[id] = m.Address
	}
}

// changeMembers takes the next step of the change that is in progress. Each request to raft carries
// the index of the membership that was read here, so raft rejects it if another leader has changed
// the membership in between.
func (s *Server) changeMembers(ctx context.Context, state *catalog.State) {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	task := s.tasks.Task(tasks.MetaMembers, "")
	members, err := s.group.Membership(ctx)
	if err != nil {
		task.Report(err)
		s.log.WithError(err).Debug("cannot read the membership of the meta group")
		return // no quorum or no leader any more
	}
	for id, m := range state.LiveMetas() {
		log := s.log.WithFields(logrus.Fields{"meta": m.Address, "replica": id})
		switch m.State {
		case catalog.MetaJoining:
			err = s.bringIn(ctx, id, m, members, state)
		case catalog.MetaLeaving:
			err = s.takeOut(ctx, id, members)
		default:
			continue
		}
		task.Report(err)
		if err != nil {
			log.WithError(err).WithField("state", m.State.String()).Info("membership change of the meta group is still pending")
		}
	}
}

// bringIn takes one step towards making a joining server a voter. The server is promoted only when
// it has nearly caught up, because it counts towards the quorum from then on. After an error,
// keepMembers tries again in its next round.
func (s *Server) bringIn(ctx context.Context, id uint64, m catalog.Meta, members metaraft.Membership, state *catalog.State) error {
	addr, err := config.RaftAddressOf(m.Address)
	if err != nil {
		return err
	}
	switch {
	case members.Voting[id]:
		return s.record(ctx, id, catalog.MetaVoting)
	case !members.NonVoting[id]:
		return s.group.AddNonVoting(ctx, id, addr, members.Index)
	}
	r := &catalogReports(ctx, s.pool, m.Address)[0]
	if !serves(r, id) {
		return code.Errorf(code.InvalidState,
			"%s is unreachable, or is not running as replica %d of the meta group", m.Address, id)
	}
	if index := uint64(r.AppliedIndex); index+closeEnough < state.Index {
		return code.Errorf(code.TryAgain, "the joining server has applied only %d of %d log entries", index, state.Index)
	}
	return s.group.Promote(ctx, id, addr, members.Index)
}

// record commits a member's new state. It is the last step of a change, taken once raft's own
// membership shows the result, so a failure before it only causes a repetition.
func (s *Server) record(ctx context.Context, id uint64, to catalog.MetaState) error {
	r, err := s.group.Propose(ctx, &catalog.SetMeta{ReplicaID: id, State: to})
	if err = cmp.Or(err, r.Err()); err == nil {
		s.log.WithFields(logrus.Fields{"replica": id, "state": to.String()}).Info("membership of the meta group changed")
	}
	return err
}

// serves reports whether r comes from a running replica with this id. An answer alone does not show
// it: a server that has stepped out of the group, or failed in it, keeps its port open.
func serves(r *arion.ReplicaReport, id uint64) bool {
	return r.ReplicaID == int64(id) && r.State == arion.ReplicaState_SERVING
}

// working returns those of the members ids that are running. They are asked at once, so that some
// of memberTimeout is left if several hang.
func (s *Server) working(ctx context.Context, ids []uint64) (running []uint64) {
	addrs := make([]string, len(ids))
	for i, id := range ids {
		addrs[i] = s.metaAddress(id)
	}
	for i, r := range catalogReports(ctx, s.pool, addrs...) {
		if serves(&r, ids[i]) {
			running = append(running, ids[i])
		}
	}
	return running
}

// takeOut takes one step towards removing a member. A voter is removed only if a majority of the
// remaining voters answers. A leader does not remove itself: it transfers leadership, and its
// successor finds the pending removal in the catalog.
func (s *Server) takeOut(ctx context.Context, id uint64, members metaraft.Membership) error {
	if !members.Voting[id] && !members.NonVoting[id] {
		return s.record(ctx, id, catalog.MetaRemoved)
	}
	if !members.Voting[id] {
		return s.group.Remove(ctx, id, members.Index) // the quorum does not change
	}
	others := slices.DeleteFunc(slices.Collect(maps.Keys(members.Voting)), func(other uint64) bool { return other == id })
	working := s.working(ctx, others)
	if 2*len(working) <= len(others) {
		return code.Errorf(code.NotEnoughMember,
			"only %d of the other %d meta servers respond, too few for a quorum without the leaving server", len(working),
			len(others))
	}
	if leader, _ := s.group.Leader(); leader == id {
		next := working[0] // in map order, so a transfer that fails is not always tried on the same server
		s.log.WithField("to", next).Info("transferring leadership of the meta group")
		return s.group.Transfer(next)
	}
	return s.group.Remove(ctx, id, members.Index)
}

// metaAddress returns the RPC address of a member, or "". The settings are consulted only for a
// founding member that the catalog has not recorded yet.
func (s *Server) metaAddress(id uint64) string {
	if m := s.group.State().Meta(id); m.Address != "" {
		return m.Address
	}
	if id < 1 || id > uint64(len(s.cfg.Meta.Servers)) {
		return ""
	}
	return s.cfg.Meta.Servers[id-1]
}

// successor is the meta server that should lead when this one stops: one that gossip sees, 0 if there is none.
func (s *Server) successor(heard []gossip.Member) uint64 {
	for id, m := range s.metasHeard(heard) {
		if m.NodeID != s.self.NodeID && s.group.State().Meta(id).State == catalog.MetaVoting {
			return id
		}
	}
	return 0
}

// metasHeard returns the live meta servers among the members of gossip, this one included, by
// replica id. Gossip does not carry replica ids, so they are found by address. The reconciler
// records the node ids in the catalog, which is what refuseWiped relies on later.
func (s *Server) metasHeard(heard []gossip.Member) map[uint64]catalog.Meta {
	at := map[string]uint64{}
	for i, addr := range s.cfg.Meta.Servers {
		if _, taken := s.group.State().Metas()[uint64(i)+1]; !taken && slices.Contains(s.group.Members(), uint64(i)+1) {
			at[addr] = uint64(i) + 1 // of the first start, before anything is recorded
		}
	}
	for id, m := range s.group.State().LiveMetas() {
		if addr := s.metaAddress(id); addr != "" && m.State != catalog.MetaLeaving {
			at[addr] = id
		}
	}
	out := map[uint64]catalog.Meta{}
	for _, m := range heard {
		if id := at[m.Endpoint.RPCAddress]; m.Alive && m.Endpoint.Role == arion.NodeRole_META && id != 0 {
			out[id] = catalog.Meta{NodeID: m.Endpoint.NodeID, Address: m.Endpoint.RPCAddress}
		}
	}
	return out
}
