package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/meta/reconcile"
)

// syncTimeout bounds one SYNC; the node asks again every second.
const syncTimeout = 3 * time.Second

// registerInternal enters the RPCs that do not go through call.go. Status and the list of members
// are answered from local state, because peers need them most when there is no leader.
func (s *Service) registerInternal(mux *rpc.Mux) {
	mux.Handle(frame.RPCArionSync, s.acceptSync)
	mux.Handle(frame.RPCArionStatus, func(req *rpc.Request) {
		req.Reply(&arion.StatusResponse{Err: base.ErrorCodeOf(code.OK), Node: s.o.Self, Replicas: []*arion.ReplicaReport{s.catalogReport()}})
	})
	mux.Handle(frame.RPCArionMetaList, s.listMetas)
	mux.Handle(frame.RPCArionMetas, s.tellMetas)
	mux.Handle(frame.RPCArionClock, s.compareClock)
	mux.Handle(frame.RPCNegotiation, func(req *rpc.Request) {
		req.Reply(&admin.NegotiationResponse{Status: admin.NegotiationStatus_SASL_AUTH_DISABLE, Msg: base.NewBlob()})
	})
	mux.Handle(remoteCommand, s.acceptCommand)
	mux.Handle(remoteCommand+forwarded, s.acceptForwarded)
}

// catalogReport describes this server's replica of the catalog, as table 0. The members are raft's
// voters, with the node ids that the catalog has recorded for them. ReplicaID is 0 until the
// catalog knows this server, and State is CLOSING if the replica does not run.
func (s *Service) catalogReport() *arion.ReplicaReport {
	state := s.o.Group.State()
	leader, term := s.o.Group.Leader()
	r := &arion.ReplicaReport{State: arion.ReplicaState_SERVING, Term: int64(term), LeaderReplicaID: int64(leader),
		AppliedIndex: int64(state.Index), Members: []*arion.ReplicaMember{}}
	members := s.o.Group.Members()
	slices.Sort(members)
	if len(members) == 0 {
		r.State, r.Error = arion.ReplicaState_CLOSING, "this meta server takes no part in the group"
	}
	for _, id := range members {
		r.Members = append(r.Members, &arion.ReplicaMember{ReplicaID: int64(id), NodeID: state.Meta(id).NodeID, Voting: true})
	}
	for id, m := range state.LiveMetas() {
		if m.NodeID == s.o.Self.NodeID || m.NodeID == 0 && m.Address == s.o.Self.RPCAddress {
			r.ReplicaID = int64(id)
		}
	}
	return r
}

// listMetas returns all members of the meta group, including removed ones, so that a meta server
// can find its replica id or learn of its removal. It reads the local catalog without a barrier and
// so works without a leader.
func (s *Service) listMetas(req *rpc.Request) {
	r := &arion.MetaListResponse{Err: base.ErrorCodeOf(code.OK), Metas: []*arion.MetaMember{}}
	metas := s.o.Group.State().Metas()
	for _, id := range slices.Sorted(maps.Keys(metas)) {
		m := metas[id]
		r.Metas = append(r.Metas, &arion.MetaMember{ReplicaID: int64(id), NodeID: m.NodeID, RPCAddress: m.Address,
			Joining: m.State == catalog.MetaJoining, Removed: m.State == catalog.MetaRemoved})
	}
	req.Reply(r)
}

// acceptSync decodes a SYNC on the connection's goroutine and serves it on another. Unlike admin
// RPCs it is never forwarded: the leader needs the node's own certificate, and an undelayed clock
// reading.
func (s *Service) acceptSync(req *rpc.Request) {
	came, q := time.Now(), arion.NewSyncRequest()
	if !req.DecodeOrFail(q) {
		return
	}
	s.background(req, func(ctx context.Context) frame.Message { return s.sync(ctx, q, came, req.Who().Cert()) })
}

// background runs answer on a new goroutine and sends its result. Unlike the admin RPCs, it reports
// overload as a frame error.
func (s *Service) background(req *rpc.Request, answer func(context.Context) frame.Message) {
	if !s.begin() {
		req.Fail(code.Busy)
		return
	}
	go func() {
		defer s.end()
		ctx, cancel := context.WithTimeout(s.ctx, syncTimeout)
		defer cancel()
		req.Reply(answer(ctx))
	}()
}

