// Command overload measures what a cluster does when it is offered more than it can serve.
//
// Each case starts servers of its own. The cases named KIND/PROTOCOL measure the capacity, and then offer
// multiples of it at a fixed rate, whatever becomes of the calls. The others measure a throttled table, a
// light table beside a heavy one, and clients whose server is paused.
//
//	go run ./test/bench/overload -list
//	go run ./test/bench/overload -arion bin/arion -cases 'count/go,*/redis,fairness'
//
// The tables go to the standard output, and the charts to the directory -out. The generator shares the
// machine with the servers, so it reports the rate that it really offered and its own processor time.
// Gets, ranges and small puts cost the Go client about as much as a server. To offer four times the capacity
// all the same, their cases confine the servers to a part of a processor (-cpu), which needs root.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"os"
	"os/signal"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/bench/rig"
)

// options are the flags that the cases share.
type options struct {
	arion, memory string
	port          int
	step          time.Duration
	patience      time.Duration // how long a caller waits for an answer
	pause         time.Duration
	connections   int
	clients       int
	goClients     int
	cpu           float64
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
	return append(cases, benchCase{"throttle", 3, false, throttle}, benchCase{"fairness", 3, false, fairness},
		benchCase{"routes", 1, false, routes}, benchCase{"herd", 1, false, herd})
}

// choose returns the cases that match a list of patterns, or all if it is empty.
func choose(cases []benchCase, patterns string) ([]benchCase, error) {
	if patterns == "" {
		return cases, nil
	}
	var chosen []benchCase
	for pattern := range strings.SplitSeq(patterns, ",") {
		matching := slices.DeleteFunc(slices.Clone(cases), func(c benchCase) bool {
			ok, _ := path.Match(pattern, c.name) // a malformed pattern matches nothing
			return !ok
		})
		if len(matching) == 0 {
			return nil, fmt.Errorf("no case matches %q; -list shows them", pattern)
		}
		chosen = append(chosen, matching...)
	}
	return chosen, nil
}

func main() {
	log.SetFlags(0)
	var o options
	flag.StringVar(&o.arion, "arion", "bin/arion", "the arion binary of the servers")
	flag.StringVar(&o.memory, "memory", "1GB", "node.memory of each replica server")
	flag.IntVar(&o.port, "port", 29780, "first of eight ports")
	flag.DurationVar(&o.step, "step", 3*time.Second, "length of each of the four steps of a case, at least 1s")
	flag.DurationVar(&o.patience, "patience", 250*time.Millisecond, "how long a caller waits for an answer")
	flag.DurationVar(&o.pause, "pause", 10*time.Second, "how long the server is paused in the case herd")
	flag.IntVar(&o.connections, "connections", 256, "connections of Redis's protocol and of HTTP, with one call at a time on each")
	flag.IntVar(&o.clients, "clients", 2000, "clients in the case herd")
	flag.IntVar(&o.goClients, "go-clients", 1, "Go clients that share the load of the cases KIND/go")
	flag.Float64Var(&o.cpu, "cpu", 0.3, "processors for all replica servers together in the cases get/go, range/go and put/go; 0 = no limit")
	patterns := flag.String("cases", "", "cases to run, separated by commas; * stands for any kind or protocol; empty = all")
	out := flag.String("out", ".build/overload", "directory for the charts")
	short := flag.Bool("short", false, "steps of 1.5 s, so that all cases take under four minutes")
	list := flag.Bool("list", false, "print the names of the cases")
	flag.Parse()
	if *short {
		o.step = 1500 * time.Millisecond
	}
	cases, err := choose(allCases(), *patterns)
	switch {
	case err != nil:
	case o.step < time.Second || min(o.patience, o.pause) <= 0 || min(o.connections, o.clients, o.goClients) < 1 || o.cpu < 0:
		err = errors.New("-step must be at least 1s, -patience, -pause, -connections, -clients and -go-clients must be positive, and -cpu not negative")
	case *list:
		for _, c := range cases {
			fmt.Println(c.name)
		}
	default:
		err = run(o, cases, *out)
	}
	if err != nil {
		log.Fatal("error: ", err)
	}
}

// run reports what was measured even if some cases fail.
func run(o options, cases []benchCase, out string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	o.step = o.step.Truncate(slotLength)
	var r report
	for _, c := range cases {
		log.Print(c.name)
		if failure := c.measure(ctx, o, &r); failure != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", c.name, failure))
		}
		if ctx.Err() != nil {
			break
		}
	}
	fmt.Print(r.tables(o))
	return errors.Join(err, r.draw(out))
}

// trial is a case that is running.
type trial struct {
	options
	cluster *rig.Cluster
	admin   *admin.Admin
	report  *report
}

func (c benchCase) measure(ctx context.Context, o options, r *report) (err error) {
	dir, err := os.MkdirTemp(os.Getenv("BENCH_DIR"), "arion-overload.")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	t := &trial{options: o, report: r}
	settings, confined := []string{"ARION_NODE_MEMORY=" + o.memory}, c.confined && o.cpu > 0
	if confined { // what Go would choose if the quota were there at the start
		settings = append(settings, fmt.Sprint("GOMAXPROCS=", max(2, math.Ceil(o.cpu))))
	}
	t.cluster, err = rig.Start(rig.Options{Arion: o.arion, Dir: dir, Port: o.port, Replicas: c.servers, Settings: settings})
	if err != nil {
		return err
	}
	defer t.cluster.Kill()
	if confined {
		remove, failure := t.cluster.Confine(o.cpu)
		if failure != nil {
			return fmt.Errorf("%w; run as root, or with -cpu 0", failure)
		}
		defer func() {
			t.cluster.Kill()
			err = errors.Join(err, remove())
		}()
	}
	if t.admin, err = admin.Open(ctx, []string{t.cluster.Meta()}); err != nil {
		return err
	}
	defer t.admin.Close()
	return c.run(ctx, t)
}

// open returns a new client, which shares no connection with any other.
func (t *trial) open(ctx context.Context, opts ...client.Option) (*client.Client, error) {
	return client.Open(ctx, []string{t.cluster.Meta()}, opts...)
}

// createTable makes a table of four shards, with replicas on every server.
func (t *trial) createTable(ctx context.Context, name string) (*client.Table, error) {
	return t.admin.Client().Table(name), t.cluster.CreateTable(ctx, name, 4, len(t.cluster.Replicas()))
}

// sleep waits for d, unless ctx ends first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// eventually calls f until it succeeds, for a change that takes a moment to reach all servers.
func eventually(ctx context.Context, f func() error) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	for {
		if err := f(); err == nil || sleep(ctx, 50*time.Millisecond) != nil {
			return err
		}
	}
}
