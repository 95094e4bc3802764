package cluster

import (
	"context"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/dryrun"
	"github.com/arionkv/arion/shell/render"
)

func diskVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "node add_disk <node> <directory>",
			Short:   "add an empty directory on a node as a disk for replicas; use TAG:DIR to name the disk",
			Example: "node add_disk 127.0.0.1:34801 /mnt/ssd2/arion --dry-run\nnode add_disk 127.0.0.1:34801 fast:/mnt/ssd2/arion --dry-run",
			Min:     2, Max: 2, Run: onNode(runAddDisk), Changes: true, Related: []string{"node disk", "node remove_disk"},
		}, {
			Use:     "node remove_disk <node> <disk>",
			Short:   "move all replicas off one of a node's disks, and wait until they have moved",
			Example: "node remove_disk 127.0.0.1:34801 data --dry-run\nnode remove_disk 127.0.0.1:34801 data --give-up --dry-run",
			Min:     2, Max: 2, Flags: removeDiskFlags, Run: onNode(runRemoveDisk), Changes: true,
			Related: []string{"node disk", "node add_disk"},
		}, {
			Use:     "node move_to_disk <node> <shard> <disk>",
			Short:   "move a node's replica of a shard to another of its disks, and wait until it has moved",
			Example: "node move_to_disk 127.0.0.1:34801 temp.0 data --dry-run\nnode move_to_disk 127.0.0.1:34801 temp.0 data --dry-run -o json",
			Min:     3, Max: 3, Run: onNode(runMoveToDisk), Changes: true, Related: []string{"node disk"},
		},
	}
}

func removeDiskFlags(f *pflag.FlagSet) {
	f.Bool("give-up", false,
		"if the disk has failed, discard its replicas so that they are replaced immediately; scripts must also pass --yes")
}

// onNode returns a run function that resolves the first argument to a node and then calls run.
func onNode(run func(context.Context, *cli.Run, cli.Node) error) func(context.Context, *cli.Run) error {
	return func(ctx context.Context, c *cli.Run) error {
		var node cli.Node
		err := c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
			node, _ = cli.FindNode(ctx, a, c.Text(0)) // if the meta servers are down, use the address as typed
			return nil
		})
		if err != nil {
			return err
		}
		return run(ctx, c, node)
	}
}

func runAddDisk(ctx context.Context, c *cli.Run, node cli.Node) error {
	p := cli.Plan{Act: "add the disk " + c.Text(1) + " to " + c.Text(0)}
	return dryrun.Change(ctx, c, dryrun.Fixed(p), func(ctx context.Context, a *admin.Admin) error {
		tag, err := a.AddDisk(ctx, node.Target(), c.Text(1))
		if err != nil {
			return err
		}
		return c.Done(cli.SummaryWith("disk "+tag+" has been added and accepts replicas", "disk", tag))
	})
}

func runRemoveDisk(ctx context.Context, c *cli.Run, node cli.Node) error {
	p := cli.Plan{Act: "move all replicas off disk " + c.Text(1) + " of " + c.Text(0), Object: c.Text(1),
		Lost: c.FlagOn("give-up"), Unchecked: "whether the other disks have room for its replicas"}
	if p.Lost {
		p.Radius = "if the disk has failed, its replicas are discarded"
	}
	return dryrun.ChangeFor(ctx, c, cli.JobWait, dryrun.Fixed(p), func(ctx context.Context, a *admin.Admin) error {
		if err := a.RemoveDisk(ctx, node.Target(), c.Text(1), p.Lost); err != nil {
			return err
		}
		return c.Done(cli.SummaryWith("disk "+c.Text(1)+" has been removed and can be unmounted", "disk", c.Text(1)))
	})
}

func runMoveToDisk(ctx context.Context, c *cli.Run, node cli.Node) error {
	var s admin.Shard
	look := func(ctx context.Context, a *admin.Admin) (_ cli.Plan, err error) {
		s, err = a.Shard(ctx, c.Text(1))
		return cli.Plan{Act: "move the replica of " + c.Text(1) + " on " + c.Text(0) + " to disk " + c.Text(2)}, err
	}
	return dryrun.ChangeFor(ctx, c, cli.JobWait, look, func(ctx context.Context, a *admin.Admin) error {
		if err := a.MoveToDisk(ctx, node.Target(), s, c.Text(2)); err != nil {
			return err
		}
		return c.Done(cli.SummaryWith("the replica of "+c.Text(1)+" is on disk "+c.Text(2), "disk", c.Text(2)))
	})
}

func showDiskReplicas(ctx context.Context, c *cli.Run, a *admin.Admin, only string) error {
	replicas, err := a.DiskReplicas(ctx, only)
	if err != nil {
		return err
	}
	named := c.ShardNames(ctx, a)
	c.Columns("node", "shard", "disk")
	for _, r := range replicas {
		c.Row(r.Node, named(r.Shard), r.Disk)
	}
	return c.Done(render.Summary{})
}
