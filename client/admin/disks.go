package admin

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/arionkv/arion/client"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/ops"
)

// NodeDisks lists the disks of one replica server.
type NodeDisks struct {
	Addr  string
	Disks []Disk
	Err   error // set if the server could not be queried
}

// Disks queries the live replica servers for their disks, with the timeout described at ProbeTimeout. If a node
// address is given, Disks queries just that node, and fails if the node does not respond. An empty address
// selects all live nodes.
func (a *Admin) Disks(ctx context.Context, only string) ([]NodeDisks, error) {
	nodes, err := a.NamedNodes(ctx)
	chosen, found := findNode(nodes, only)
	if only != "" {
		nodes = []NamedNode{chosen}
	}
	ctx, cancel := context.WithTimeout(ctx, a.probeTimeout(ctx))
	defer cancel()
	asked := liveAddrs(withoutNames(nodes))
	all := inParallel(asked, func(addr string) NodeDisks {
		disks, err := a.QueryDisks(ctx, addr, "")
		return NodeDisks{addr, disks, err}
	})
	switch {
	case err != nil || only == "":
		return all, err
	case !found:
		return nil, misuse(fmt.Sprintf("no replica server has the address %q", only),
			"specify the node by its address, as shown by node list")
	case len(all) == 0:
		return nil, misuse(fmt.Sprintf("the node %s is not alive", only), "run node list to see which nodes are alive")
	}
	return all, all[0].Err
}

// DiskReplica identifies the disk on which a node stores its replica of a shard.
type DiskReplica struct {
	Node, Disk string
	Shard      string // as in Shard.Name
}

// DiskReplicas lists the replicas on each disk. It selects and queries nodes in the same way as Disks.
// Replicas of shards that the meta servers no longer list are omitted.
func (a *Admin) DiskReplicas(ctx context.Context, only string) ([]DiskReplica, error) {
	nodes, err := a.Disks(ctx, only)
	if err != nil {
		return nil, err
	}
	shards, firsts, err := a.firstPartitions(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, a.probeTimeout(ctx))
	defer cancel()
	var answering []string
	for _, n := range nodes {
		if n.Err == nil {
			answering = append(answering, n.Addr)
		}
	}
	type answer struct {
		tags map[PartitionID]string
		err  error
	}
	var all []DiskReplica
	for i, held := range inParallel(answering, func(addr string) answer {
		tags, err := a.diskTags(ctx, addr)
		return answer{tags, err}
	}) {
		if held.err != nil {
			return nil, held.err
		}
		for j, s := range shards {
			if tag, ok := held.tags[firsts[j]]; ok {
				all = append(all, DiskReplica{answering[i], tag, s.Name})
			}
		}
	}
	return all, nil
}

// firstPartitions returns all shards and the first partition of each. Nodes identify a replica by that
// partition in their disk reports.
func (a *Admin) firstPartitions(ctx context.Context) (shards []Shard, firsts []PartitionID, err error) {
	tables, err := a.ListTables(ctx, StatusUnknown)
	if err != nil {
		return nil, nil, err
	}
	byID := map[string]Table{}
	for _, t := range tables {
		byID[strconv.Itoa(int(t.ID))] = t
	}
	shards, err = a.Shards(ctx, "")
	firsts = make([]PartitionID, len(shards))
	for i, s := range shards {
		id, _, _ := strings.Cut(s.Name, ".")
		if t, ok := byID[id]; ok {
			firsts[i] = PartitionID{t.ID, key.PartitionAt(s.FirstSlot, int32(t.Partitions))}
		}
	}
	return shards, firsts, err
}

// diskTags queries a node for the tag of the disk that holds each of its replicas.
func (a *Admin) diskTags(ctx context.Context, addr string) (map[PartitionID]string, error) {
	reply := wire.NewQueryDiskInfoResponse()
	if err := a.askNode(ctx, "query-disks", addr, frame.RPCQueryDiskInfo, &wire.QueryDiskInfoRequest{Node1: &base.RPCAddress{}}, reply); err != nil {
		return nil, err
	}
	tags := map[PartitionID]string{}
	for _, d := range reply.DiskInfos {
		for _, byTable := range []map[int32][]*base.Gpid{d.HoldingPrimaryReplicas, d.HoldingSecondaryReplicas} {
			for _, held := range byTable {
				for _, p := range held {
					tags[PartitionID{p.AppID, p.PartitionIndex}] = d.Tag
				}
			}
		}
	}
	return tags, nil
}

// AddDisk adds an empty directory on a node as a disk for replicas, and returns the disk's tag. To choose the
// tag, pass dir in the form TAG:DIR.
func (a *Admin) AddDisk(ctx context.Context, node, dir string) (tag string, err error) {
	return a.diskCommand(ctx, node, ops.AddDiskCommand, dir)
}

// RemoveDisk moves all replicas off one of a node's disks, and waits until they have moved. If ctx is done
// first, the node continues in the background. If giveUp is set, the replicas on a failed disk are abandoned,
// so that they are replaced immediately.
func (a *Admin) RemoveDisk(ctx context.Context, node, tag string, giveUp bool) error {
	if giveUp {
		return a.awaitDiskCommand(ctx, node, ops.RemoveDiskCommand, tag, "give-up")
	}
	return a.awaitDiskCommand(ctx, node, ops.RemoveDiskCommand, tag)
}

// MoveToDisk moves a node's replica of a shard to another disk of the same node, and waits until it has
// moved. Use the Shard method to look up the shard.
func (a *Admin) MoveToDisk(ctx context.Context, node string, shard Shard, tag string) error {
	return a.awaitDiskCommand(ctx, node, ops.MoveToDiskCommand, shard.Name, tag)
}

func (a *Admin) diskCommand(ctx context.Context, node, command string, args ...string) (text string, err error) {
	err = a.step(ctx, func(ctx context.Context) (err error) {
		text, err = a.Command(ctx, node, command, args...)
		return err
	})
	if refused, ok := errors.AsType[*Refusal](err); ok && refused.Try != "" {
		return "", failure(client.ErrNotSupported, "%s is not a replica server of Arion", node)
	} else if ok {
		return "", failure(client.ErrServer, "%s", refused.Text)
	}
	return text, err
}

// awaitDiskCommand repeats a command until the node reports that no replicas remain to be moved.
func (a *Admin) awaitDiskCommand(ctx context.Context, node, command string, args ...string) error {
	for said := 0; ; {
		text, err := a.diskCommand(ctx, node, command, args...)
		if err != nil {
			return err
		}
		left, err := strconv.Atoi(text)
		switch {
		case err != nil:
			return failure(client.ErrServer, "unexpected reply from %s: %q", node, text)
		case left == 0:
			return nil
		case left != said:
			a.say("%s left to move; the node continues if this command is interrupted", plural.Count(left, "replica"))
		}
		said = left
		if err := sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}
