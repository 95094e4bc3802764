package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/ops"
)

// NodeDisks are the disks of one replica server.
type NodeDisks struct {
	Addr  string
	Disks []Disk
	Err   error // why it has not told
}

// Disks asks the living replica servers for their disks, each for at most ProbeTimeout. If only is not
// empty it asks that node alone, and fails unless it answers.
func (a *Admin) Disks(ctx context.Context, only string) ([]NodeDisks, error) {
	nodes, err := a.ListNodes(ctx)
	ctx, cancel := context.WithTimeout(ctx, ProbeTimeout)
	defer cancel()
	asked := slices.DeleteFunc(living(nodes), func(addr string) bool { return only != "" && addr != only })
	all := inParallel(asked, func(addr string) NodeDisks {
		disks, err := a.QueryDisks(ctx, addr, "")
		return NodeDisks{addr, disks, err}
	})
	switch {
	case err != nil || only == "":
		return all, err
	case len(all) == 0:
		return nil, misuse(fmt.Sprintf("no node %q is alive", only), "node list shows them")
	}
	return all, all[0].Err
}

// AddDisk takes an empty directory on a node into use for replicas, and returns its tag. dir may be
// TAG:DIR to choose that.
func (a *Admin) AddDisk(ctx context.Context, node, dir string) (tag string, err error) {
	return a.diskCommand(ctx, node, ops.AddDiskCommand, dir)
}

// RemoveDisk moves all replicas off a disk of a node, and waits for that. The node goes on if ctx ends
// first. With giveUp, the replicas of a failed disk are given up, so that they are replaced at once.
func (a *Admin) RemoveDisk(ctx context.Context, node, tag string, giveUp bool) error {
	if giveUp {
		return a.awaitDiskCommand(ctx, node, ops.RemoveDiskCommand, tag, "give-up")
	}
	return a.awaitDiskCommand(ctx, node, ops.RemoveDiskCommand, tag)
}

// MoveToDisk moves a node's replica of a shard, which Shard has found, to another of its disks, and waits
// for that.
func (a *Admin) MoveToDisk(ctx context.Context, node string, shard Shard, tag string) error {
	return a.awaitDiskCommand(ctx, node, ops.MoveToDiskCommand, shard.Name, tag)
}

func (a *Admin) diskCommand(ctx context.Context, node, command string, args ...string) (text string, err error) {
	err = a.step(ctx, func(ctx context.Context) (err error) {
		text, err = a.Command(ctx, node, command, args...)
		return err
	})
	if refused, ok := errors.AsType[*Refusal](err); ok && refused.Try != "" {
		return "", failure(client.ErrNotSupported, "%s is no replica server, or runs a release with one disk for each node", node)
	} else if ok {
		return "", failure(client.ErrServer, "%s", refused.Text)
	}
	return text, err
}

// awaitDiskCommand repeats a command until it says that no replica is left to be moved.
func (a *Admin) awaitDiskCommand(ctx context.Context, node, command string, args ...string) error {
	for said := 0; ; {
		text, err := a.diskCommand(ctx, node, command, args...)
		if err != nil {
			return err
		}
		left, err := strconv.Atoi(text)
		switch {
		case err != nil:
			return failure(client.ErrServer, "%s answers %q", node, text)
		case left == 0:
			return nil
		case left != said:
			a.say("%s to go; the node goes on if this command is interrupted", plural.Count(left, "replica"))
		}
		said = left
		if err := sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}
