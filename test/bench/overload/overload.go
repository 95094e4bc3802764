// Package overload measures what a cluster does when it is offered more than it can serve.
//
// Each case starts servers of its own. The cases named KIND/PROTOCOL measure the capacity, and then offer
// multiples of it at a fixed rate, whatever becomes of the calls. The others measure a throttled table, a
// light table beside a heavy one, and clients whose server is paused.
//
//	go run ./test/bench overload -list
//	go run ./test/bench overload -cases 'count/go,*/redis,fairness'
//
// The generator shares the machine with the servers,
// so it reports the rate that it really offered and its own processor time.
// Gets, ranges and small puts cost the Go client about as much as a server. To offer four times the capacity
// all the same, their cases confine the servers to a part of a processor (-cpu), which needs root.
package overload

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math"
	"strconv"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/report"
	"github.com/arionkv/arion/test/bench/rig"
)

// options are the flags that the cases share.
type options struct {
	*rig.Lab
	memory      string
	step        time.Duration
	timeout     time.Duration // how long a caller waits for an answer
	pause       time.Duration
	connections int
	clients     int
	goClients   int
	cpu         float64
}

// benchCase is one measurement on a cluster of its own.
type benchCase struct {
	name     string
	servers  int  // replica servers, which is also the replica count of the tables
	confined bool // they get only options.cpu
	run      func(context.Context, *trial) error
}

func allCases() (cases []benchCase) {
	for _, k := range kinds {
		for _, p := range protocols {
			cases = append(cases, benchCase{k.name + "/" + p.name, 3, p.confined && k.cheap, func(ctx context.Context, t *trial) error { return t.ramp(ctx, k, p) }})
		}
	}
	return append(cases, benchCase{"throttle", 3, false, throttle}, benchCase{"fairness", 3, false, fairness}, benchCase{"beside-counts", 3, false, besideCounts},
		benchCase{"routes", 1, false, routes}, benchCase{"herd", 1, false, herd})
}

func (c benchCase) String() string { return c.name }

// Case declares the benchmark.
func Case(l *rig.Lab) func(context.Context) error {
	o := options{Lab: l}
	var cases []benchCase
	l.StringVar(&o.memory, "memory", "1GB", "node.memory of each replica server")
	l.DurationVar(&o.step, "step", 3*time.Second, "length of each of the four steps of a case, at least 1s")
	l.DurationVar(&o.timeout, "patience", 250*time.Millisecond, "how long a caller waits for an answer")
	l.DurationVar(&o.pause, "pause", 10*time.Second, "how long the server is paused in the case herd")
	l.IntVar(&o.connections, "connections", 256, "connections of Redis's protocol and of HTTP, with one call at a time on each")
	l.IntVar(&o.clients, "clients", 2000, "clients in the case herd")
	l.IntVar(&o.goClients, "go-clients", 1, "Go clients that share the load of the cases KIND/go")
	l.Float64Var(&o.cpu, "cpu", 0.3, "processors for all replica servers together in the cases get/go, range/go and put/go; 0 = no limit")
	rig.List(l, &cases, "cases", "*", "cases to run, separated by commas; * stands for any kind or protocol", rig.Among(allCases()...))
	l.Preset("short", "steps of 1.5 s, so that all cases take under four minutes", map[string]string{"step": "1.5s"})
	list := l.Bool("list", false, "print the names of the cases")
	return func(ctx context.Context) error {
		if !*list {
			return run(ctx, o, cases)
		}
		for _, c := range cases {
			fmt.Println(c)
		}
		return nil
	}
}

// run reports what was measured even if some cases fail.
func run(ctx context.Context, o options, cases []benchCase) (err error) {
	if o.step < time.Second {
		return errors.New("-step must be at least 1s")
	}
	o.step = o.step.Truncate(slotLength)
	r := results{others: report.NewTable("case | result")}
	for _, c := range cases {
		log.Print(c.name)
		if failure := c.measure(ctx, o, &r); failure != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", c.name, failure))
		}
		if ctx.Err() != nil {
			break
		}
	}
	r.print(o)
	return err
}

// trial is a case that is running.
type trial struct {
	options
	cluster *rig.Cluster
	report  *results
}

func (c benchCase) measure(ctx context.Context, o options, r *results) (err error) {
	t := &trial{options: o, report: r}
	settings, confined := []string(nil), c.confined && o.cpu > 0
	if confined { // what Go would choose if the quota were there at the start
		settings = append(settings, fmt.Sprint("GOMAXPROCS=", max(2, math.Ceil(o.cpu))))
	}
	t.cluster, err = o.Start(ctx, rig.Options{Replicas: c.servers, Memory: o.memory, Settings: settings})
	if err != nil {
		return err
	}
	defer t.cluster.Close()
	if confined {
		if err := t.cluster.Confine(o.cpu); err != nil {
			return fmt.Errorf("%w; run as root, or with -cpu 0", err)
		}
	}
	return c.run(ctx, t)
}

// open returns a new client, which shares no connection with any other.
func (t *trial) open(ctx context.Context, opts ...client.Option) (*client.Client, error) {
	return client.Open(ctx, []string{t.cluster.Meta}, opts...)
}

const tableShards = 4

// createTable makes a table with replicas on every server.
func (t *trial) createTable(ctx context.Context, name string) (*client.Table, error) {
	return t.cluster.Admin.Client().Table(name), t.cluster.CreateTable(ctx, rig.Table{Name: name, Shards: tableShards})
}

// createFilled makes the table for a kind of call, with its records.
func (t *trial) createFilled(ctx context.Context, k kind) error {
	envs := map[string]string{"replica.rocksdb_block_cache_enabled": strconv.FormatBool(!k.uncached)}
	if err := t.cluster.CreateTable(ctx, rig.Table{Name: tableName, Shards: tableShards, Envs: envs}); err != nil {
		return err
	}
	return k.fill(ctx, t.cluster.Admin.Client().Table(tableName))
}

// eventually calls f until it succeeds, for a change that takes a moment to reach all servers.
func eventually(ctx context.Context, f func() error) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	for {
		if err := f(); err == nil || rig.Sleep(ctx, 50*time.Millisecond) != nil {
			return err
		}
	}
}
