package meta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"time"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	metaraft "github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/meta/rebuild"
)

// Survivor is the result of Recover or Rebuild: the catalog that the new group starts with, and
// what the operator should know before confirming it.
type Survivor struct {
	ReplicaID uint64
	Own       uint64         // index up to which this server has the catalog itself
	State     *catalog.State // as far as this server, or a replica server, knows it to be committed
	Metas     []string       // addresses of the members that would be dropped, "" = not recorded
	Notes     []rebuild.Note // what to know about it
}

const (
	// quietFor is how long the applied index must stand still before the local log is taken to be replayed.
	quietFor = time.Second
	// electionsToWait: a group that has a majority would elect a leader within these many election timeouts.
	electionsToWait = 6
)

// Recover turns this stopped meta server into a new single-member group after the majority has been
// lost for good. It keeps the catalog as far as this server had applied it, merged with what the
// replica servers know. Without confirm it is a dry run.
//
// The new group has its own raft directory beside the old one, and the survivor has a new replica
// id. Naming that directory in meta.json is the commit point: a crash before it changes nothing.
// Former members that return learn from the survivor that they were removed.
func Recover(ctx context.Context, cfg *config.Config, deps Deps, confirm bool) (Survivor, error) {
	p, err := readMemberFile(cfg.Node.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return Survivor{},
			fmt.Errorf("%s contains no %s: no meta server has run in this directory", cfg.Node.Dir, memberFileName)
	}
	if err != nil {
		return Survivor{}, err
	}
	id, err := identity.Open(cfg.Node.Dir, identity.RoleMeta, cfg.Node.Cluster)
	if err != nil {
		return Survivor{}, err
	}
	s := Survivor{ReplicaID: p.ReplicaID}
	if err := offline(cfg, deps, p, nil, func(host *raft.Host, group *metaraft.Group) (err error) {
		s.State, err = lastCatalog(ctx, host, group)
		return err
	}); err != nil {
		return s, err
	}
	s.Own = s.State.Index
	trust, err := openTrust(cfg, deps)
	if err != nil {
		return s, err
	}
	s.Metas = without(allMetas(cfg, s.State), cfg.RPCAddress())
	if err := noneAnswers(ctx, dialer{trust}, s.Metas); err != nil {
		return s, err
	}
	s.merge(cfg, s.State, collect(ctx, trust, nodesOf(s.State)))
	if !confirm {
		return s, nil
	}
	return s, reform(ctx, cfg, deps, p, id, s)
}

// Rebuild makes a catalog out of what replica servers hold, when all metas are lost with their disks, and forms a new group of
// metas with this server as its only member. Without confirm it only tells what would be done. The replica servers are those at
// the given addresses and all that they know of; without any, those that ask this server for orders.
func Rebuild(ctx context.Context, cfg *config.Config, deps Deps, from []string, confirm bool) (Survivor, error) {
	s := Survivor{Metas: without(cfg.Meta.Servers, cfg.RPCAddress())}
	if _, err := readMemberFile(cfg.Node.Dir); !errors.Is(err, fs.ErrNotExist) {
		return s, fmt.Errorf("%s already belongs to a meta server: if it contains the catalog, start that server or use "+
			"`arion meta recover`; if it was created after the catalog was lost, move it away first", cfg.Node.Dir)
	}
	trust, err := openTrust(cfg, deps)
	if err != nil {
		return s, err
	}
	if err := noneAnswers(ctx, dialer{trust}, s.Metas); err != nil {
		return s, err
	}
	if len(from) == 0 {
		if from, err = hear(ctx, cfg, trust, deps); err != nil {
			return s, err
		}
	}
	held := collect(ctx, trust, from)
	if len(held) == 0 {
		return s,
			fmt.Errorf("no replica server was found (tried %v): start the replica servers, or specify one with --from", from)
	}
	if s.merge(cfg, nil, held); len(s.State.Nodes()) == 0 {
		return s, fmt.Errorf(
			"found no replica server of cluster %q, but found one of cluster %q: correct node.cluster or --from",
			cfg.Node.Cluster, held[0].ClusterName)
	}
	if !confirm {
		return s, nil
	}
	id, err := identity.Open(cfg.Node.Dir, identity.RoleMeta, cfg.Node.Cluster)
	if err != nil {
		return s, err
	}
	return s, reform(ctx, cfg, deps, memberFile{}, id, s)
}

// merge puts what replica servers hold into what is left of the catalog.
func (s *Survivor) merge(cfg *config.Config, known *catalog.State, from []*arion.HoldingsResponse) {
	left, ours, notes := rebuild.Base(cfg.Node.Cluster, known, from)
	r := rebuild.Merge(left, ours, rebuild.Options{Lost: true, NowUnixSec: time.Now().Unix(), ReserveSec: int64(cfg.Meta.DropReserve.Seconds())})
	s.State, s.Notes = r.State, append(notes, r.Notes...)
}

