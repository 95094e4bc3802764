package compare

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/cmd/arion/bench"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/peer"
	"github.com/arionkv/arion/test/bench/rig"
)

// startBoth runs a Redis that syncs each write, and an Arion of three replicas.
func (c *contest) startBoth(ctx context.Context, tables ...rig.Table) (redis, arion *rig.Cluster, err error) {
	redis, err = c.Redis("always")
	if err == nil {
		arion, err = c.Start(ctx, sharing(c.Arion, 3, tables...))
	}
	return redis, arion, err
}

// Redis measures Redis's protocol with redis-benchmark and 50 clients. The contestants beside Redis itself are:
//
//	spread    a third of the clients at each of Arion's servers
//	leader    a table of one shard, with all clients at its leader
//	own       the same through `arion bench`, with Arion's own protocol
func Redis(l *rig.Lab) func(context.Context) error {
	c := newContest(l, 3, "3").withSize()
	gets := l.Int("gets", 150_000, "GETs in a run of redis-benchmark, which ignores -duration")
	sets := l.Int("sets", 60_000, "SETs in such a run")
	depth := l.Int("pipeline", 1, "requests that each of its clients sends at once")
	l.Env("gets", "sets", "pipeline")
	at := func(name string, database int, addrs ...string) contestant {
		return contestant{name, func(ctx context.Context, o peer.Options) (*load.Result, error) {
			o.Addrs, o.Database = addrs, database
			if o.Workload == "load" { // three random writes for each record leave one read in twenty without one
				return redisBenchmark(ctx, o, "set", 3*o.Records, 50)
			}
			return redisBenchmark(ctx, o, o.Workload, map[string]int{"get": *gets, "set": *sets}[o.Workload], *depth)
		}}
	}
	return func(ctx context.Context) error {
		redis, arion, err := c.startBoth(ctx,
			rig.Table{Name: "spread", Envs: map[string]string{setting.RedisDatabase: "0", setting.RedisPipelines: "key_by_key"}},
			rig.Table{Name: "single", Shards: 1, Envs: map[string]string{setting.RedisDatabase: "1", setting.RedisPipelines: "key_by_key"}},
			rig.Table{Name: "own", Shards: 1})
		if err != nil {
			return err
		}
		all := []contestant{
			at("redis", 0, redis.Addrs...), at("spread", 0, arion.Addrs...),
			byShard("leader", arion, "single", func(s admin.Shard) contestant { return at("", 1, s.Leader) }), byArion("own", arion, "own"),
		}
		if err := c.fill(ctx, 50, 50, all); err != nil {
			return err
		}
		err = c.play(ctx, row{"get", c.load("get", 50, 50), all}, row{"set", c.load("set", 50, 50), all})
		return cmp.Or(err, c.finish(ctx, "redis-server"))
	}
}

// byShard is a contestant that chooses its server before each run, since the leader of a table's shard may move.
func byShard(name string, arion *rig.Cluster, table string, choose func(admin.Shard) contestant) contestant {
	return contestant{name, func(ctx context.Context, o peer.Options) (*load.Result, error) {
		shard, err := arion.Shard(ctx, table)
		if err != nil {
			return nil, err
		}
		return choose(shard).run(ctx, o)
	}}
}

// redisBenchmark divides the clients among the servers. All parts make as many requests, so the slowest decides.
func redisBenchmark(ctx context.Context, o peer.Options, test string, requests, depth int) (*load.Result, error) {
	n := len(o.Addrs)
	rate, p50, p99 := make([]float64, n), make([]float64, n), make([]float64, n)
	var parts errgroup.Group
	for i, addr := range o.Addrs {
		parts.Go(func() error {
			_, port, _ := strings.Cut(addr, ":")
			out, _, err := rig.Output(ctx, "redis-benchmark", "-p", port, "--dbnum", o.Database, "-t", test, "-n", requests/n,
				"-c", (o.Connections+i)/n, "-r", o.Records, "-d", o.ValueSize, "-P", depth, "--csv")
			if err != nil {
				return err
			}
			var other float64
			_, figures, _ := strings.Cut(strings.ReplaceAll(string(out), `"`, ""), strings.ToUpper(test)+",")
			if _, err := fmt.Sscanf(figures, "%f,%f,%f,%f,%f,%f", &rate[i], &other, &other, &p50[i], &other, &p99[i]); err != nil {
				return fmt.Errorf("redis-benchmark has printed %q: %w", out, err)
			}
			return nil
		})
	}
	err := parts.Wait()
	return &load.Result{Report: bench.Report{PerSecond: float64(n) * slices.Min(rate)}, P50: 1000 * slices.Max(p50), P99: 1000 * slices.Max(p99)}, err
}

// Pipeline measures SETs of different keys that one connection sends 128 at a time. The contestants beside Redis are:
//
//	one       a table of one shard, at its leader
//	forwarded the same table, at another server
//	eight     a table of eight shards, at the first server
//	former    the same as eight with the build -former, if that is given
func Pipeline(l *rig.Lab) func(context.Context) error {
	c := newContest(l, 3, "3").withSize().withFormer()
	return func(ctx context.Context) error {
		eight := rig.Table{Name: "eight", Shards: 8, Envs: map[string]string{setting.RedisDatabase: "2"}}
		redis, arion, err := c.startBoth(ctx, rig.Table{Name: "one", Shards: 1, Envs: map[string]string{setting.RedisDatabase: "1"}}, eight)
		if err != nil {
			return err
		}
		all := []contestant{
			byPeer("redis", peer.Redis, 0, redis.Addrs...),
			byShard("one", arion, "one", func(s admin.Shard) contestant { return byPeer("", peer.Redis, 1, s.Leader) }),
			byShard("forwarded", arion, "one", func(s admin.Shard) contestant {
				return byPeer("", peer.Redis, 1, s.Followers...)
			}),
		}
		if c.former != "" {
			former, err := c.Start(ctx, sharing(c.former, 3, eight))
			if err != nil {
				return err
			}
			all = append(all, byPeer("former", peer.Redis, 2, former.Addrs...))
		}
		all = append(all, byPeer("eight", peer.Redis, 2, arion.Addrs...))
		err = cmp.Or(c.play(ctx, row{"set", c.load("set", 1, 128), all}), c.finish(ctx, "redis-server"))
		if c.former != "" {
			fmt.Print("\n", tableOf(slices.DeleteFunc(c.runs, func(r run) bool { return r.Contestant != "former" && r.Contestant != "eight" })))
		}
		return err
	}
}
