// Command oxia measures a server of Oxia's protocol, Arion or Oxia itself, through plain gRPC. It
// uses the first shard of a namespace.
//
//	go run ./test/bench/oxia put        # batches on a stream, as Go's and Java's clients send them
//	go run ./test/bench/oxia get        # the same for reads
//	go run ./test/bench/oxia notify     # from a put's answer to its notification
//	go run ./test/bench/oxia sessions   # opens sessions and keeps them alive
//	go run ./test/bench/oxia -agent grpc-node steady   # never retries: kill the leader meanwhile
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	wire "github.com/arionkv/arion/idl/oxia"
)

// bench is a connection to a shard, and the load for it.
type bench struct {
	wire.OxiaClientClient
	shard int64

	namespace                               string
	length, timeout                         time.Duration
	workers, batch, records, rate, sessions int
}

func main() {
	b := &bench{}
	addr := flag.String("addr", "127.0.0.1:34801", "any server")
	agent := flag.String("agent", "", "user agent, by which Arion decides where a client is sent")
	flag.StringVar(&b.namespace, "namespace", "default", "to use")
	flag.DurationVar(&b.length, "duration", 5*time.Second, "of the load")
	flag.IntVar(&b.workers, "workers", 8, "requests under way")
	flag.IntVar(&b.batch, "batch", 500, "operations in a request of put and get")
	flag.IntVar(&b.records, "records", 100_000, "of 64 bytes")
	flag.IntVar(&b.rate, "rate", 10_000, "operations a second of notify and steady")
	flag.IntVar(&b.sessions, "sessions", 100_000, "to open")
	flag.DurationVar(&b.timeout, "timeout", 5*time.Minute, "of sessions, which get ten heartbeats in it")
	flag.Parse()
	run := map[string]func(context.Context) error{
		"put": b.puts, "get": b.gets, "notify": b.notify, "sessions": b.keepSessions, "steady": b.steady,
	}[flag.Arg(0)]
	if run == nil {
		log.Fatal("say what to measure: put, get, notify, sessions or steady")
	}
	ctx, cancel := context.WithTimeout(context.Background(), b.length+time.Minute)
	err := b.connect(ctx, *addr, *agent)
	if err == nil {
		err = run(ctx)
	}
	cancel()
	if err != nil {
		log.Fatal(err)
	}
}

func (b *bench) dial(addr, agent string) error {
	cc, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUserAgent(agent))
	b.OxiaClientClient = wire.NewOxiaClientClient(cc)
	return err
}

func (b *bench) connect(ctx context.Context, addr, agent string) error {
	if err := b.dial(addr, agent); err != nil {
		return err
	}
	s, err := b.GetShardAssignments(ctx, &wire.ShardAssignmentsRequest{Namespace: b.namespace})
	if err != nil {
		return err
	}
	first, err := s.Recv()
	if err != nil {
		return err
	}
	shards := first.Namespaces[b.namespace].GetAssignments()
	if len(shards) == 0 {
		return errors.New("the namespace has no shard")
	}
	b.shard = shards[0].Shard
	fmt.Printf("at %s: ", shards[0].Leader)
	return b.dial(shards[0].Leader, agent)
}
