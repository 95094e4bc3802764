package nodesync

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/ops"
)

// syncTimeout is the timeout for serving one SYNC. The node sends a new one every second.
const syncTimeout = 3 * time.Second

func (s *Server) acceptSync(req *rpc.Request) {
	came := time.Now()
	s.acceptReport(req, func(ctx context.Context, q *arion.SyncRequest) *arion.SyncResponse {
		return s.Sync(ctx, q, came, req.Who().Cert())
	})
}

// acceptReport decodes a node's report on the connection's goroutine and serves it on another. Unlike admin
// RPCs it is never forwarded: the leader needs the node's own certificate, and an undelayed clock
// reading.
func (s *Server) acceptReport(req *rpc.Request, serve func(context.Context, *arion.SyncRequest) *arion.SyncResponse) {
	q := arion.NewSyncRequest()
	if req.DecodeOrFail(q) && !s.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, syncTimeout)
		defer cancel()
		req.Reply(serve(ctx, q))
	}) {
		req.Fail(code.Busy)
	}
}

// Sync serves the request that each replica server sends about once a second. It records the node's reports
// and replies with the node's assignments. A follower replies with the leader's address. The order of the
// steps matters:
//   - The read barrier keeps a deposed leader from handing out stale assignments.
//   - judge checks that the catalog is not older than the node, before the node is registered in it.
//   - registered checks that the node is not older than the catalog, before the tracker overwrites the node's
//     last reported log position.
//
// came is the arrival time of the request, for comparing clocks. cert is the name in the caller's
// certificate, if any.
func (s *Server) Sync(ctx context.Context, q *arion.SyncRequest, came time.Time, cert string) *arion.SyncResponse {
	if q.Node == nil || q.Node.NodeID <= 0 || q.Node.Role != arion.NodeRole_REPLICA {
		return syncRefusal(code.InvalidParameters)
	}
	state, err := s.Group.Barrier(ctx)
	if err != nil {
		return s.syncFailure(err)
	}
	s.Tracker.Holds(q.Replicas)
	if d := s.judge(state, q); d != nil && partial(q) {
		return syncRefusal(code.IncompleteData)
	} else if d != nil {
		s.endStaleEra(ctx, state, q)
		s.mergeLateServer(state, q.Node)
		return s.syncFailure(s.refuse(state, q, d))
	}
	if state, err = s.registered(ctx, state, q, cert); err != nil {
		r := s.syncFailure(err)
		if ops.ConcernsCertificate(r.Hint) {
			s.Tracker.WrongCertificate(q.Node.RPCAddress, r.Hint)
		}
		return r
	}
	held := q.Replicas
	q.Replicas = reconcile.Ours(state, held)
	// If the node's assignments have changed, require a full report. A replica omitted from an incremental
	// report may have been removed, and the same reply must list it as gone.
	if partial(q) && !reconcile.Current(state, q) || !s.Tracker.Synced(q) {
		return syncRefusal(code.IncompleteData)
	}
	if err := s.recordEvents(ctx, state, q); err != nil {
		return s.syncFailure(err)
	}
	r := desiredState(state, q)
	r.Clock = s.Clocks.Answer(q.Node.NodeID, q.Clock, came)
	r.Gone, r.Demanded = s.gone(state, q.Node.NodeID, held), s.Demanded(q.Replicas, came)
	if old := s.Predecessor(state, state.Node(q.Node.NodeID)); old != nil {
		r.Hint = s.warnUnmounted(q.Node, old)
	}
	// Older builds would report the hint as a lack of assignments.
	if state.Settings.ReleaseLevel < release.Minimum && q.Node.ReleaseLevel >= release.Minimum {
		r.Hint = s.RaiseObstacle()
	}
	if q.Starting {
		r.CatchingUp = s.catchingUp(state, q.Node.NodeID)
	}
	r.Metas = s.MetaServers()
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

// syncFailure converts an error to a SYNC reply without any assignments. If this server is a follower, the reply
// contains the leader's address. The reply's Expelled field is set only if the sender is using the node id of
// another running process.
func (s *Server) syncFailure(err error) *arion.SyncResponse {
	r := syncRefusal(code.Timeout)
	if errors.Is(err, api.ErrNotLeader) {
		r.Err = base.ErrorCodeOf(code.ForwardToOthers)
		r.LeaderAddress, _ = s.LeaderAddress()
	} else if known := dispatch.WireError(err); known != nil {
		r.Err, r.Hint = base.ErrorCodeOf(known.Code), known.Hint
		r.Expelled = errors.As(err, new(duplicateNodeError))
	}
	return r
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
