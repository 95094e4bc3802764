// Command transfer measures transactions between two hash keys on different shards against plain puts, in turn on the
// same three replica servers. It fails unless each account then holds what the transfers that were done have left there.
//
// With -meta it uses a running cluster instead, whose servers may be killed or paused meanwhile.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/rig"
)

const table = "bench_transfer"

type trial struct {
	rig.Options
	metas                     string
	accounts, callers, rounds int
	length                    time.Duration
}

// workload is one kind of call, with the rates and latencies of its rounds.
type workload struct {
	name      string
	call      func(context.Context) error
	rates     []float64
	latencies []time.Duration
	failed    atomic.Int64 // calls that have changed no balance
}

func main() {
	log.SetFlags(0)
	t := trial{Options: rig.Options{Replicas: 3}}
	flag.StringVar(&t.Arion, "arion", "bin/arion", "the arion binary")
	flag.IntVar(&t.Port, "port", 29780, "first of some ports")
	flag.StringVar(&t.metas, "meta", "", "the meta servers of a running cluster, in which the table "+table+" is created and left")
	flag.IntVar(&t.accounts, "accounts", 10_000, "accounts; fewer make more transfers contend, and up to 100 are also summed during the run")
	flag.IntVar(&t.callers, "callers", 50, "callers, each with one call at a time")
	flag.IntVar(&t.rounds, "rounds", 7, "measurements of each workload")
	flag.DurationVar(&t.length, "length", 1500*time.Millisecond, "length of a measurement")
	flag.Parse()
	if t.accounts < shards || t.callers < 1 || t.rounds < 1 || t.length <= 0 {
		log.Fatalf("error: -accounts must be at least %d, and -callers, -rounds and -length positive", shards)
	}
	run := t.run
	if t.metas == "" {
		run = t.startAndRun
	}
	if err := run(context.Background()); err != nil {
		log.Fatal("error: ", err)
	}
}

func (t *trial) startAndRun(ctx context.Context) (err error) {
	if t.Dir, err = os.MkdirTemp(os.Getenv("BENCH_DIR"), "arion-transfer."); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(t.Dir)) }()
	cluster, err := rig.Start(t.Options)
	if err != nil {
		return err
	}
	defer cluster.Stop()
	t.metas = cluster.Meta()
	return t.run(ctx)
}

func (t *trial) run(ctx context.Context) error {
	c, err := client.Open(ctx, strings.Split(t.metas, ","))
	if err != nil {
		return err
	}
	defer c.Close()
	if err := createTable(ctx, admin.New(c)); err != nil {
		return err
	}
	b, err := openBank(ctx, c.Table(table), t.accounts)
	if err != nil {
		return err
	}
	workloads := []*workload{{name: "put", call: b.put}, {name: "transfer by `Transaction`", call: b.transfer}, {name: "transfer by `Transact`", call: b.readAndTransfer}}
	// The first reads make the servers touch the memory of their caches, which a virtual machine can take a second for.
	if err := t.measure(ctx, b, &workload{call: b.transfer}); err != nil {
		return fmt.Errorf("warm-up: %w", err)
	}
	for range t.rounds {
		for _, w := range workloads {
			if err := t.measure(ctx, b, w); err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
		}
	}
	report(workloads)
	return b.audit(ctx)
}

func createTable(ctx context.Context, a *admin.Admin) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	o := admin.CreateOptions{FailIfExists: true, Envs: map[string]string{setting.Shards: strconv.Itoa(shards)}}
	if _, err := a.CreateTable(ctx, table, o); err != nil {
		return err
	}
	return a.WaitReady(ctx, table)
}

// measure adds a round to w.
func (t *trial) measure(ctx context.Context, b *bank, w *workload) error {
	callers, callCtx := errgroup.WithContext(ctx)
	began, latencies := time.Now(), make([][]time.Duration, t.callers)
	for i := range latencies {
		callers.Go(func() error {
			for at := time.Now(); at.Sub(began) < t.length; at = time.Now() {
				switch err := w.call(callCtx); {
				case err == nil:
					latencies[i] = append(latencies[i], time.Since(at))
				case harmless(err):
					w.failed.Add(1)
				default:
					return err
				}
			}
			return nil
		})
	}
	callers.Go(func() error { return b.watchTotal(callCtx, began.Add(t.length)) })
	err := callers.Wait()
	all := slices.Concat(latencies...)
	if err == nil && len(all) == 0 {
		err = errors.New("no call has succeeded in a whole round")
	}
	w.rates, w.latencies = append(w.rates, float64(len(all))/time.Since(began).Seconds()), append(w.latencies, all...)
	return err
}

// report compares the workloads with the first.
func report(workloads []*workload) {
	fmt.Println("| call | per second, median | against puts | p50 | p99 | longest | failed |\n|---|--:|--:|--:|--:|--:|--:|")
	for _, w := range workloads {
		slices.Sort(w.rates)
		slices.Sort(w.latencies)
		percentile := func(p int) time.Duration {
			return w.latencies[(len(w.latencies)-1)*p/100].Round(100 * time.Microsecond)
		}
		median := len(w.rates) / 2
		fmt.Printf("| %s | %.0f | ×%.2f | %v | %v | %v | %d |\n", w.name, w.rates[median], w.rates[median]/workloads[0].rates[median],
			percentile(50), percentile(99), percentile(100), w.failed.Load())
	}
}
