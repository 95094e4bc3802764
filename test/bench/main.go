// Command bench runs one of Arion's benchmarks, from the root of the repository. Without arguments it lists them.
//
//	go run ./test/bench CASE [flags]
//
// Package rig starts the servers, load drives them, and report shows the results. The others hold the cases.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/arionkv/arion/test/bench/compare"
	"github.com/arionkv/arion/test/bench/follow"
	"github.com/arionkv/arion/test/bench/grow"
	"github.com/arionkv/arion/test/bench/impact"
	"github.com/arionkv/arion/test/bench/inputs"
	"github.com/arionkv/arion/test/bench/keys"
	"github.com/arionkv/arion/test/bench/overload"
	"github.com/arionkv/arion/test/bench/peer"
	"github.com/arionkv/arion/test/bench/rig"
	"github.com/arionkv/arion/test/bench/transfer"
)

type benchmark struct {
	name    string
	declare rig.Case
	about   string
}

var benchmarks = []benchmark{
	{"compare", compare.Peers, "Arion against Redis, etcd and Kvrocks"},
	{"shards", compare.Shards, "puts of many clients on three replicas of 1, 8 and 64 shards"},
	{"connections", compare.Connections, "gets on thousands of connections, on Arion and on Redis"},
	{"connection-memory", compare.ConnectionMemory, "the memory that a server needs for a connection"},
	{"redis", compare.Redis, "redis-benchmark on Arion and on Redis"},
	{"redis-pipeline", compare.Pipeline, "pipelined SETs of one connection, on Arion and on Redis"},
	{"import", compare.Import, "the rate and memory of imports, against puts"},
	{"keys", keys.Case, "hash keys that are large or old"},
	{"inputs", inputs.Case, "the time of requests at a usual size and at ten times that size"},
	{"overload", overload.Case, "a cluster that is offered more than it can serve"},
	{"grow", grow.Case, "the rate of a table while its cluster grows from three servers to nine"},
	{"split", impact.Split, "the longest call during a split"},
	{"transfer", transfer.Case, "transactions between two shards, against puts"},
	{"group", follow.Group, "a consumer group whose table is written at full speed"},
	{"sync", peer.Sync, "the latency of a write and a sync, without a server"},
}

func main() {
	log.SetFlags(0)
	if err := run(os.Args[1:]); err != nil && !errors.Is(err, flag.ErrHelp) {
		log.Fatal("error: ", err)
	}
}

func run(args []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var list string
	for _, b := range benchmarks {
		if len(args) > 0 && args[0] == b.name {
			return b.declare.Run(ctx, b.name, args[1:])
		}
		list += fmt.Sprintf("\n  %-15s %s", b.name, b.about)
	}
	return fmt.Errorf("name one of these cases, and add -h for its flags:%s", list)
}
