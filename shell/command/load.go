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

// chosen tells which shards, as 2.7, belong to the first argument: a table or
// one shard of it. Without an argument all do. Servers would take ids only, and
// those without a replica would refuse.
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

func runRates(ctx context.Context, c *verbRun) error {
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		chosen, err := c.chosen(ctx, a)
		if err != nil {
			return err
		}
		var all []ops.Traffic
		err = c.askReplicas(ctx, a, "replica.rates", func(node string, text []byte) error {
			var list []ops.Traffic
			err := json.Unmarshal(text, &list)
			for _, r := range list {
				if r.Node = node; r.Leader && chosen(r.Shard) {
					all = append(all, r)
				}
			}
			return err
		})
		if err != nil {
			return err
		}
		if len(c.args) == 0 {
			all = ops.ByTable(all)
		}
		slices.SortStableFunc(all, func(x, y ops.Traffic) int { return cmp.Compare(y.Reads+y.Writes, x.Reads+x.Writes) })
		r := c.open(render.Columns("table", "shard", "leader", "reads", "writes", "read_bytes", "write_bytes"), nil)
		for _, x := range all {
			err := r.Row(x.Table, orNil(x.Shard), orNil(x.Node), render.Rate(x.Reads), render.Rate(x.Writes), render.Size(x.ReadBytes), render.Size(x.WriteBytes))
			if err != nil {
				return err
			}
		}
		return c.done(render.Summary{})
	})
}

func runHotKeys(ctx context.Context, c *verbRun) error {
	type hot struct {
		Shard   string  `json:"shard"`
		Kind    string  `json:"kind"`
		HashKey string  `json:"hash_key"`
		Share   float64 `json:"share"`
		Recent  float64 `json:"recent_requests"`
		node    string
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		chosen, err := c.chosen(ctx, a)
		if err != nil {
			return err
		}
		var all []hot
		err = c.askReplicas(ctx, a, "replica.hot-keys", func(node string, text []byte) error {
			var list []hot
			err := json.Unmarshal(text, &list)
			for _, h := range list {
				if h.node = node; chosen(h.Shard) {
					all = append(all, h)
				}
			}
			return err
		})
		if err != nil {
			return err
		}
		slices.SortStableFunc(all, func(x, y hot) int { return cmp.Compare(y.Recent, x.Recent) })
		r := c.open(render.Columns("shard", "kind", "hash_key", "share_percent", "requests", "node"), nil)
		for _, h := range all {
			// The server has escaped the key already.
			if err := r.Row(h.Shard, h.Kind, c.shownKey(h.HashKey), int(100*h.Share), int64(h.Recent), h.node); err != nil {
				return err
			}
		}
		return c.done(render.Summary{})
	})
}

// shownKey is a record's key as a report about load may show it.
func (c *verbRun) shownKey(key string) string {
	if c.session.HideKeys {
		return "(hidden)"
	}
	return key
}

func runHotClients(ctx context.Context, c *verbRun) error {
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		chosen, err := c.chosen(ctx, a)
		if err != nil {
			return err
		}
		var all []ops.HotClient
		err = c.askReplicas(ctx, a, "replica.hot-clients", func(_ string, text []byte) error {
			var list []ops.HotClient
			err := json.Unmarshal(text, &list)
			all = append(all, slices.DeleteFunc(list, func(h ops.HotClient) bool { return !chosen(h.Shard) })...)
			return err
		})
		if err != nil {
			return err
		}
		slices.SortStableFunc(all, func(x, y ops.HotClient) int { return cmp.Compare(y.Requests, x.Requests) })
		r := c.open(render.Columns("shard", "client", "share_percent", "requests"), nil)
		for _, h := range all {
			if err := r.Row(h.Shard, h.Client, int(100*h.Share), int64(h.Requests)); err != nil {
				return err
			}
		}
		return c.done(render.Summary{})
	})
}
