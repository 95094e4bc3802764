// Package peer drives load at what Arion is compared with: Redis over RESP, etcd over gRPC, and the bare disk.
//
// It exists so that every contestant has a client as lean as Arion's: all of them
// keep a window of requests outstanding on few connections and write what has
// gathered in one system call.
package peer

import (
	"context"
	"strconv"
	"time"

	"github.com/arionkv/arion/test/bench/load"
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
}

// Driver runs a load on a peer.
type Driver func(context.Context, Options) (*load.Result, error)

// plan chooses records: at random, or for load each once.
func (o *Options) plan(callers int) load.Plan {
	p := load.Plan{Callers: callers, InFlight: o.InFlight, Records: o.Records, Length: o.Duration}
	if o.Workload == "load" {
		p.Calls = o.Records
	}
	return p
}

// Redis drives servers of Redis's protocol.
func Redis(ctx context.Context, o Options) (*load.Result, error) {
	talk := load.Redis(o.Workload != "get", load.HashKey, o.ValueSize)
	talk.Greeting = load.AppendCommand(nil, "SELECT", strconv.Itoa(o.Database))
	return o.plan(o.Connections).Pipeline(ctx, o.Addrs, talk)
}
