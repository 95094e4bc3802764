package nodesync

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
)

// identityProbeTimeout is the timeout for checking which process is listening at a node's address. After a timeout, the
// node retries with its next SYNC.
const identityProbeTimeout = time.Second

// duplicateNodeError is the error for a process that uses the node id of another running process, because it was
// started on a copy of that process's directory.
type duplicateNodeError struct{ error }

func (e duplicateNodeError) Unwrap() error { return e.error }

// registered ensures that the catalog records the current run of the node's server process, which is called a
// life. It also detects a node whose directory was restored from an older copy: such a directory lacks the log
// position that the node last reported. The node may stay in the cluster, but its replicas are marked as
// outdated.
//
// The caller should use the returned catalog state from then on. Usually the run is already recorded and the
// node's log has not gone backwards, in which case no RPC or raft proposal is needed.
func (s *Server) registered(ctx context.Context, state *catalog.State, q *arion.SyncRequest, cert string) (*catalog.State, error) {
	n, old := s.registration(q), state.Node(q.Node.NodeID)
	if err := s.bindCert(ctx, state, &n, cert); err != nil {
		return nil, err
	}
	c := &catalog.RegisterNode{Node: n}
	if old != nil {
		heard := s.heard(old)
		known := old.State != catalog.NodeReplaced && old.Same(&n)
		if known && n.Position.Log >= heard.Log {
			return state, nil
		}
		end, err := s.soleLife(ctx, old, q)
		if err != nil {
			return nil, err
		}
		c.Former, c.Outdated = old.Position.Life, !livesOf(q).Knows(heard, end)
		if known && !c.Outdated {
			return state, nil // the request was merely delayed
		}
	}
	r, err := s.Group.Propose(ctx, c)
	if err := cmp.Or(err, r.Err()); err != nil {
		return nil, err
	}
	log := s.Log.WithFields(logrus.Fields{"node": fmt.Sprintf("%016x", n.ID), "address": n.RPCAddress, "life": fmt.Sprintf("%016x", n.Position.Life)})
	log.Info("node registered")
	if c.Outdated {
		log.Error("node is running on an older copy of its directory: its replicas stay closed, and are rebuilt from " +
			"the other replicas in each shard that still has a quorum")
	}
	if state = s.Group.State(); state.Node(n.ID) == nil {
		return nil, code.Errorf(code.TryAgain, "the node was removed from the catalog while it was registering")
	}
	return state, nil
}

// registration builds the catalog entry for the node that sent a SYNC request. It leaves two fields unset:
// bindCert fills in the certificate name, and the catalog fills in the node's state.
func (s *Server) registration(q *arion.SyncRequest) catalog.Node {
	e := q.Node
	return catalog.Node{
		ID: e.NodeID, Boot: e.Boot, RPCAddress: e.RPCAddress, RaftAddress: e.RaftAddress, GossipAddress: e.GossipAddress,
		Version: e.Version, ReleaseLevel: e.ReleaseLevel, Zone: e.Zone, RegisteredUnixSec: s.Now().Unix(), Position: identity.Position{Life: e.Life, Log: uint64(q.Log)},
	}
}

func livesOf(q *arion.SyncRequest) identity.Lives {
	lives := make(identity.Lives, 0, len(q.Lives))
	for _, l := range q.Lives {
		lives = append(lives, identity.Life{Number: l.Number, Log: uint64(l.Log)})
	}
	return lives
}

// heard returns the latest known log position of a node. The position in the catalog lags by a second or two, so
// the tracker's position is used if it is newer and comes from the same run of the server.
func (s *Server) heard(n *catalog.Node) identity.Position {
	if last := s.Tracker.Position(n.ID); last.Life == n.Position.Life && last.Log > n.Position.Log {
		return last
	}
	return n.Position
}

// soleLife checks that only one process is using a node id, by calling the address that is registered for the
// node. If the process at that address is not the sender of request q, that process keeps the id, and soleLife
// returns a duplicateNodeError.
//
// Otherwise soleLife returns the sender's log position. If the sender responded to the call, the position in
// that response is taken into account, so that a delayed SYNC request is not mistaken for a rollback of the log.
func (s *Server) soleLife(ctx context.Context, old *catalog.Node, q *arion.SyncRequest) (end uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, identityProbeTimeout)
	defer cancel()
	r := peer.StatusOf(ctx, s.Caller, old.RPCAddress, q.Node.NodeID, false)
	there := r != nil
	switch {
	case there && r.Node.Life == q.Node.Life:
		return uint64(max(q.Log, r.Log)), nil
	case !there && old.Position.Life == q.Node.Life:
		// Only a reply from the node can distinguish a delayed request from a machine that was restored from a
		// memory snapshot.
		return 0, code.Errorf(code.Timeout, "%s does not respond", old.RPCAddress)
	case !there:
		return uint64(q.Log), nil
	}
	hint := fmt.Sprintf("node %016x is already running at %s, and this process at %s has a copy of its directory: "+
		"stop one of them, and restart it with an empty directory if it should be a separate node",
		old.ID, old.RPCAddress, q.Node.RPCAddress)
	s.throttle.Log(s.Log.WithFields(logrus.Fields{"node": fmt.Sprintf("%016x", old.ID), "address": q.Node.RPCAddress, "runs_at": old.RPCAddress}),
		logrus.ErrorLevel, "second life "+q.Node.RPCAddress,
		"two processes are running with copies of the same node directory; refusing the second")
	return 0, duplicateNodeError{code.Errorf(code.InconsistentState, "%s", hint)}
}
