// Package inputs measures how the time of a request grows with its size. It runs each request at a usual size and at
// ten times that size. A ratio near 10 is linear, and one near 100 is quadratic.
package inputs

import (
	"context"
	"fmt"
	"time"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/report"
	"github.com/arionkv/arion/test/bench/rig"
)

const factor = 10

// An input is a kind of request whose size can vary.
type input struct {
	name, about string
	usual       int
	// prepare stores the data for a request of size n, and returns the request, which can be repeated.
	prepare func(t *trial, ctx context.Context, n int) (request, error)
}

type request func() error

func (i input) String() string { return i.name }

var all = []input{
	{"continued", "shell: lines of a `multi_set`, continued with backslashes", 2000, (*trial).continuedLines},
	{"list", "shell: values of `select … in (`, one per line", 25, (*trial).valueList},
	{"json", "shell: lines of JSON in quotes", 2000, (*trial).quotedJSON},
	{"sort", "shell: rows of `select … order by` without an index", 6000, (*trial).sortedRows},
	{"expire", "Redis: pipelined pairs of `HSET` and `EXPIRE` on one hash", 100, (*trial).pipelinedExpiries},
	{"multi", "Redis: the same pairs in a transaction", 100, (*trial).queuedExpiries},
	{"find", "Lua: words that `string.find` splits", 5000, (*trial).splitWords},
	{"map", "Aerospike: map entries that one command increments", 200, (*trial).mapIncrements},
	{"grant", "users that exist during 20 grants", 200, (*trial).grants},
}

type trial struct {
	*rig.Lab
	servers *rig.Cluster
	inputs  []input
	rounds  int
}

// Case declares the benchmark.
func Case(l *rig.Lab) func(context.Context) error {
	t := &trial{Lab: l}
	rig.List(l, &t.inputs, "rows", "*", "the requests to measure", rig.Among(all...))
	l.IntVar(&t.rounds, "rounds", 5, "measurements of each request at each size")
	return t.run
}

func (t *trial) run(ctx context.Context) (err error) {
	t.servers, err = t.Start(ctx, rig.Options{Replicas: 1, Tables: []rig.Table{
		{Name: recordsTable, Shards: 1, Envs: map[string]string{setting.RedisDatabase: "0"}},
		{Name: binsTable, Shards: 1, Envs: map[string]string{setting.ModelName: "bins"}},
	}})
	if err != nil {
		return err
	}
	table := report.NewTable("request | usual size | time | at ten times the size | ratio")
	defer func() { fmt.Print(table) }()
	for _, in := range t.inputs {
		var times [2]time.Duration
		for i, n := range []int{in.usual, factor * in.usual} {
			if times[i], err = t.measure(ctx, in, n); err != nil {
				return fmt.Errorf("%s at size %d: %w", in, n, err)
			}
		}
		table.Addf("%s | %d | %s | %s | %.1f", in.about, in.usual, report.Milliseconds(times[0]),
			report.Milliseconds(times[1]), float64(times[1])/float64(times[0]))
	}
	return nil
}

// measure returns the median time of a request of size n.
func (t *trial) measure(ctx context.Context, in input, n int) (time.Duration, error) {
	send, err := in.prepare(t, ctx, n)
	times := make([]time.Duration, t.rounds)
	for i := 0; i < len(times) && err == nil; i++ {
		began := time.Now()
		err = send()
		times[i] = time.Since(began)
	}
	return report.Quantile(times, 0.5), err
}
