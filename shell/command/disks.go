package command

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
)

func diskVerbs() []verb {
	return []verb{
		{
			use: "node add_disk <node> <directory>", short: "take an empty directory on a node into use for replicas; TAG:DIR names it",
			example: "node add_disk 127.0.0.1:34801 /mnt/ssd2/arion --dry-run\nnode add_disk 127.0.0.1:34801 fast:/mnt/ssd2/arion --dry-run",
			min:     2, max: 2, run: runAddDisk, changes: true, related: []string{"node disk", "node remove_disk"},
		}, {
			use: "node remove_disk <node> <disk>", short: "move all replicas off a disk of a node, and wait for that",
			example: "node remove_disk 127.0.0.1:34801 data --dry-run\nnode remove_disk 127.0.0.1:34801 data --give-up --dry-run",
			min:     2, max: 2, flags: removeDiskFlags, run: runRemoveDisk, changes: true, related: []string{"node disk", "node add_disk"},
		}, {
			use: "node move_to_disk <node> <shard> <disk>", short: "move a node's replica of a shard to another of its disks, and wait for that",
			example: "node move_to_disk 127.0.0.1:34801 temp.0 data --dry-run\nnode move_to_disk 127.0.0.1:34801 temp.0 data --dry-run -o json",
			min:     3, max: 3, run: runMoveToDisk, changes: true, related: []string{"node disk"},
		},
	}
}

func removeDiskFlags(f *pflag.FlagSet) {
	f.Bool("give-up", false, "if the disk has failed, give its replicas up, so that they are replaced at once")
}

// diskCommand runs a remote command on the node of the first argument.
func (c *verbRun) diskCommand(ctx context.Context, a *admin.Admin, name string, args ...string) (text string, err error) {
	err = c.brief(ctx, func(ctx context.Context) (err error) {
		text, err = a.RemoteCommand(ctx, c.text(0), name, args...)
		return err
	})
	if refused, is := strings.CutPrefix(text, "error: "); is {
		err = errors.New(refused)
	} else if strings.HasPrefix(text, "unknown command") {
		err = fmt.Errorf("%s is no replica server, or runs a release with one disk for each node", c.text(0))
	}
	return text, err
}

// awaitDiskCommand repeats a remote command until it says that no replica is left to be moved.
func (c *verbRun) awaitDiskCommand(ctx context.Context, a *admin.Admin, name string, args ...string) error {
	for said := 0; ; {
		text, err := c.diskCommand(ctx, a, name, args...)
		if err != nil {
			return err
		}
		left, err := strconv.Atoi(text)
		switch {
		case err != nil:
			return fmt.Errorf("%s answers %s", c.text(0), quoted(text))
		case left == 0:
			return nil
		case left != said:
			c.say("%s to go; the node goes on if this command is interrupted", counted(left, "replica"))
		}
		said = left
		if err := sleep(ctx, poll); err != nil {
			return err
		}
	}
}

func runAddDisk(ctx context.Context, c *verbRun) error {
	look := func(context.Context, *admin.Admin) (plan, error) {
		return plan{act: "add the disk " + c.text(1) + " to " + c.text(0)}, nil
	}
	return c.change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		tag, err := c.diskCommand(ctx, a, ops.AddDiskCommand, c.text(1))
		if err != nil {
			return err
		}
		return c.done(summaryWith("disk "+tag+" is in use", "disk", tag))
	})
}

func runRemoveDisk(ctx context.Context, c *verbRun) error {
	p, args := plan{act: "move all replicas off disk " + c.text(1) + " of " + c.text(0), object: c.text(1)}, []string{c.text(1)}
	if c.flagOn("give-up") {
		p.radius, p.lost, args = "if it has failed, they are given up", true, append(args, "give-up")
	}
	look := func(context.Context, *admin.Admin) (plan, error) { return p, nil }
	return c.changeFor(ctx, jobWait, look, func(ctx context.Context, a *admin.Admin) error {
		if err := c.awaitDiskCommand(ctx, a, ops.RemoveDiskCommand, args...); err != nil {
			return err
		}
		return c.done(summaryWith("disk "+c.text(1)+" has no replicas and takes none", "disk", c.text(1)))
	})
}

func runMoveToDisk(ctx context.Context, c *verbRun) error {
	var s ops.Shard
	look := func(ctx context.Context, a *admin.Admin) (_ plan, err error) {
		s, err = c.namedShard(ctx, a, c.text(1))
		return plan{act: "move the replica of " + c.text(1) + " on " + c.text(0) + " to disk " + c.text(2)}, err
	}
	return c.changeFor(ctx, jobWait, look, func(ctx context.Context, a *admin.Admin) error {
		if err := c.awaitDiskCommand(ctx, a, ops.MoveToDiskCommand, s.Name, c.text(2)); err != nil {
			return err
		}
		return c.done(summaryWith("the replica of "+c.text(1)+" is on disk "+c.text(2), "disk", c.text(2)))
	})
}
