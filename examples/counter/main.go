// Command counter is a service that stops cleanly. It counts made-up visits with asynchronous calls: each visit
// increments the counter of its page, and then, in a callback, the total. After SIGTERM or Ctrl-C it finishes what it
// has begun, and prints what became of the increments. With a onebox running:
//
//	go run ./examples/counter
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/arionkv/arion/client"
)

const (
	pages = 64
	// openVisits bounds the visits that are being counted.
	openVisits = 512
	// stopTimeout is below the 30 seconds after which Kubernetes kills a process.
	stopTimeout = 20 * time.Second
)

func main() {
	metas := flag.String("meta", "127.0.0.1:34601", "the meta servers, separated by commas")
	table := flag.String("table", "temp", "an existing table")
	flag.Parse()
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	c, err := client.Open(running, []string{*metas})
	if err != nil {
		log.Fatal(err)
	}
	s := &service{table: c.Table(*table)}
	err = s.run(running)
	stop()
	fmt.Printf("stored %d, unknown %d, failed %d\n", s.stored.Load(), s.unknown.Load(), s.failed.Load())
	if err != nil {
		log.Fatal(err)
	}
}

type service struct {
	table                   *client.Table
	stored, unknown, failed atomic.Int64
}

// run counts visits until running ends, and then drains the client.
func (s *service) run(running context.Context) error {
	if _, err := s.table.Partitions(running); err != nil {
		return err
	}
	open := make(chan struct{}, openVisits)
	for n := 0; running.Err() == nil; n++ {
		open <- struct{}{}
		s.visit(fmt.Sprint("page:", n%pages)).AddBoth(func(int64, error) (int64, error) {
			<-open
			return 0, nil // increment has counted the error
		})
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	return s.table.Client().Drain(ctx)
}

func (s *service) visit(page string) *client.Deferred[int64] {
	return s.increment(page).Chain(func(int64) *client.Deferred[int64] { return s.increment("total") })
}

func (s *service) increment(name string) *client.Deferred[int64] {
	// The signal's context would cancel the calls in flight, and leave their outcomes unknown.
	call := s.table.IncrAsync(context.Background(), []byte(name), []byte("visits"), 1)
	return call.AddBoth(func(sum int64, err error) (int64, error) {
		switch {
		case err == nil:
			s.stored.Add(1)
		case client.IsUnknownOutcome(err):
			s.unknown.Add(1)
		default:
			s.failed.Add(1)
		}
		return sum, err
	})
}
