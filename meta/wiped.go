package meta

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	metaraft "github.com/arionkv/arion/meta/raft"
)

// refuseWiped keeps a server with an empty raft log from taking a replica id that its peers know
// under another node id. Such a server has lost its directory and with it its votes and
// acknowledged entries, so it could vote twice in a term or let committed entries be overwritten.
//
// The check is best effort. Unreachable peers cannot object, or a new cluster could never start.
func (s *Server) refuseWiped(replicaID uint64) error {
	if s.raft.HasReplica(metaraft.ShardID, replicaID) {
		return nil
	}
	others := without(s.cfg.Meta.Servers, s.self.RPCAddress)
	ask := func() (holders []int64) {
		for _, r := range catalogReports(context.Background(), s.peers, others...) {
			holders = append(holders, holder(r.Members, replicaID))
		}
		return holders
	}
	holders := ask()
	// A group that is being formed enters its members one by one.
	for since := time.Now(); slices.Contains(holders, stranger) && time.Since(since) < formTimeout; holders = ask() {
		time.Sleep(formPoll)
	}
	if at := slices.Index(holders, stranger); at >= 0 {
		return fmt.Errorf("meta server %s is not a member of the running group that includes %s: run `arion cluster "+
			"add_meta %s` and start it with meta.join = true",
			s.self.RPCAddress, others[at], s.self.RPCAddress)
	}
	at := slices.IndexFunc(holders, func(id int64) bool { return id != 0 && id != s.self.NodeID })
	if at < 0 {
		return nil
	}
	return fmt.Errorf("meta server %s is starting without data, but %s lists it as a member with node id "+
		"%016x: it must not vote without its raft log. Is the disk for %s mounted? If the directory is lost, run `arion "+
		"cluster remove_meta %[1]s`, wait until `arion cluster metas` shows it as removed, run `arion cluster add_meta "+
		"%[1]s`, and start the server with meta.join = true. These commands need a majority of the meta servers; "+
		"without one, first run `arion meta recover --config FILE` on a server that still has its directory",
		s.self.RPCAddress, others[at], holders[at], s.cfg.Node.Dir)
}

// formTimeout is how long a group may take to enter its first members.
const (
	formTimeout = 5 * time.Second
	formPoll    = 50 * time.Millisecond
)

// stranger is what holder returns if the peer's group has no member with the requested replica id.
// Servers that started regardless could together form a second group.
const stranger = -1

// holder returns the node id that a peer has recorded for replicaID. It is 0 if the peer knows no
// members, or has not recorded the node of this one yet.
func holder(members []*arion.ReplicaMember, replicaID uint64) int64 {
	for _, m := range members {
		if m.ReplicaID == int64(replicaID) {
			return m.NodeID
		}
	}
	if len(members) > 0 {
		return stranger
	}
	return 0
}
