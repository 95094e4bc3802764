package compare

import (
	"cmp"
	"context"
	"fmt"

	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/peer"
	"github.com/arionkv/arion/test/bench/rig"
)

// Shards measures puts on three replicas of tables with more and more shards. Each caller has its own client,
// except in the last load. With that many puts in flight, log entries are large on any number of shards.
func Shards(l *rig.Lab) func(context.Context) error {
	c := newContest(l, 3, "3").withSize().withFormer()
	var shards, clients []int
	rig.List(l, &shards, "shards", "1 8 64", "shards of each table", number)
	rig.List(l, &clients, "clients", "64 1", "clients of each load", number)
	inFlight := l.Int("in-flight", 2000, "puts in flight in a further load, on a single client")
	return func(ctx context.Context) error {
		var tables []rig.Table
		for _, n := range shards {
			tables = append(tables, rig.Table{Name: fmt.Sprint("shards", n), Shards: n, Partitions: max(8, n)})
		}
		var all []contestant
		for _, b := range c.builds() {
			servers, err := c.Start(ctx, sharing(b.binary, 3, tables...))
			if err != nil {
				return err
			}
			for _, t := range tables {
				all = append(all, counted(servers, byArion(fmt.Sprint(b.name, "-", t.Shards), servers, t.Name)))
			}
		}
		var rows []row
		for _, n := range clients {
			rows = append(rows, row{fmt.Sprintf("set, %d clients", n), c.load("set", n, n), all})
		}
		rows = append(rows, row{fmt.Sprintf("set, %d in flight", *inFlight), c.load("set", 1, *inFlight), all})
		return cmp.Or(c.play(ctx, rows...), c.finish(ctx))
	}
}

type build struct{ name, binary string }

// builds returns the program under test, and the former one if there is one.
func (c *contest) builds() []build {
	if c.former == "" {
		return []build{{"arion", c.Arion}}
	}
	return []build{{"arion", c.Arion}, {"former", c.former}}
}

// counted adds the servers' work to the results of a contestant.
func counted(servers *rig.Cluster, one contestant) contestant {
	return contestant{one.name, func(ctx context.Context, o peer.Options) (*load.Result, error) {
		before, err := servers.Work()
		if err != nil {
			return nil, err
		}
		r, err := load.Flawless(one.run(ctx, o))
		if err != nil {
			return nil, err
		}
		after, err := servers.Work()
		r.Allocations = (after.Allocations - before.Allocations) / float64(r.Operations)
		r.ReadsAndWrites = (after.ReadsAndWrites - before.ReadsAndWrites) / float64(r.Operations)
		return r, err
	}}
}
