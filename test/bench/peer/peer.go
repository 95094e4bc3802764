// Package peer drives load at what Arion is compared with, and at the floor
// below it: Redis over RESP, etcd over gRPC, RocksDB without a server, and bare
// servers that do nothing but frames.
//
// It exists so that every contestant has a client as lean as Arion's: all of them
// keep a window of requests outstanding on few connections and write what has
// gathered in one system call.
package peer

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/rig"
)

// Options describe a load.
type Options struct {
	Addrs       []string
	Workload    string // load, get or set
	Database    int    // of Redis
	Records     int
	ValueSize   int
	Connections int
	InFlight    int
	Duration    time.Duration
	Dir         string

	// The data of the floor, shaped as a table's.
	Partitions, SortKeys int
	Memtable             bool
}

// modes by name.
var modes = map[string]func(context.Context, Options) (*load.Result, error){
	"resp":    runRESP,
	"etcd":    runEtcd,
	"echo":    runEcho,
	"framed":  runFramed,
	"rocks":   runRocks,
	"iterate": runIterate,
	"sync":    runSync,
}

// Run drives the load in one of the modes that Case lists.
func Run(ctx context.Context, mode string, o Options) (*load.Result, error) {
	switch {
	case modes[mode] == nil:
		return nil, fmt.Errorf("the mode %q is none of %v", mode, slices.Sorted(maps.Keys(modes)))
	case o.InFlight < o.Connections || o.Partitions > maxPartitions || o.ValueSize > load.MaxValue:
		return nil, fmt.Errorf("a load needs a call in flight for each connection, at most %d partitions, and values of at most %d bytes", maxPartitions, load.MaxValue)
	}
	return modes[mode](ctx, o)
}

// Case drives one load, and prints its result as a line of JSON.
func Case(l *rig.Lab) func(context.Context) error {
	var o Options
	mode := l.String("mode", "", "resp, etcd, echo (frames alone), framed (frames and RocksDB), rocks, iterate or sync")
	addrs := l.String("addr", "", "servers, host:port, separated by commas")
	l.StringVar(&o.Workload, "workload", "get", "load, get or set")
	l.IntVar(&o.Database, "database", 0, "Redis's database; 0 = the default one")
	l.IntVar(&o.Records, "records", 100_000, "size of the key space")
	l.IntVar(&o.ValueSize, "value-size", 128, "bytes; 0 = empty values")
	l.IntVar(&o.Connections, "connections", 1, "connections")
	l.IntVar(&o.InFlight, "in-flight", 50, "requests outstanding on all connections together")
	l.DurationVar(&o.Duration, "duration", 5*time.Second, "length of the run")
	l.IntVar(&o.Partitions, "partitions", 8, "databases the floor's records are spread over")
	l.IntVar(&o.SortKeys, "sort-keys", 1, "the floor's records per hash key")
	l.BoolVar(&o.Memtable, "memtable", false, "leave the floor's records in memtables, where a server has what was written lately")
	return func(ctx context.Context) error {
		o.Addrs, o.Dir = strings.Split(*addrs, ","), l.Dir
		r, err := Run(ctx, *mode, o)
		if err != nil {
			return err
		}
		return json.NewEncoder(os.Stdout).Encode(r)
	}
}

// plan chooses records: at random, or for load each once.
func (o *Options) plan(callers int) load.Plan {
	p := load.Plan{Callers: callers, InFlight: o.InFlight, Records: o.Records, Length: o.Duration}
	if o.Workload == "load" {
		p.Calls = o.Records
	}
	return p
}

func runRESP(ctx context.Context, o Options) (*load.Result, error) {
	talk := load.Redis(o.Workload != "get", load.HashKey, o.ValueSize)
	talk.Greeting = load.AppendCommand(nil, "SELECT", strconv.Itoa(o.Database))
	return o.plan(o.Connections).Pipeline(ctx, o.Addrs, talk)
}
