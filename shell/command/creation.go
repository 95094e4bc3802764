package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
)

// wholeTimeout is how long create waits for all replicas before it settles for a table that serves.
// A replica that was placed on a server that has just died will not come up until it is replaced.
const wholeTimeout = 3 * time.Second

// createToFit is create, but settles for one replica on a cluster that cannot have more, unless the
// user has named a number. It asks for the usual number first, because the meta servers then wait for
// nodes that are still starting.
func (c *verbRun) createToFit(ctx context.Context, name string, o admin.CreateOptions) (id int32, whole bool, err error) {
	id, whole, err = c.create(ctx, name, o)
	var refused *admin.Error
	if c.flags.Changed("replica_count") || !errors.As(err, &refused) ||
		!unexplained(refused) && !errors.Is(err, admin.ErrTableExists) || !c.standalone(ctx) {
		return id, whole, err
	}
	o.Replicas = 1
	if id, whole, err = c.create(ctx, name, o); err == nil {
		_, _ = fmt.Fprintln(c.session.Printer.Err, "the table has one replica, because this cluster has one replica server: its records are lost with that disk")
	}
	return id, whole, err
}

// standalone reports whether the cluster has a single replica server, on loopback, as the packaged
// settings have it. A server with another address may be the first of several machines.
func (c *verbRun) standalone(ctx context.Context) bool {
	var nodes []admin.Node
	err := c.administerFor(ctx, c.session.Timeout, func(ctx context.Context, a *admin.Admin) (err error) {
		nodes, err = a.ListNodes(ctx)
		return err
	})
	if err != nil || len(nodes) != 1 {
		return false
	}
	addr, err := netip.ParseAddrPort(nodes[0].Addr)
	return err == nil && addr.Addr().IsLoopback()
}

// create creates a table and waits until it serves requests. whole reports whether all its replicas
// are running too. On a busy cluster the request may time out while the creation goes on, so after
// a timeout create looks for a table of the requested shape and keeps waiting if there is one.
func (c *verbRun) create(ctx context.Context, name string, o admin.CreateOptions) (id int32, whole bool, err error) {
	err = c.administerFor(ctx, createCalls*c.session.Timeout, func(ctx context.Context, a *admin.Admin) error {
		id, err = a.CreateTable(ctx, name, o)
		return err
	})
	if errors.Is(err, client.ErrTimeout) {
		if t := c.underway(ctx, name); t != nil && isAsAsked(t, o) {
			id, err = t.ID, nil
		}
	}
	if err != nil {
		return 0, false, err
	}
	ready := func(ctx context.Context, a *admin.Admin) error { return a.WaitReady(ctx, name) }
	err = c.administerFor(ctx, wholeTimeout, ready)
	if errors.Is(err, client.ErrTimeout) {
		if t := c.underway(ctx, name); t != nil && t.Status == admin.StatusAvailable {
			return id, false, nil
		}
		err = c.administerFor(ctx, createTimeout, ready)
	}
	return id, err == nil, c.unfinished(ctx, name, err)
}

// isAsAsked reports whether t has the partitions, replicas and model of the request. Other settings
// are not compared.
func isAsAsked(t *admin.Table, o admin.CreateOptions) bool {
	return t.Partitions == o.Partitions && t.Replicas == o.Replicas &&
		cmp.Or(t.Envs[setting.ModelName], modelRecords) == cmp.Or(o.Envs[setting.ModelName], modelRecords)
}

// underway returns the table of that name in any state but dropped. It returns nil if there is none
// or the lookup fails.
func (c *verbRun) underway(ctx context.Context, name string) (found *admin.Table) {
	_ = c.administerFor(ctx, c.session.Timeout, func(ctx context.Context, a *admin.Admin) error {
		tables, err := a.ListTables(ctx, admin.StatusUnknown)
		for i, t := range tables {
			if t.Name == name && t.Status != admin.StatusDropped {
				found = &tables[i]
			}
		}
		return err
	})
	return found
}

// unfinished translates an error from waiting for a new table. The creation was accepted by then,
// so "not found" means that the meta servers gave it up, and a timeout that it is still going on.
func (c *verbRun) unfinished(ctx context.Context, name string, err error) error {
	switch {
	case errors.Is(err, client.ErrTableNotFound):
		return &refusal{exit: ExitFailed, code: "GIVEN_UP", what: "create table " + quoted(name),
			cause: "its partitions made no progress for a minute, and the meta servers took it away again",
			try:   "doctor and node list show what is wrong with the replica servers; then create it again"}
	case errors.Is(err, client.ErrTimeout) && ctx.Err() == nil:
		if t := c.underway(ctx, name); t != nil {
			return &refusal{exit: ExitInDoubt, code: "UNFINISHED", what: "create table " + quoted(name),
				cause: fmt.Sprintf("it is %s, and not all of its replicas are at work yet; that goes on without this command", t.Status),
				try:   "table list -s all shows when it is available, table show " + quoted(name) + " its replicas"}
		}
	}
	return c.afterStart(err, "table "+quoted(name)+" is being created, but was not seen to serve", "table list -s all shows when it is available")
}
