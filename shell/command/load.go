package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/survey"
	"github.com/arionkv/arion/shell/render"
)

// loadVerbs show what the nodes measure themselves, all the time.
func loadVerbs() []verb {
	return []verb{
		{
			use: "table rates [table[.shard]]", short: "show reads and writes per second of tables, or of the shards of one",
			example: "table rates\ntable rates temp --sort -writes",
			max:     1, run: runRates, related: []string{"table stat", "hot_keys", "top"},
		}, {
			use: "hot_keys [table[.shard]]", short: "show the hash keys used most in the last seconds",
			example: "hot_keys\nhot_keys temp --like write\nhot_keys temp.1",
			max:     1, run: runHotKeys, related: []string{"detect_hotkey", "table rates"},
		}, {
			use: "hot_clients [table[.shard]]", short: "show the machines that sent most requests in the last seconds",
			example: "hot_clients\nhot_clients temp.1",
			max:     1, run: runHotClients, related: []string{"hot_keys", "slow_log"},
		}, {
			use: "slow_log [table[.shard]]", short: "show the last slow requests, newest first, with their hash keys and where the time went",
			example: "slow_log\nslow_log temp --like put\nslow_log temp.1 --sort -took_ms",
			max:     1, run: runSlowLog, related: []string{"envs set", "hot_keys", "doctor"},
		},
	}
}

// askReplicas runs a text command that answers with a JSON list on every living
// replica server, and hands each answer to f.
//
// The servers are queried in parallel, but f is called sequentially. The failure of any one server
// fails the whole call.
func (c *verbRun) askReplicas(ctx context.Context, a *admin.Admin, command string, f func(node string, text []byte) error) error {
	nodes, err := a.ListNodes(ctx)
	if err != nil {
		return err
	}
	var servers []server
	for _, n := range nodes {
		if n.Alive {
			servers = append(servers, server{"replica-server", n.Addr})
		}
	}
	for _, x := range ask(ctx, a, servers, command, nil) {
		if x.err != nil {
			return x.err
		}
		if err := f(x.addr, []byte(x.text)); err != nil {
			return &survey.Refusal{Text: fmt.Sprintf("%s answers %s with something else than a list", x.addr, command), Try: "server_info shows the versions"}
		}
	}
	return nil
}

// chosen returns a predicate on shard names such as "2.7" that selects the table or shard named by
// the first argument, or everything if there is none. The shell filters because replica servers
// accept only IDs and reject those of which they have no replica.
func (c *verbRun) chosen(ctx context.Context, a *admin.Admin) (func(shard string) bool, error) {
	if len(c.args) == 0 {
		return func(string) bool { return true }, nil
	}
	t, err := a.GetTable(ctx, c.text(0))
	if err == nil {
		return func(shard string) bool { return strings.HasPrefix(shard, strconv.Itoa(int(t.ID))+".") }, nil
	}
	if !errors.Is(err, client.ErrTableNotFound) || !strings.Contains(c.text(0), ".") {
		return nil, err
	}
	s, err := c.namedShard(ctx, a, c.text(0))
	return func(shard string) bool { return shard == s.Name }, err
}

// gather asks every living replica server for a JSON list, and joins the items whose shard the
// first argument chooses. place gives the shard of an item, and may note the node in it.
func gather[T any](ctx context.Context, c *verbRun, command string, place func(item *T, node string) (shard string)) (all []T, err error) {
	err = c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		chosen, err := c.chosen(ctx, a)
		if err != nil {
			return err
		}
		return c.askReplicas(ctx, a, command, func(node string, text []byte) error {
			var list []T
			err := json.Unmarshal(text, &list)
			for _, item := range list {
				if chosen(place(&item, node)) {
					all = append(all, item)
				}
			}
			return err
		})
	})
	return all, err
}

// runRates shows the busiest tables or shards first. Only leaders count, so that a shard has one
// row and not one for each replica.
func runRates(ctx context.Context, c *verbRun) error {
	all, err := gather(ctx, c, "replica.rates", func(x *ops.Traffic, node string) string { x.Node = node; return x.Shard })
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(x ops.Traffic) bool { return !x.Leader })
	if len(c.args) == 0 {
		all = ops.ByTable(all)
	}
	slices.SortStableFunc(all, func(x, y ops.Traffic) int { return cmp.Compare(y.Reads+y.Writes, x.Reads+x.Writes) })
	c.columnsWithFormer([]string{"partition"}, "table", "shard", "leader", "reads", "writes", "read_bytes", "write_bytes")
	for _, x := range all {
		c.row(x.Table, orNil(x.Shard), orNil(x.Node), render.Rate(x.Reads), render.Rate(x.Writes), render.Size(x.ReadBytes), render.Size(x.WriteBytes), orNil(x.Shard))
	}
	return c.done(render.Summary{})
}

// runHotKeys sorts by the number of requests rather than by the share, so that the only key of a
// quiet shard does not come first.
func runHotKeys(ctx context.Context, c *verbRun) error {
	type hot struct {
		Shard   string  `json:"shard"`
		Kind    string  `json:"kind"`
		HashKey string  `json:"hash_key"` // escaped by the server
		Share   float64 `json:"share"`
		Recent  float64 `json:"recent_requests"`
		node    string
	}
	all, err := gather(ctx, c, "replica.hot-keys", func(h *hot, node string) string { h.node = node; return h.Shard })
	if err != nil {
		return err
	}
	slices.SortStableFunc(all, func(x, y hot) int { return cmp.Compare(y.Recent, x.Recent) })
	c.columnsWithFormer([]string{"partition_id"}, "shard", "kind", "hash_key", "share_percent", "requests", "node")
	for _, h := range all {
		c.row(h.Shard, h.Kind, c.shownKey(h.HashKey), int(100*h.Share), int64(h.Recent), h.node, h.Shard)
	}
	return c.done(render.Summary{})
}

// shownKey hides a key if the session may not see records. That happens before the row is built, so
// that --like and --sort cannot reveal it either.
func (c *verbRun) shownKey(key string) string {
	if c.session.HideKeys {
		return "(hidden)"
	}
	return key
}

func runHotClients(ctx context.Context, c *verbRun) error {
	all, err := gather(ctx, c, "replica.hot-clients", func(h *ops.HotClient, _ string) string { return h.Shard })
	if err != nil {
		return err
	}
	slices.SortStableFunc(all, func(x, y ops.HotClient) int { return cmp.Compare(y.Requests, x.Requests) })
	c.columns("shard", "client", "share_percent", "requests")
	for _, h := range all {
		c.row(h.Shard, h.Client, int(100*h.Share), int64(h.Requests))
	}
	return c.done(render.Summary{})
}

// runSlowLog merges the slow requests of all nodes, newest first. Each node stamps them with its
// own clock, so the order across nodes is only as exact as their clocks.
func runSlowLog(ctx context.Context, c *verbRun) error {
	all, err := gather(ctx, c, "replica.slow-log", func(s *ops.SlowRequest, node string) string { s.Node = node; return s.Shard })
	if err != nil {
		return err
	}
	slices.SortStableFunc(all, func(x, y ops.SlowRequest) int { return cmp.Compare(y.UnixMS, x.UnixMS) })
	c.columns("time", "shard", "partition", "request", "hash_key", "took_ms", "stages_ms", "client", "node")
	for _, s := range all {
		c.row(time.UnixMilli(s.UnixMS), s.Shard, s.Partition, s.Request, c.shownKey(s.HashKey), s.TookMS, s.Stages, s.Client, s.Node)
	}
	return c.done(render.Summary{})
}
