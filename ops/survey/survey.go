// Package survey asks the servers of a cluster for what package ops judges. The shell
// and the console get all that they know of a cluster from here.
//
// Data comes from typed admin calls, from text commands (command.go) and from the servers' /metrics
// pages. Servers are queried in parallel. The failure of one is recorded in its ops.Server.Err and
// does not fail the survey.
package survey

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metrics"
)

// LookTimeout bounds the look at one server: a dead one must not hold up the rest.
const LookTimeout = 2 * time.Second

// Detail is what to ask for beside tables, nodes and their replicas.
type Detail struct{ Disks, Metrics bool }

// Look takes a snapshot of the nodes and the available tables. It has no placement of shards, which
// Cluster.FindShards adds, and nothing about the meta servers.
func Look(ctx context.Context, a *admin.Admin, want Detail) (*ops.Cluster, error) {
	nodes, err := Nodes(ctx, a, want)
	if err != nil {
		return nil, err
	}
	return withTables(ctx, a, &ops.Cluster{At: time.Now(), Nodes: nodes})
}

// LookLimited returns a snapshot for a caller who may not list nodes. It contains only the tables
// on which the caller has rights.
func (c Cluster) LookLimited(ctx context.Context) (*ops.Cluster, error) {
	return withTables(ctx, c.Admin, &ops.Cluster{At: time.Now(), Limited: true})
}

func withTables(ctx context.Context, a *admin.Admin, c *ops.Cluster) (*ops.Cluster, error) {
	tables, err := a.ListTables(ctx, admin.StatusAvailable)
	for _, t := range tables {
		c.Tables = append(c.Tables, tableOf(&t))
	}
	return c, err
}

func tableOf(t *admin.Table) ops.Table {
	out := ops.Table{ID: t.ID, Name: t.Name, Model: cmp.Or(t.Envs[setting.ModelName], "records"), Partitions: t.Partitions, Replicas: t.Replicas}
	if v, _ := setting.Parse(t.Envs); v.Changes.Keep == 0 { // what does not parse is not in force
		out.IdleArchive = v.Changes.Archive
	} else {
		out.Archive = v.Changes.Archive
	}
	if out.Model == "ordered" {
		out.KeyOrder = cmp.Or(t.Envs[setting.KeyOrderName], "hierarchical")
	}
	out.Created = t.Created
	all, _ := setting.ParseDuplications(t.Envs[setting.DuplicateTo]) // most tables have none
	for _, d := range all {
		if d.Paused {
			out.PausedTo = append(out.PausedTo, strings.Join(d.Metas, ","))
		}
	}
	return out
}

// FindShards adds the placement of all shards to now, with a single call to the meta servers. If
// that fails, as it does on Apache Pegasus, it asks for the routing of each table and treats each
// partition as a shard. now.Shards then stays nil, and further errors go into Table.PlacesErr.
func (c Cluster) FindShards(ctx context.Context, now *ops.Cluster) {
	shards, err := c.Shards(ctx, "")
	now.Shards = shards
	for i := range now.Tables {
		t := &now.Tables[i]
		if err == nil {
			t.Places = ops.PlacementsOf(t, shards)
			continue
		}
		routing, err := c.Admin.QueryTable(ctx, t.Name)
		t.Places, t.PlacesErr = Places(routing), err
	}
}

// Nodes lists the replica servers and queries the living ones in parallel. A node's failure goes
// into its Err. If ctx ends, that is returned as an error, so that the nodes are not blamed for it.
func Nodes(ctx context.Context, a *admin.Admin, want Detail) ([]*ops.Node, error) {
	list, err := a.ListNodes(ctx)
	if err != nil {
		return nil, err
	}
	nodes := make([]*ops.Node, len(list))
	for i, n := range list {
		nodes[i] = &ops.Node{Server: ops.Server{Addr: n.Addr}, Alive: n.Alive}
	}
	AtOnce(ctx, nodes, func(ctx context.Context, n *ops.Node) {
		if n.Alive {
			look(ctx, a, n, want)
		}
	})
	return nodes, ctx.Err()
}

// AtOnce calls f for all servers in parallel and waits for every call. Their context ends after
// LookTimeout. f needs no lock as long as it writes only to its own server.
func AtOnce[S any](ctx context.Context, servers []S, f func(context.Context, S)) {
	ctx, cancel := context.WithTimeout(ctx, LookTimeout)
	defer cancel()
	var group sync.WaitGroup
	for _, s := range servers {
		group.Go(func() { f(ctx, s) })
	}
	group.Wait()
}

// look fills in n and keeps the first error in n.Err. Latency covers only the status call.
func look(ctx context.Context, a *admin.Admin, n *ops.Node, want Detail) {
	begin := time.Now()
	state, err := a.NodeState(ctx, n.Addr)
	n.At = time.Now()
	n.Latency, n.Version, n.Replicas, n.Err = n.At.Sub(begin), state.Version, state.Replicas, err
	if want.Disks {
		disks, err := a.QueryDisks(ctx, n.Addr, "")
		for _, d := range disks {
			n.Disks = append(n.Disks, ops.Disk{Tag: d.Tag, Dir: d.Dir, State: d.State, Trouble: d.Trouble, Capacity: d.CapacityMB << 20, Free: d.FreeMB << 20})
			if d.Tag != ops.LogDisk {
				n.Capacity += d.CapacityMB << 20
				n.Free += d.FreeMB << 20
			}
		}
		n.Err = cmp.Or(n.Err, err)
	}
	if want.Metrics {
		n.Metrics, err = fetchMetrics(ctx, a.Client(), n.Addr)
		n.Err = cmp.Or(n.Err, err)
	}
}

// Places turns the routing of a table into a report.
func Places(r admin.Routing) (places []ops.Placement) {
	for _, p := range r.Partitions {
		places = append(places, ops.Placement{Index: p.Index, Leader: p.Leader, Followers: p.Followers, Replicas: p.Replicas})
	}
	return places
}

// maxMetrics bounds what a server may send: a large node has some ten thousand lines.
const maxMetrics = 16 << 20

// fetchMetrics scrapes a server. The result is stamped with the local time, so rates do not depend
// on the server's clock. Anything beyond maxMetrics is ignored.
func fetchMetrics(ctx context.Context, c *client.Client, addr string) (metrics.Set, error) {
	resp, err := c.HTTPGet(ctx, addr, "/metrics")
	if err != nil {
		return metrics.Set{}, fmt.Errorf("metrics: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return metrics.Set{}, fmt.Errorf("metrics: %s answers %s", addr, resp.Status)
	}
	return metrics.Parse(time.Now(), io.LimitReader(resp.Body, maxMetrics))
}

// idle returns why a running meta server is not serving its replica of the catalog. The text is
// that of its /readyz page, or else the error of the replica. The result is empty if the server
// takes part, or if its status cannot be had.
func (c Cluster) idle(ctx context.Context, addr string) string {
	state, err := c.Admin.NodeState(ctx, addr)
	takesPart := func(r *arion.ReplicaReport) bool { return r.State == arion.ReplicaState_SERVING }
	if err != nil || len(state.Replicas) == 0 || slices.ContainsFunc(state.Replicas, takesPart) {
		return ""
	}
	resp, err := c.Admin.Client().HTTPGet(ctx, addr, "/readyz")
	if err != nil {
		return state.Replicas[0].Error
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxReason))
	return cmp.Or(strings.TrimSpace(string(text)), state.Replicas[0].Error)
}

// maxReason bounds what a server says of itself.
const maxReason = 4096
