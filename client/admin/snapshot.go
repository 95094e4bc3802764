package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metrics"
)

// Snapshot is what the servers of a cluster report at one moment. They are asked in parallel, and the
// failure of one is recorded in its field Err. Package ops computes sizes from one snapshot, and rates and
// latencies from two.
type Snapshot = ops.Cluster

// Detail is what to ask for beside tables, nodes and their replicas.
type Detail struct {
	Disks, Metrics bool // of each node
	Settings       bool // of each node
	Shards         bool // where the meta servers see those of each table
}

// Snapshot describes the nodes and the available tables, and not the meta servers.
func (a *Admin) Snapshot(ctx context.Context, want Detail) (*Snapshot, error) {
	nodes, err := a.NodeReports(ctx, want)
	if err != nil {
		return nil, err
	}
	now := &Snapshot{At: time.Now(), Nodes: nodes}
	if err = a.findTables(ctx, now); err == nil && want.Shards {
		a.findShards(ctx, now)
	}
	return now, err
}

func (a *Admin) findTables(ctx context.Context, now *Snapshot) error {
	tables, err := a.ListTables(ctx, StatusAvailable)
	for _, t := range tables {
		now.Tables = append(now.Tables, t.report())
	}
	return err
}

// countEnv is the setting that a table carries while its replica count changes.
const countEnv = "max_replica_count.update"

func (t Table) report() ops.Table {
	out := ops.Table{ID: t.ID, Name: t.Name, Model: t.Model(), Partitions: t.Partitions, Replicas: t.Replicas, Created: t.Created}
	out.LeaderZones = setting.LeaderZonesOf(t.Envs)
	out.CountChanging = t.Envs[countEnv] != ""
	if v, _ := setting.Parse(t.Envs); v.Changes.Keep == 0 { // what does not parse is not in force
		out.IdleArchive = v.Changes.Archive
	} else {
		out.Archive = v.Changes.Archive
	}
	if out.Model == "ordered" {
		out.KeyOrder = cmp.Or(t.Envs[setting.KeyOrderName], "hierarchical")
	}
	all, _ := duplicationsOf(&t) // what does not parse is not in force
	for _, d := range all {
		if d.Paused {
			out.PausedTo = append(out.PausedTo, strings.Join(d.Metas, ","))
		}
	}
	return out
}

// findShards adds the placement of all shards to now, with a single call to the meta servers. If
// that fails, as it does on Apache Pegasus, it asks for the routing of each table and treats each
// partition as a shard. now.Shards then stays nil, and further errors go into Table.PlacesErr.
func (a *Admin) findShards(ctx context.Context, now *Snapshot) {
	shards, err := a.Shards(ctx, "")
	now.Shards = shards
	var omitted omissions
	omitted.note("shard states", err)
	now.Unexamined = append(now.Unexamined, omitted.list...)
	for i := range now.Tables {
		t := &now.Tables[i]
		if err == nil {
			t.Places = ops.PlacementsOf(t, shards)
			continue
		}
		routing, err := a.QueryTable(ctx, t.Name)
		t.Places, t.PlacesErr = routing.Places(), err
	}
}

// NodeReports lists the replica servers and queries the living ones in parallel. A node's failure goes
// into its Err. If ctx ends, that is returned as an error, so that the nodes are not blamed for it.
func (a *Admin) NodeReports(ctx context.Context, want Detail) ([]*ops.Node, error) {
	list, err := a.NamedNodes(ctx)
	if err != nil {
		return nil, err
	}
	return inParallel(list, func(n NamedNode) *ops.Node {
		report := a.queryNode(ctx, n.Node, want)
		report.Name = n.Name
		return report
	}), ctx.Err()
}

// queryNode keeps the first error in the result's Err. Latency covers only the status call.
func (a *Admin) queryNode(ctx context.Context, listed Node, want Detail) *ops.Node {
	n := &ops.Node{Server: ops.Server{Addr: listed.Addr}, Alive: listed.Alive}
	if !n.Alive {
		return n
	}
	ctx, cancel := context.WithTimeout(ctx, a.probeTimeout(ctx))
	defer cancel()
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
		n.Metrics, err = fetchMetrics(ctx, a.c, n.Addr)
		n.Err = cmp.Or(n.Err, err)
	}
	var omitted omissions
	n.Overdue, err = a.overdueTasks(ctx, &n.Server)
	omitted.note("overdue background tasks", err)
	if want.Settings {
		n.Settings, err = fetchSettings(ctx, a.c, n.Addr)
		omitted.note("settings", err)
	}
	if n.Err == nil { // otherwise the node is reported as silent
		n.Unexamined = omitted.list
	}
	return n
}

// overdueTasks asks a server for its overdue tasks, if its metrics show that it has some.
func (a *Admin) overdueTasks(ctx context.Context, s *ops.Server) (overdue []ops.OverdueTask, err error) {
	if s.Metrics.Sum("arion_background_tasks_overdue") == 0 {
		return nil, nil
	}
	text, err := a.Command(ctx, s.Addr, "background-tasks", "overdue")
	if err == nil {
		err = json.Unmarshal([]byte(text), &overdue)
	}
	return overdue, err
}

// fetchSettings returns the settings of a server by name.
func fetchSettings(ctx context.Context, c *client.Client, addr string) (map[string]string, error) {
	resp, err := c.HTTPGet(ctx, addr, "/configs")
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return nil, client.ErrNotSupported
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("/configs returned %s", resp.Status)
	}
	var rows map[string]struct{ Value string }
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxMetrics)).Decode(&rows); err != nil {
		return nil, fmt.Errorf("/configs: %w", err)
	}
	settings := make(map[string]string, len(rows))
	for name, row := range rows {
		settings[name] = row.Value
	}
	return settings, nil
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
		return metrics.Set{}, fmt.Errorf("metrics: %s returned %s", addr, resp.Status)
	}
	return metrics.Parse(time.Now(), io.LimitReader(resp.Body, maxMetrics))
}
