package tables

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
)

// wholeTimeout is how long the create command waits for all replicas of a new table to start. After that, the
// command succeeds if the table is available, even with some replicas missing. The wait is limited because a
// replica that was assigned to a failed server does not start until it is replaced.
const wholeTimeout = 3 * time.Second

// planForExisting returns the plan of create for a table that exists with the requested shape and model. The meta
// servers compare nothing else, so the settings are compared here, as admin.CreateTable does after their reply.
func planForExisting(c *cli.Run, t *admin.Table, o admin.CreateOptions) (cli.Plan, error) {
	if differences := o.Differences(*t); len(differences) > 0 {
		return cli.Plan{}, c.WouldFail("table "+cli.Quoted(t.Name)+" exists with "+strings.Join(differences, "; "),
			"use envs set to change its settings")
	}
	return cli.Plan{Act: fmt.Sprintf("leave table %s unchanged, because it already exists with %s of %s",
		cli.Quoted(t.Name), plural.Count(t.Partitions, "partition"), plural.Count(t.Replicas, "replica"))}, nil
}

// onlyAsGiven fills in the options that the user did not specify, and returns the result. It takes the missing
// partition count and replica count from the existing table. The partition count is copied only if the data
// models match. If there is no existing table (nil), o is returned unchanged.
func onlyAsGiven(c *cli.Run, o admin.CreateOptions, existing *admin.Table) admin.CreateOptions {
	if existing != nil && !c.Flags.Changed("partition_count") && existing.Model() == cmp.Or(o.Envs[setting.ModelName], cli.ModelRecords) {
		o.Partitions = existing.Partitions
	}
	if existing != nil && !c.Flags.Changed("replica_count") {
		o.Replicas = existing.Replicas
	}
	return o
}

// createToFit is like createTable, but retries with one replica if the cluster is a standalone server and the
// user did not specify a replica count. It tries the default replica count first, because that request makes the
// meta servers wait for any nodes that are still starting.
func createToFit(ctx context.Context, c *cli.Run, name string, o admin.CreateOptions) (id int32, whole bool, err error) {
	id, whole, err = createTable(ctx, c, name, o)
	var refused *admin.Error
	if c.Flags.Changed("replica_count") || !errors.As(err, &refused) ||
		!cli.Unexplained(refused) && !errors.Is(err, admin.ErrTableExists) || !standalone(ctx, c) {
		return id, whole, err
	}
	o.Replicas = 1
	id, whole, err = createTable(ctx, c, name, o)
	if err == nil && !c.Previews() {
		_, _ = fmt.Fprintln(c.Session.Printer.Err, "the table has only one replica, because this cluster has one "+
			"replica server: if that server's disk fails, the records are lost")
	}
	return id, whole, err
}

// standalone reports whether the cluster has a single replica server that listens on loopback, as in the
// packaged default configuration. A single server with any other address may be the first of several
// machines.
func standalone(ctx context.Context, c *cli.Run) bool {
	var nodes []admin.Node
	err := c.AdministerFor(ctx, c.Session.Timeout, func(ctx context.Context, a *admin.Admin) (err error) {
		nodes, err = a.ListNodes(ctx)
		return err
	})
	if err != nil || len(nodes) != 1 {
		return false
	}
	addr, err := netip.ParseAddrPort(nodes[0].Addr)
	return err == nil && addr.Addr().IsLoopback()
}

// createTable creates a table and waits until the table serves requests. The boolean result is true if all of
// the table's replicas are running too.
//
// On a busy cluster, the request may time out although the creation continues. After a timeout, createTable
// therefore looks for a table that matches the request, and keeps waiting if it finds one.
func createTable(ctx context.Context, c *cli.Run, name string, o admin.CreateOptions) (id int32, whole bool, err error) {
	err = c.AdministerFor(ctx, createCalls*c.Session.Timeout, func(ctx context.Context, a *admin.Admin) error {
		id, err = a.CreateTable(ctx, name, o)
		return err
	})
	if errors.Is(err, client.ErrTimeout) {
		if t := findLiveTable(ctx, c, name); t != nil && matchesRequest(t, o) {
			id, err = t.ID, nil
		}
	}
	if err != nil {
		return 0, false, err
	}
	ready := func(ctx context.Context, a *admin.Admin) error { return a.WaitReady(ctx, name) }
	err = c.AdministerFor(ctx, wholeTimeout, ready)
	if errors.Is(err, client.ErrTimeout) {
		if t := findLiveTable(ctx, c, name); t != nil && t.Status == admin.StatusAvailable {
			return id, false, nil
		}
		err = c.AdministerFor(ctx, createTimeout, ready)
	}
	return id, err == nil, unfinished(ctx, c, name, err)
}

// matchesRequest reports whether t has the partition count, replica count and model requested in o. Other settings
// are not compared.
func matchesRequest(t *admin.Table, o admin.CreateOptions) bool {
	return t.Partitions == o.Partitions && t.Replicas == o.Replicas &&
		t.Model() == cmp.Or(o.Envs[setting.ModelName], cli.ModelRecords)
}

// listTables lists the tables with status s, under the command timeout.
func listTables(ctx context.Context, c *cli.Run, s admin.Status) (tables []admin.Table, err error) {
	err = c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		tables, err = a.ListTables(ctx, s)
		return err
	})
	return tables, err
}

// findLiveTable returns the table with the given name in any state except dropped. It returns nil if there is no
// such table or the lookup fails.
func findLiveTable(ctx context.Context, c *cli.Run, name string) (found *admin.Table) {
	tables, _ := listTables(ctx, c, admin.StatusUnknown)
	for _, t := range tables {
		if t.Name == name && t.Status != admin.StatusDropped {
			found = &t
		}
	}
	return found
}

// unfinished explains an error that occurred while waiting for a new table to become ready. At that point, the
// meta servers have already accepted the request. A "not found" error therefore means that they have abandoned
// the creation, and a timeout means that the creation is still in progress.
func unfinished(ctx context.Context, c *cli.Run, name string, err error) error {
	switch {
	case errors.Is(err, client.ErrTableNotFound):
		return &cli.Refusal{Exit: cli.ExitFailed, Code: "GIVEN_UP", What: "create table " + cli.Quoted(name),
			Cause: "its partitions made no progress for a minute, so the meta servers dropped the table",
			Try:   "run doctor and node list to find the problem with the replica servers, then create the table again"}
	case errors.Is(err, client.ErrTimeout) && ctx.Err() == nil:
		if t := findLiveTable(ctx, c, name); t != nil {
			return &cli.Refusal{Exit: cli.ExitInDoubt, Code: "UNFINISHED", What: "create table " + cli.Quoted(name),
				Cause: fmt.Sprintf(
					"the table has status %s, and some replicas are not running yet; creation continues in the background", t.Status),
				Try: "table list -s all shows when it is available, and table show " + cli.Quoted(name) + " shows its replicas"}
		}
	}
	return c.AfterStart(err, "table "+cli.Quoted(name)+" is being created, but its availability could not be confirmed",
		"table list -s all shows when it is available")
}
