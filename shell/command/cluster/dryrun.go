package cluster

import (
	"context"
	"fmt"
	"net"
	"slices"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/cli"
)

// dryRun provides the cli.Plan.Check functions, which predict in a dry run whether the servers would reject a
// command.
type dryRun struct{ *cli.Run }

// A nodeCheck predicts whether a change to the named server would be rejected.
type nodeCheck func(dryRun, context.Context, *admin.Admin, *cli.Plan, admin.Server) error

// node finds the server that a command refers to, and runs the given nodeCheck on it unless the check is nil. It
// looks first for a server whose id equals the command's first argument, and then for a server whose advertised
// address is addr.
func (d dryRun) node(ctx context.Context, a *admin.Admin, p *cli.Plan, addr string, then nodeCheck) error {
	all, err := a.Servers(ctx)
	if err != nil {
		return err
	}
	var named *admin.Server
	for _, s := range all {
		if s.ID == d.Text(0) {
			named = &s
			break
		}
		if s.Addr == addr && (named == nil || s.State != "replaced") {
			named = &s
		}
	}
	switch {
	case named == nil && d.isRefused(ctx, a):
		p.Unchecked = "whether the server, which the cluster has rejected, has stopped"
		return nil
	case named == nil:
		return d.WouldFail(fmt.Sprintf("no node has the address or id %q", d.Text(0)), "node list shows the addresses")
	case then == nil:
		return nil
	}
	return then(d, ctx, a, p, *named)
}

// isRefused reports whether the command is node forget for a server that the cluster has rejected. Such a
// server is not in the catalog.
func (d dryRun) isRefused(ctx context.Context, a *admin.Admin) bool {
	if d.Verb != "node forget" {
		return false
	}
	refusals, err := admin.Call(ctx, a, metacmd.NodeRefused)
	return err == nil && slices.ContainsFunc(refusals, func(r ops.Refusal) bool { return r.Addr == d.Text(0) })
}

// replace asks which servers are waiting for their disk. The meta leader answers by the test that it also applies to
// the command.
func (d dryRun) replace(ctx context.Context, a *admin.Admin, _ *cli.Plan, named admin.Server) error {
	refusals, err := admin.Call(ctx, a, metacmd.NodeRefused)
	if slices.ContainsFunc(refusals, func(r ops.Refusal) bool { return r.Addr == named.Addr && r.What == "waits" }) {
		return nil
	}
	if err != nil && named.Replicas == 0 { // a node that waits is given no replicas
		return err
	}
	return d.WouldFail(named.Addr+" is not waiting for a missing disk after a restart with an empty directory",
		"run doctor to list the servers that started with an empty disk")
}

func (d dryRun) forget(_ context.Context, _ *admin.Admin, p *cli.Plan, named admin.Server) error {
	if named.Alive && named.State != "replaced" {
		return d.WouldFail(named.Addr+" is alive", "drain the node and stop it first")
	}
	p.Unchecked = "whether the node still holds replicas"
	return nil
}

// finalize predicts the result of cluster finalize. Like the meta servers, it requires that every server
// responds and supports the highest release level that any server supports.
func (d dryRun) finalize(ctx context.Context, a *admin.Admin, p *cli.Plan) error {
	servers, err := a.Versions(ctx)
	if err != nil {
		return err
	}
	present, highest := 0, 0
	for _, s := range servers {
		present, highest = s.ClusterLevel, max(highest, s.KnownLevel)
	}
	if highest <= present {
		p.Act, p.Radius = "change nothing",
			fmt.Sprintf("the release level is %d, and no server supports a higher level", present)
		return nil
	}
	for _, s := range servers {
		if !s.Alive || s.KnownLevel < highest {
			return d.WouldFail(fmt.Sprintf("%s is not responding or does not support release level %d", s.Addr, highest),
				"cluster versions shows every server")
		}
	}
	return nil
}

func (d dryRun) addMeta(context.Context, *admin.Admin, *cli.Plan) error {
	if _, _, err := net.SplitHostPort(d.Text(0)); err != nil {
		return d.WouldFail(fmt.Sprintf("%q is not an address such as 10.0.0.4:34601", d.Text(0)), "")
	}
	return nil
}

func (d dryRun) removeMeta(ctx context.Context, a *admin.Admin, p *cli.Plan) error {
	if cli.IsNumber(d.Text(0)) {
		p.Unchecked = "whether a meta server has that replica id, and " + p.Unchecked
		return nil
	}
	group, err := a.MetaGroup(ctx)
	if err == nil && !slices.ContainsFunc(group, func(m admin.MetaServer) bool { return m.Addr == d.Text(0) }) {
		return d.WouldFail(fmt.Sprintf("no meta server has the address %q", d.Text(0)), "cluster metas shows them")
	}
	return err
}

// diskCheck provides the dry-run checks for the commands that change a node's disks.
type diskCheck struct {
	dryRun
	node cli.Node
}

// disk returns the node's disk with the given tag, and the number of other disks on the node, excluding the
// log disk.
func (d diskCheck) disk(ctx context.Context, a *admin.Admin, tag string) (found admin.Disk, others int, err error) {
	nodes, err := a.Disks(ctx, d.node.Name)
	if err != nil {
		return found, 0, err
	}
	disks := slices.DeleteFunc(nodes[0].Disks, func(disk admin.Disk) bool { return disk.Tag == ops.LogDisk })
	i := slices.IndexFunc(disks, func(disk admin.Disk) bool { return disk.Tag == tag })
	if i < 0 {
		return found, 0, d.WouldFail(fmt.Sprintf("%s has no disk %q", d.Text(0), tag), "node disk "+d.Text(0)+" shows its disks")
	}
	return disks[i], len(disks) - 1, nil
}

func (d diskCheck) addDisk(ctx context.Context, a *admin.Admin, _ *cli.Plan) error {
	_, err := a.Disks(ctx, d.node.Name)
	return err
}

func (d diskCheck) removeDisk(ctx context.Context, a *admin.Admin, _ *cli.Plan) error {
	disk, others, err := d.disk(ctx, a, d.Text(1))
	switch {
	case err != nil:
		return err
	case disk.State == ops.DiskFailed && !d.FlagOn("give-up") && disk.Leaders+disk.Followers > 0:
		return d.WouldFail("disk "+disk.Tag+" has failed, so its replicas cannot be moved", "mount it again, or add --give-up")
	case disk.State != ops.DiskFailed && others == 0:
		return d.WouldFail(disk.Tag+" is the last disk of "+d.Text(0), "add another disk with node add_disk")
	}
	return nil
}

func (d diskCheck) moveToDisk(ctx context.Context, a *admin.Admin, s *admin.Shard) error {
	switch disk, _, err := d.disk(ctx, a, d.Text(2)); {
	case err != nil:
		return err
	case disk.State == ops.DiskFailed || disk.State == ops.DiskRemoving:
		return d.WouldFail("disk "+disk.Tag+" does not accept replicas: its state is "+disk.State, "node disk "+d.Text(0)+
			" shows its disks")
	case s.Leader != d.node.Name && !slices.Contains(s.Followers, d.node.Name):
		return d.WouldFail(d.Text(0)+" has no replica of "+d.Text(1), "node disk "+d.Text(0)+" --shards shows its replicas")
	}
	return nil
}
