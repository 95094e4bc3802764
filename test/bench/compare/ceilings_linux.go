package compare

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/peer"
	"github.com/arionkv/arion/test/bench/report"
	"github.com/arionkv/arion/test/bench/rig"
)

// Ceilings estimates the rate that a server could reach on any number of processors. Work that one goroutine does for
// a share of all calls cannot use more than one processor, so the busiest goroutine sets a ceiling. The estimate does
// not see locks or contention between caches, so real ceilings are lower.
//
// It also measures the real rates on 2, 4, 8 and more processors, as far as the machine has them. The servers inherit
// GOMAXPROCS, so GOMAXPROCS=32 makes them divide their work as on a machine with 32 processors.
func Ceilings(l *rig.Lab) func(context.Context) error {
	c := newContest(l, 1, "10").withSize().withFormer()
	connections := l.Int("connections", 192, "client connections of each load")
	depth := l.Int("pipeline", 16, "calls in flight on each connection")
	return func(ctx context.Context) error {
		all, err := rig.Processors()
		if err != nil {
			return err
		}
		table := report.NewTable("load | build | processors | calls a second | leader's µs a call | " +
			"busiest goroutine | its µs a call | estimated ceiling")
		for n := min(2, len(all)); n <= len(all); n *= 2 {
			err = rig.RunOn(all[:n])
			for _, b := range c.builds() {
				if err == nil {
					err = c.measureCeilings(ctx, table, b, n, c.load("", *connections, *connections**depth))
				}
			}
			if err != nil {
				return err
			}
		}
		fmt.Printf("%s\nThree servers and the callers share the processors.\n\n%s", report.Machine(), table)
		return nil
	}
}

// A ceilingLoad sends calls that the leader of a table's only shard has to serve.
type ceilingLoad struct {
	name, table string
	run         func(leader string) (*load.Result, error)
}

func (c *contest) measureCeilings(ctx context.Context, table *report.Table, b build, n int, o peer.Options) error {
	// Each table has one shard, so that one server leads all calls of a load.
	const rangeLength = 10
	servers, err := c.Start(ctx, sharing(b.binary, 3, rig.Table{Name: "ranges", Shards: 1}, rig.Table{
		Name: "keys", Shards: 1, Envs: map[string]string{setting.RedisDatabase: "0", setting.RedisPipelines: "key_by_key"},
	}))
	if err != nil {
		return err
	}
	defer servers.Close()
	redis := func(workload string, addrs ...string) (*load.Result, error) {
		o := o
		o.Workload, o.Addrs = workload, addrs
		return peer.Redis(ctx, o)
	}
	native := func(workload string) (*load.Result, error) {
		return servers.Bench(ctx, "ranges", workload, "--value-size", o.ValueSize, "--connections", o.Connections,
			"--in-flight", o.InFlight, "--records", o.Records, "--duration", o.Duration, "--sort-keys", rangeLength,
			"--batch", rangeLength)
	}
	_, err = load.Flawless(redis("load", servers.Addrs...))
	if err == nil {
		_, err = load.Flawless(native("load"))
	}
	if err != nil {
		return err
	}
	for _, one := range []ceilingLoad{
		{"gets", "keys", func(leader string) (*load.Result, error) { return redis("get", leader) }},
		{"gets, two thirds forwarded", "keys", func(string) (*load.Result, error) { return redis("get", servers.Addrs...) }},
		{"ranges", "ranges", func(string) (*load.Result, error) { return native("multi_get") }},
		{"puts", "ranges", func(string) (*load.Result, error) { return native("set") }},
	} {
		for range c.rounds {
			rate, busiest, err := c.traceLeader(ctx, servers, one)
			if err != nil {
				return fmt.Errorf("%s: %w", one.name, err)
			}
			perCall := busiest.Goroutine / rate
			table.Addf("%s | %s | %d | %.0fk | %.1f | %s | %.2f | %.0fk",
				one.name, b.name, n, rate/1e3, busiest.Server/rate*1e6, busiest.Function, perCall*1e6, 1/perCall/1e3)
		}
	}
	return nil
}

// traceLeader runs a load, and returns its rate and the leader's busiest goroutine.
func (c *contest) traceLeader(
	ctx context.Context, servers *rig.Cluster, l ceilingLoad,
) (float64, rig.Bottleneck, error) {
	shard, err := servers.Shard(ctx, l.table)
	if err != nil {
		return 0, rig.Bottleneck{}, err
	}
	// The trace leaves out the start and the end of the load.
	const margin = time.Second
	var busiest rig.Bottleneck
	var tracing errgroup.Group
	tracing.Go(func() (err error) {
		err = rig.Sleep(ctx, margin)
		if err == nil {
			busiest, err = servers.FindBottleneck(shard.Leader, max(c.duration-2*margin, time.Second))
		}
		return err
	})
	result, err := load.Flawless(l.run(shard.Leader))
	err = cmp.Or(err, tracing.Wait())
	if err != nil {
		return 0, rig.Bottleneck{}, err
	}
	return result.PerSecond, busiest, nil
}
