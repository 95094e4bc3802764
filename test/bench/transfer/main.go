// Command transfer measures transactions between two hash keys on different shards against plain puts, in turn on the
// same three replica servers. It fails if the accounts do not add up afterwards.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/bench/rig"
)

const (
	shards = 8
	// opening is the first balance of each account, which no run can use up.
	opening = 1_000_000_000
)

var balance = []byte("balance")

type trial struct {
	rig.Options
	accounts, callers, rounds int
	length                    time.Duration

	table   *client.Table
	byShard [shards][][]byte // the hash keys of the accounts
}

// workload is one kind of call, with the rates and latencies of its rounds.
type workload struct {
	name      string
	call      func(context.Context) error
	rates     []float64
	latencies []time.Duration
}

func main() {
	log.SetFlags(0)
	t := trial{Options: rig.Options{Replicas: 3}}
	flag.StringVar(&t.Arion, "arion", "bin/arion", "the arion binary")
	flag.IntVar(&t.Port, "port", 29780, "first of some ports")
	flag.IntVar(&t.accounts, "accounts", 10_000, "accounts; fewer make more transfers contend")
	flag.IntVar(&t.callers, "callers", 50, "callers, each with one call at a time")
	flag.IntVar(&t.rounds, "rounds", 3, "measurements of each workload")
	flag.DurationVar(&t.length, "length", 3*time.Second, "length of a measurement")
	flag.Parse()
	if t.accounts < shards || t.callers < 1 || t.rounds < 1 || t.length <= 0 {
		log.Fatalf("error: -accounts must be at least %d, and -callers, -rounds and -length positive", shards)
	}
	if err := t.run(context.Background()); err != nil {
		log.Fatal("error: ", err)
	}
}

func (t *trial) run(ctx context.Context) (err error) {
	if t.Dir, err = os.MkdirTemp(os.Getenv("BENCH_DIR"), "arion-transfer."); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(t.Dir)) }()
	cluster, err := rig.Start(t.Options)
	if err != nil {
		return err
	}
	defer cluster.Stop()
	if err := cluster.CreateTable(ctx, "bank", shards, 3); err != nil {
		return err
	}
	c, err := client.Open(ctx, []string{cluster.Meta()})
	if err != nil {
		return err
	}
	defer c.Close()
	t.table = c.Table("bank")
	if err := t.openAccounts(ctx); err != nil {
		return err
	}
	workloads := []*workload{{name: "put", call: t.put}, {name: "transfer by `Transaction`", call: t.transfer}, {name: "transfer by `Transact`", call: t.readAndTransfer}}
	for range t.rounds {
		for _, w := range workloads {
			if err := t.measure(ctx, w); err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
		}
	}
	report(workloads)
	return t.audit(ctx)
}

// openAccounts gives each shard the same number of accounts. The shards of a new table have equal ranges of slots.
func (t *trial) openAccounts(ctx context.Context) error {
	t.accounts -= t.accounts % shards
	var entries []client.Entry
	for i := 0; len(entries) < t.accounts; i++ {
		name := fmt.Append(nil, "account:", i)
		if of := &t.byShard[int(key.SlotOf(key.Hash(name, nil)))*shards/key.SlotCount]; len(*of) < t.accounts/shards {
			*of = append(*of, name)
			entries = append(entries, client.Entry{HashKey: name, SortKey: balance, Value: strconv.AppendInt(nil, opening, 10)})
		}
	}
	_, err := t.table.BatchSet(ctx, entries)
	return err
}

// pair returns two accounts on different shards.
func (t *trial) pair() (from, to []byte) {
	first, perShard := rand.N(shards), t.accounts/shards
	return t.byShard[first][rand.N(perShard)], t.byShard[(first+1+rand.N(shards-1))%shards][rand.N(perShard)]
}

func (t *trial) put(ctx context.Context) error {
	account, _ := t.pair()
	return t.table.Set(ctx, account, []byte("other"), []byte("0"))
}

func (t *trial) transfer(ctx context.Context) error {
	from, to := t.pair()
	_, err := t.table.Transaction().If(from, client.IsAtLeast(balance, 1)).
		Then(from, client.IncrMutation(balance, -1)).Then(to, client.IncrMutation(balance, 1)).Commit(ctx)
	return err
}

func (t *trial) readAndTransfer(ctx context.Context) error {
	from, to := t.pair()
	return typed.New(t.table, typed.JSON[int64]()).Transact(ctx, func(tx typed.Tx[int64]) error {
		_, fromErr := tx.Update(ctx, string(from), string(balance), func(n int64, _ bool) (int64, error) { return n - 1, nil })
		_, toErr := tx.Update(ctx, string(to), string(balance), func(n int64, _ bool) (int64, error) { return n + 1, nil })
		return errors.Join(fromErr, toErr)
	})
}

// measure adds a round to w.
func (t *trial) measure(ctx context.Context, w *workload) error {
	callers, ctx := errgroup.WithContext(ctx)
	began, latencies := time.Now(), make([][]time.Duration, t.callers)
	for i := range latencies {
		callers.Go(func() error {
			for at := time.Now(); at.Sub(began) < t.length; at = time.Now() {
				if err := w.call(ctx); err != nil {
					return err
				}
				latencies[i] = append(latencies[i], time.Since(at))
			}
			return nil
		})
	}
	err := callers.Wait()
	all := slices.Concat(latencies...)
	w.rates, w.latencies = append(w.rates, float64(len(all))/time.Since(began).Seconds()), append(w.latencies, all...)
	return err
}

// report compares the workloads with the first.
func report(workloads []*workload) {
	fmt.Println("| call | per second, median | against puts | p50 | p99 |\n|---|--:|--:|--:|--:|")
	for _, w := range workloads {
		slices.Sort(w.rates)
		slices.Sort(w.latencies)
		percentile := func(p int) time.Duration { return w.latencies[len(w.latencies)*p/100].Round(100 * time.Microsecond) }
		median := len(w.rates) / 2
		fmt.Printf("| %s | %.0f | ×%.2f | %v | %v |\n", w.name, w.rates[median], w.rates[median]/workloads[0].rates[median], percentile(50), percentile(99))
	}
}

// audit checks that no money has been made or lost.
func (t *trial) audit(ctx context.Context) error {
	var sum int64
	for r, err := range typed.New(t.table, typed.JSON[int64]()).All(ctx) {
		if err != nil {
			return err
		}
		sum += r.Value
	}
	if want := int64(t.accounts) * opening; sum != want {
		return fmt.Errorf("the accounts hold %d, and should hold %d", sum, want)
	}
	return nil
}
