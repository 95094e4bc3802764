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

// Snapshot is the state that the servers of a cluster report at one point in time. The servers are queried in
// parallel, and a failure to query one is recorded in that server's Err field. Package ops computes sizes
// from one snapshot, and rates and latencies from two.
type Snapshot = ops.Cluster

// Detail selects what a snapshot includes in addition to tables, nodes and their replicas.
type Detail struct {
	Disks, Metrics bool // the disks and metrics of each node
	Settings       bool // the settings of each node
	Shards         bool // the placement of each table's shards, according to the meta servers
}

// Snapshot returns the state of the nodes and the available tables. It does not include the meta servers.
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

// countEnv is a setting that is present on a table while its replica count is changing.
const countEnv = "max_replica_count.update"

func (t Table) report() ops.Table {
	out := ops.Table{ID: t.ID, Name: t.Name, Model: t.Model(), Partitions: t.Partitions, Replicas: t.Replicas, Created: t.Created}
	out.LeaderZones = setting.LeaderZonesOf(t.Envs)
	out.CountChanging = t.Envs[countEnv] != ""
	if v, _ := setting.Parse(t.Envs); v.Changes.Keep == 0 { // a setting that cannot be parsed has no effect
		out.IdleArchive = v.Changes.Archive
	} else {
		out.Archive = v.Changes.Archive
	}
	if out.Model == "ordered" {
		out.KeyOrder = cmp.Or(t.Envs[setting.KeyOrderName], "hierarchical")
	}
	all, _ := duplicationsOf(&t) // a setting that cannot be parsed has no effect
	for _, d := range all {
		if d.Paused {
			out.PausedTo = append(out.PausedTo, strings.Join(d.Metas, ","))
		}
	}
	return out
}

// findShards adds the placement of all shards to the snapshot, using a single call to the meta servers. If that
// call fails, as it does on Apache Pegasus, findShards queries the routing of each table and treats each
// partition as a shard. In that case the snapshot's Shards field stays nil, and routing errors are stored in
// Table.PlacesErr.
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

// NodeReports lists the replica servers and queries the live ones in parallel. A failure to query a node is
// stored in that node's Err. If ctx is done, NodeReports also returns the context's error, so that the
// failures are not attributed to the nodes.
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

// queryNode collects the report of one node, and stores the first error in the result's Err. Latency measures
// only the status call.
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
	if n.Err == nil { // otherwise the node is already reported as unresponsive
		n.Unexamined = omitted.list
	}
	return n
}

// overdueTasks fetches a server's overdue background tasks, if its metrics show that it has any.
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

// fetchSettings returns a server's settings, keyed by name.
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

// maxMetrics is the maximum number of bytes that are read from a server's response. A large node has about
// ten thousand lines of metrics.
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