// sync serves the request that each replica server sends about once a second: it takes the node's
// reports and answers with what the node should hold. A follower answers with the leader's address.
// The order of the steps matters:
//   - The read barrier keeps a deposed leader from handing out old assignments.
//   - judge checks that the catalog is not older than the node, before the node is registered in
//     it.
//   - registered checks that the node is not older than the catalog, before the tracker overwrites
//     the last log position heard from it.
//
// came is the arrival time of the request, for comparing clocks. cert is the name in the caller's
// certificate, if any.
func (s *Service) sync(ctx context.Context, q *arion.SyncRequest, came time.Time, cert string) *arion.SyncResponse {
	if q.Node == nil || q.Node.NodeID <= 0 || q.Node.Role != arion.NodeRole_REPLICA {
		return syncRefusal(code.InvalidParameters)
	}
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return s.syncFailure(err)
	}
	s.o.Tracker.Holds(q.Replicas)
	if d := s.judge(state, q); d != nil && partial(q) {
		return syncRefusal(code.IncompleteData)
	} else if d != nil {
		s.endStaleEra(ctx, state, q)
		s.takeIn(state, q.Node)
		return s.syncFailure(s.refuse(state, q, d))
	}
	if state, err = s.registered(ctx, state, q, cert); err != nil {
		return s.syncFailure(err)
	}
	held := q.Replicas
	q.Replicas = reconcile.Ours(state, held)
	// A node with news may have been relieved of a replica that it has left out, and is to hear in the same answer that it is gone.
	if partial(q) && !reconcile.Current(state, q) || !s.o.Tracker.Synced(q) {
		return syncRefusal(code.IncompleteData)
	}
	r := desiredState(state, q)
	r.Clock = s.o.Clocks.Answer(q.Node.NodeID, q.Clock, came)
	r.Gone, r.Demanded = gone(state, held), s.demand.among(q.Replicas, came)
	if old := s.predecessor(state, state.Node(q.Node.NodeID)); old != nil {
		r.Hint = s.tellUnmounted(q.Node, old)
	}
	r.Metas = s.metaServers()
	s.copyFor(state, q, r)
	return r
}

// partial reports whether q is an incremental SYNC, which omits unchanged replicas. Answering
// ERR_INCOMPLETE_DATA makes the node send a full one.
func partial(q *arion.SyncRequest) bool { return q.SinceReport != 0 }

func syncRefusal(c code.Code) *arion.SyncResponse {
	return &arion.SyncResponse{Err: base.ErrorCodeOf(c), Tables: []*arion.TableConfig{},
		Replicas: []*arion.ReplicaAssignment{}, Nodes: []*arion.NodeEndpoint{}}
}

// syncFailure turns an error into a SYNC reply, which never carries assignments. A follower names
// the leader. Expelled is set only for a second process with a running node's id.
func (s *Service) syncFailure(err error) *arion.SyncResponse {
	var known *code.Error
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		r := syncRefusal(code.ForwardToOthers)
		r.LeaderAddress, _ = s.leaderAddress()
		return r
	case errors.As(err, &known):
		r := syncRefusal(known.Code)
		r.Hint, r.Expelled = known.Hint, errors.As(err, new(secondLife))
		return r
	}
	return syncRefusal(code.Timeout)
}

// desiredState builds a successful SYNC reply. It is never a delta: it either says Unchanged or
// carries all of the node's assignments.
func desiredState(state *catalog.State, q *arion.SyncRequest) *arion.SyncResponse {
	r := syncRefusal(code.OK)
	r.Version, r.ClusterName = int64(state.Version), state.Settings.ClusterName
	r.Position, r.Judged = &arion.CatalogPosition{ClusterID: state.Settings.ClusterID, Era: state.Position().Era, Version: r.Version}, q.Obeyed
	if reconcile.Current(state, q) {
		r.Unchanged = true
		return r
	}
	r.Rules = state.Rules().Text()
	r.Modules = state.Modules()
	for _, t := range state.Audited() {
		r.Audited = append(r.Audited, &arion.AuditedTable{TableID: t.ID, Name: t.Name, Audit: t.Audit})
	}
	r.ReleaseLevel = state.Settings.ReleaseLevel
	r.Tables, r.Replicas, r.Nodes = reconcile.Desired(state, q.Node.NodeID)
	return r
}

// addCommands registers server-stat, which describes this process and is not forwarded. Commands
// that every role has, such as server-info, are already in the registry.
func (s *Service) addCommands() {
	s.o.Commands.Add(remotecmd.Command{Name: "server-stat", Help: "short status of this server", Run: func([]string) (string, error) {
		return s.status(), nil
	}})
}

// status is the answer to server-stat. A follower receives no SYNC, and so does not say how many
// nodes are alive.
func (s *Service) status() string {
	state := s.o.Group.State()
	leader, self := s.leaderAddress()
	alive, all := s.countNodes(state)
	role, nodes := "follower", fmt.Sprint(all)
	if self {
		role, nodes = "leader", fmt.Sprintf("%d alive of %d", alive, all)
	}
	return fmt.Sprintf("meta %s, leader=%s, level=%s, tables=%d, nodes=%s, catalog index=%d, requests running=%d",
		role, leader, state.Settings.Level, len(state.Tables()), nodes, state.Index, s.running.Load())
}

// countNodes counts the replica servers that were not replaced. alive is meaningful only on the
// leader.
func (s *Service) countNodes(state *catalog.State) (alive, all int) {
	for _, n := range state.Nodes() {
		if n.State == catalog.NodeReplaced {
			continue
		}
		all++
		if s.o.Tracker.Alive(n.ID) {
			alive++
		}
	}
	return alive, all
}

func (s *Service) livePercentage(_ context.Context, state *catalog.State, _ []string) (string, error) {
	alive, all := s.countNodes(state)
	if all == 0 {
		return "100", nil
	}
	return fmt.Sprint(100 * alive / all), nil
}
