package host

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/replica/shard"
)

// Holdings returns what this node can contribute to rebuilding a lost catalog: its last
// assignments, its copy of the catalog and the replicas on its disk. It opens no replica.
func (h *Host) Holdings() (*arion.HoldingsResponse, error) {
	obeyed, err := ReadObeyed(h.o.Dir)
	if err != nil {
		return nil, err
	}
	r := &arion.HoldingsResponse{
		Err: base.ErrorCodeOf(code.OK), Node: h.o.Endpoint, ClusterName: h.o.Cluster,
		Obeyed: &obeyed.Position, Tables: obeyed.Tables, Replicas: obeyed.Replicas, Nodes: obeyed.Nodes,
	}
	if r.Catalog, _, err = readCopy(h.o.Dir); err != nil {
		h.log.WithError(err).Warn("the local copy of the catalog is unusable")
	}
	r.Held, err = h.held()
	return r, err
}

// held describes the replicas on the disk, whether or not they are assigned. One that cannot be
// read is left out, so that it does not keep the others from being used for the rebuild.
func (h *Host) held() (out []*arion.HeldReplica, err error) {
	for _, d := range h.WorkingDisks() {
		dir := filepath.Join(d.Dir(), identity.ShardsDir)
		entries, unread := fsys.ReadDir(dir)
		if !errors.Is(unread, fs.ErrNotExist) {
			err = errors.Join(err, unread)
		}
		for _, e := range entries {
			if p, recorded := h.Layout.Place(e.Name()); recorded && p.Disk != d.Tag() {
				continue // a second copy
			}
			i, err := shard.Inspect(filepath.Join(dir, e.Name()))
			if err != nil {
				h.log.WithError(err).WithField("dir", e.Name()).Warn("cannot inspect replica")
				continue
			}
			out = append(out, h.describeHeld(i))
		}
	}
	return out, err
}

// describeHeld describes a replica by its directory and its raft log. It is marked Sound only if it
// has a database and the membership of its group could be read.
func (h *Host) describeHeld(i shard.Inspection) *arion.HeldReplica {
	r := &arion.HeldReplica{TableID: i.TableID, TableNumber: i.TableNumber, Shard: i.Shard, Group: i.Group, ReplicaID: int64(i.ReplicaID)}
	m, err := h.o.Members(uint64(i.Group), i.ReplicaID)
	if err != nil {
		h.log.WithError(err).WithField("group", i.Group).Warn("cannot determine the members of a replica's group")
		return r
	}
	r.Sound, r.ConfigIndex = i.Engine != "", int64(m.Index)
	for id := range m.Removed {
		r.Removed = append(r.Removed, int64(id))
	}
	add := func(members map[uint64]raft.Target, votes bool) {
		for id, target := range members {
			node, _ := target.NodeID()
			r.Members = append(r.Members, &arion.ReplicaMember{ReplicaID: int64(id), NodeID: node, Voting: votes})
		}
	}
	add(m.Voting, true)
	add(m.NonVoting, false)
	return r
}
