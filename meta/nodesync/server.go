// Package nodesync serves the calls that other servers make to a meta server. The main one is SYNC, with
// which each replica server reports its replicas and receives its assignments (sync.go). A SYNC succeeds only
// if the node and the catalog pass the checks in judge.go, lives.go and certs.go.
package nodesync

import (
	"crypto/tls"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
)

// Options configures New.
type Options struct {
	Self    *arion.NodeEndpoint
	Cluster string      // the cluster name to use until the catalog has one
	TLS     *tls.Config // for connections to other servers; nil disables TLS
	Env     env.Env     // supplies the network; the zero value is the real one

	// AwaitsCheck reports whether a removed replica must be kept until its recovered shard has been read and
	// verified. It may be nil.
	AwaitsCheck func(*catalog.State, *arion.ReplicaReport) bool
}

// Server handles calls from other servers. It is safe for concurrent use and has no durable state.
type Server struct {
	*dispatch.Dispatcher
	o        Options
	throttle *obs.Throttle
	copies   copies
	merging  atomic.Bool // set while mergeLateServer is running a merge
}

// throttleInterval is the minimum interval between repeats of the same warning.
const throttleInterval = 10 * time.Second

// New returns a Server. Call Register to install its RPC handlers.
func New(d *dispatch.Dispatcher, o Options) *Server {
	return &Server{Dispatcher: d, o: o, throttle: obs.NewThrottle(throttleInterval)}
}

// Register installs the RPC handlers. Requests for the status and the member list are answered from local
// state, because peers need them most when there is no leader.
func (s *Server) Register(mux *rpc.Mux) {
	mux.Handle(frame.RPCArionSync, s.acceptSync)
	mux.Handle(frame.RPCArionStopped, s.acceptStopped)
	mux.Handle(frame.RPCArionStatus, func(req *rpc.Request) {
		req.Reply(&arion.StatusResponse{
			Err: base.ErrorCodeOf(code.OK), Node: s.o.Self, Replicas: []*arion.ReplicaReport{s.catalogReport()},
			MinimumLevel: new(int32(release.Minimum)), // a meta leader of 1.4.0 needs it to ignore dead nodes
		})
	})
	mux.Handle(frame.RPCArionMetaList, s.listMetas)
	mux.Handle(frame.RPCArionMetas, s.serveMetaAddresses)
	mux.Handle(frame.RPCArionClock, s.compareClock)
}

// catalogReport describes this server's replica of the catalog, as table 0. The members are raft's
// voters, with the node ids that the catalog has recorded for them. ReplicaID is 0 until the
// catalog knows this server, and State is CLOSING if the replica does not run.
func (s *Server) catalogReport() *arion.ReplicaReport {
	state := s.Group.State()
	leader, term := s.Group.Leader()
	r := &arion.ReplicaReport{State: arion.ReplicaState_SERVING, Term: int64(term), LeaderReplicaID: int64(leader),
		AppliedIndex: int64(state.Index), Members: []*arion.ReplicaMember{}}
	members := s.Group.Members()
	slices.Sort(members)
	if len(members) == 0 {
		r.State, r.Error = arion.ReplicaState_CLOSING, "this meta server does not take part in the group"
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
func (s *Server) listMetas(req *rpc.Request) {
	r := &arion.MetaListResponse{Err: base.ErrorCodeOf(code.OK), Metas: []*arion.MetaMember{}}
	metas := s.Group.State().Metas()
	for _, id := range slices.Sorted(maps.Keys(metas)) {
		m := metas[id]
		r.Metas = append(r.Metas, &arion.MetaMember{ReplicaID: int64(id), NodeID: m.NodeID, RPCAddress: m.Address,
			Joining: m.State == catalog.MetaJoining, Removed: m.State == catalog.MetaRemoved})
	}
	req.Reply(r)
}

// compareClock receives another meta server's clock reading and replies with the cluster's time. Only
// recorded members are accepted, since every reading can move the median. The arrival time is taken first, so
// that the caller can separate processing time from network delay.
func (s *Server) compareClock(req *rpc.Request) {
	came, q := time.Now(), arion.NewClockRequest()
	if !req.DecodeOrFail(q) {
		return
	}
	r := &arion.ClockResponse{Err: base.ErrorCodeOf(code.OK)}
	if !s.Group.IsLeader() || !isMeta(s.Group.State(), q.NodeID) {
		r.Err = base.ErrorCodeOf(code.ForwardToOthers)
	} else {
		r.Clock = s.Clocks.Answer(q.NodeID, q.Clock, came)
	}
	req.Reply(r)
}

// isMeta reports whether nodeID belongs to a member of the meta group. A member that has not appeared in
// gossip yet is recorded with the id 0, which must never match.
func isMeta(state *catalog.State, nodeID int64) bool {
	for _, m := range state.LiveMetas() {
		if m.NodeID == nodeID && nodeID != 0 {
			return true
		}
	}
	return false
}