// offline runs use on the replica p of the meta group, without a server around it. With members it founds
// a new group, and without them it needs the log of an existing one.
func offline(cfg *config.Config, deps Deps, p memberFile, members map[uint64]string, use func(*raft.Host, *metaraft.Group) error) (err error) {
	n, err := node.New(cfg, deps)
	if err != nil {
		return err
	}
	host, err := openRaft(n, p.raftDir(cfg.Node.Dir))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, host.Close()) }()
	if members == nil && !host.HasReplica(metaraft.ShardID, p.ReplicaID) {
		return fmt.Errorf("%s contains no raft log of the meta group: recover from a meta server that still has its log",
			p.raftDir(cfg.Node.Dir))
	}
	group, err := metaraft.Open(metaraft.Options{ReleaseLevel: version.Level, Host: host, ReplicaID: p.ReplicaID, Members: members, Join: p.Joined})
	if err != nil {
		return err
	}
	return errors.Join(use(host, group), group.Close())
}

// lastCatalog reads the catalog of the old group when its log is replayed. Replay counts as finished when
// the applied index has stood still for several election timeouts. If a leader appears in that time, the
// group still has a quorum and recovery is refused.
func lastCatalog(ctx context.Context, host *raft.Host, group *metaraft.Group) (*catalog.State, error) {
	wait := max(quietFor, electionsToWait*host.ElectionTimeout())
	for last, since := group.State().Index, time.Now(); time.Since(since) < wait; {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(wait / 20): // nothing tells of the end of a replay
		}
		if leader, _ := group.Leader(); leader != 0 {
			return nil, fmt.Errorf("the meta group has a leader (replica %d), so there is nothing to recover", leader)
		}
		if now := group.State().Index; now != last {
			last, since = now, time.Now()
		}
	}
	if len(group.State().Metas()) == 0 {
		return nil, errors.New(
			"this server's catalog is empty because it was never a member of a running group: recover from another meta server")
	}
	return group.State(), nil
}

// noneAnswers returns an error if another meta server is serving the catalog: the two might form a
// majority, or the other might have a longer log. It cannot detect a server behind a network
// partition.
func noneAnswers(ctx context.Context, c peer.Caller, addrs []string) error {
	for i, r := range catalogReports(ctx, c, addrs...) {
		if r.State == arion.ReplicaState_SERVING {
			return fmt.Errorf("meta server %s is running (catalog index %d): if the surviving meta servers form a "+
				"majority, start this server instead of recovering; otherwise stop the running one and recover from the "+
				"server with the highest index", addrs[i], r.AppliedIndex)
		}
	}
	return nil
}

// unheardOf is the replica id used when the former members' ids are unknown. Ids are handed out
// from 1, so this one is unlikely to have been used.
const unheardOf = 1000

// reform creates a single-member group that holds s.State, under an unused replica id and in a new
// raft directory. Writing meta.json at the end is the commit point. The old raft directory is left
// in place.
func reform(ctx context.Context, cfg *config.Config, deps Deps, p memberFile, id identity.Identity, s Survivor) error {
	next := memberFile{ReplicaID: max(p.ReplicaID, uint64(len(cfg.Meta.Servers))) + 1, Started: true}
	for used := range maps.Keys(s.State.Metas()) {
		next.ReplicaID = max(next.ReplicaID, used+1)
	}
	if len(s.State.Metas()) == 0 {
		next.ReplicaID = unheardOf
	}
	next.Raft = fmt.Sprintf("%s-%d", usualRaft, next.ReplicaID)
	if err := fsys.RemoveAll(next.raftDir(cfg.Node.Dir)); err != nil { // of an attempt that did not get to the end
		return err
	}
	if err := firstCommand(ctx, cfg, deps, next, &catalog.ReformMetas{
		Catalog: string(s.State.Snapshot()), ReplicaID: next.ReplicaID, NodeID: int64(id.NodeID), Address: cfg.RPCAddress(),
	}); err != nil {
		return fmt.Errorf("re-create the meta group: %w", err)
	}
	return next.write(cfg.Node.Dir)
}

// firstCommand bootstraps a group with p as its only member, waits until that has elected itself,
// commits c, and stops the group again.
func firstCommand(ctx context.Context, cfg *config.Config, deps Deps, p memberFile, c catalog.Command) error {
	address, err := config.RaftAddressOf(cfg.RPCAddress())
	if err != nil {
		return err
	}
	return offline(cfg, deps, p, map[uint64]string{p.ReplicaID: address}, func(_ *raft.Host, group *metaraft.Group) error {
		for {
			changed := group.Changed()
			if r, err := group.Propose(ctx, c); !errors.Is(err, metaraft.ErrNotLeader) {
				return cmp.Or(err, r.Err())
			}
			if !api.Pause(ctx, changed) {
				return ctx.Err()
			}
		}
	})
}

func openTrust(cfg *config.Config, deps Deps) (node.Trust, error) {
	trust, err := node.OpenTrust(cfg.TLS)
	return trust.In(deps.Env), err
}
