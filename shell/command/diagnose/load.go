package diagnose

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// LoadVerbs returns the commands that show the load statistics that the nodes collect continuously.
func LoadVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "table rates [table[.shard]]",
			Short:   "show the reads and writes per second of each table, or of each shard of one table",
			Example: "table rates\ntable rates temp --sort -writes",
			Max:     1, Run: runRates, Related: []string{"table stat", "hot_keys", "top"},
		}, {
			Use: "hot_keys [table[.shard]]", Short: "show the most frequently accessed hash keys of the last few seconds",
			Example: "hot_keys\nhot_keys temp --like write\nhot_keys temp.1",
			Max:     1, Run: runHotKeys, Related: []string{"detect_hotkey", "table rates"},
		}, {
			Use:     "hot_clients [table[.shard]]",
			Short:   "show the client machines that sent the most requests in the last few seconds",
			Example: "hot_clients\nhot_clients temp.1",
			Max:     1, Run: runHotClients, Related: []string{"hot_keys", "slow_log"},
		}, {
			Use: "hot_queries [table]", Short: "rank query patterns by their total cost",
			Example: "hot_queries\nhot_queries temp --during 1s",
			Max:     1, Flags: hotQueriesFlags, Run: runHotQueries, Related: []string{"slow_log", "index list", "doctor"},
		}, {
			Use:     "slow_log [table[.shard]]",
			Short:   "show recent slow requests, newest first, with their hash keys and the time spent in each stage",
			Example: "slow_log\nslow_log temp --like put\nslow_log temp.1 --sort -took_ms",
			Max:     1, Run: runSlowLog, Related: []string{"envs set", "hot_keys", "doctor"},
		},
	}
}

// chosenShards returns a predicate on shard names, such as "2.7", that matches the table or shard named by
// the first argument, or every shard if there is no argument. The shell does the filtering because replica
// servers accept only ids, and reject the id of a shard that they do not host.
func chosenShards(ctx context.Context, c *cli.Run, a *admin.Admin) (func(shard string) bool, error) {
	if len(c.Args) == 0 {
		return func(string) bool { return true }, nil
	}
	t, err := a.GetTable(ctx, c.Text(0))
	if err == nil {
		return func(shard string) bool { return strings.HasPrefix(shard, strconv.Itoa(int(t.ID))+".") }, nil
	}
	if !errors.Is(err, client.ErrTableNotFound) || !strings.Contains(c.Text(0), ".") {
		return nil, err
	}
	s, err := a.Shard(ctx, c.Text(0))
	return func(shard string) bool { return shard == s.Name }, err
}

// gather calls the "fetch" callback, and returns the items that belong to the shards selected by the command's
// first argument. The shardOf callback must return a pointer to an item's shard field. In each returned item,
// that field is rewritten to the shard's display name, such as "users.7".
func gather[T any](ctx context.Context, c *cli.Run, fetch func(*admin.Admin, context.Context) ([]T, error), shardOf func(*T) *string) (all []T, err error) {
	err = c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		chosen, err := chosenShards(ctx, c, a)
		if err != nil {
			return err
		}
		items, err := fetch(a, ctx)
		named := c.ShardNames(ctx, a)
		for _, item := range items {
			if shard := shardOf(&item); chosen(*shard) {
				*shard = named(*shard)
				all = append(all, item)
			}
		}
		return err
	})
	return all, err
}

// runRates shows request rates, with the busiest tables or shards first. It counts only leaders, so that each
// shard has one row rather than one per replica.
func runRates(ctx context.Context, c *cli.Run) error {
	all, err := gather(ctx, c, (*admin.Admin).Traffic, func(x *admin.Traffic) *string { return &x.Shard })
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(x ops.Traffic) bool { return !x.Leader })
	if len(c.Args) == 0 {
		all = ops.ByTable(all)
	}
	slices.SortStableFunc(all, func(x, y ops.Traffic) int { return cmp.Compare(y.Reads+y.Writes, x.Reads+x.Writes) })
	c.Columns("table", "shard", "leader", "reads", "writes", "read_bytes", "write_bytes")
	for _, x := range all {
		c.Row(x.Table, cli.OrNil(x.Shard), cli.OrNil(x.Node), render.Rate(x.Reads), render.Rate(x.Writes),
			render.Size(x.ReadBytes), render.Size(x.WriteBytes))
	}
	return c.Done(render.Summary{})
}

// runHotKeys lists the hot keys, sorted by request count. It does not sort by each key's share of its shard's
// requests, because the only active key of a nearly idle shard would then come first.
func runHotKeys(ctx context.Context, c *cli.Run) error {
	all, err := gather(ctx, c, (*admin.Admin).HotKeys, func(x *admin.HotKey) *string { return &x.Shard })
	if err != nil {
		return err
	}
	slices.SortStableFunc(all, func(x, y admin.HotKey) int { return cmp.Compare(y.Requests, x.Requests) })
	c.Columns("shard", "kind", "hash_key", "share_percent", "requests", "node")
	for _, h := range all {
		c.Row(h.Shard, h.Kind, shownKey(c, h.HashKey), int(100*h.Share), int64(h.Requests), h.Node)
	}
	return c.Done(render.Summary{})
}

// shownKey returns key, or a placeholder if the session may not see records. It is applied before the row is
// built, so that --like and --sort cannot reveal the key either.
func shownKey(c *cli.Run, key string) string {
	if c.Session.HideKeys {
		return "(hidden)"
	}
	return key
}

func runHotClients(ctx context.Context, c *cli.Run) error {
	all, err := gather(ctx, c, (*admin.Admin).HotClients, func(x *admin.HotClient) *string { return &x.Shard })
	if err != nil {
		return err
	}
	slices.SortStableFunc(all, func(x, y ops.HotClient) int { return cmp.Compare(y.Requests, x.Requests) })
	c.Columns("shard", "client", "share_percent", "requests")
	for _, h := range all {
		c.Row(h.Shard, h.Client, int(100*h.Share), int64(h.Requests))
	}
	return c.Done(render.Summary{})
}

// runSlowLog merges the slow requests of all nodes, newest first. Each node timestamps requests with its own
// clock, so the order across nodes is subject to clock skew.
func runSlowLog(ctx context.Context, c *cli.Run) error {
	all, err := gather(ctx, c, (*admin.Admin).SlowRequests, func(x *admin.SlowRequest) *string { return &x.Shard })
	if err != nil {
		return err
	}
	slices.SortStableFunc(all, func(x, y ops.SlowRequest) int { return cmp.Compare(y.UnixMS, x.UnixMS) })
	c.Columns("time", "shard", "partition", "request", "hash_key", "took_ms", "stages_ms", "client", "node",
		"user", "filter", "index", "examined", "returned")
	for _, s := range all {
		c.Row(time.UnixMilli(s.UnixMS), s.Shard, s.Partition, s.Request, shownKey(c, s.HashKey), s.TookMS, s.Stages,
			s.Client, s.Node, cli.OrNil(s.User), cli.OrNil(s.Filter), cli.OrNil(s.Index), s.Examined, s.Returned)
	}
	return c.Done(render.Summary{})
}
