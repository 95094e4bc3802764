//go:build linux

// Command keys measures hash keys that are large or old, on three replicas and beside Kvrocks where that has the
// operation. It runs a queue, a trimmed feed and a time series with TTLs, and then single calls on a key of a
// million records. It writes report.md and pictures of latency and disk.
//
//	go run ./test/bench/keys -arion bin/arion -kvrocks kvrocks
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// options are the flags.
type options struct {
	arion, kvrocks, dir, out string
	port, rate, records      int
	length                   time.Duration
	cases                    []string
}

// largeCase is the name of the single calls among the cases.
const largeCase = "large"

func parse(args []string) (*options, error) {
	o, f := new(options), flag.NewFlagSet("keys", flag.ContinueOnError)
	f.StringVar(&o.arion, "arion", "bin/arion", "the program")
	f.StringVar(&o.kvrocks, "kvrocks", "", "the program of Kvrocks; empty = measure Arion alone")
	f.StringVar(&o.dir, "dir", "", "where the servers keep their data; empty = the directory for temporary files")
	f.StringVar(&o.out, "out", ".build/keys", "where the report goes")
	f.IntVar(&o.port, "port", 29700, "first of the ports")
	f.IntVar(&o.rate, "rate", 2000, "items a second that pass through each key")
	f.IntVar(&o.records, "records", 1_000_000, "records of the large key")
	f.DurationVar(&o.length, "length", 10*time.Minute, "length of each of the queue, the feed and the series")
	names := f.String("cases", "queue,feed,series,"+largeCase, "what to measure")
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	if o.rate < batch || o.records < fillBatch || o.length < time.Second {
		return nil, fmt.Errorf("-rate must be at least %d, -records %d and -length 1s", batch, fillBatch)
	}
	o.cases = strings.Split(*names, ",")
	for _, name := range o.cases {
		if _, ok := workloads[name]; !ok && name != largeCase {
			return nil, fmt.Errorf("-cases: %q is not queue, feed, series or %s", name, largeCase)
		}
	}
	return o, nil
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	o, err := parse(os.Args[1:])
	if err == nil {
		err = run(ctx, o)
	}
	if stop(); err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "keys:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o *options) error {
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	// The courses are light and long, so they run at the same time, each on servers of its own.
	texts, errs := make([]string, len(o.cases)), make([]error, len(o.cases))
	var courses sync.WaitGroup
	for i, name := range o.cases {
		if name != largeCase {
			courses.Go(func() { texts[i], errs[i] = measureCourse(ctx, o.shifted(2*i), name) })
		}
	}
	courses.Wait()
	if i := slices.Index(o.cases, largeCase); i >= 0 {
		texts[i], errs[i] = measureLarge(ctx, o)
	}
	report := strings.Join(texts, "")
	fmt.Print(report)
	for i, err := range errs {
		if err != nil {
			errs[i] = fmt.Errorf("%s: %w", o.cases[i], err)
		}
	}
	return errors.Join(errors.Join(errs...), os.WriteFile(filepath.Join(o.out, "report.md"), []byte(report), 0o644))
}

// shifted returns the options of a store that runs beside so many others.
func (o *options) shifted(stores int) *options {
	const portsOfAStore = 20
	own := *o
	own.port += stores * portsOfAStore
	return &own
}

// quantile returns a quantile of some durations, which it sorts, or 0 if there are none.
func quantile(all []time.Duration, q float64) time.Duration {
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[int(q*float64(len(all)-1))]
}

func milliseconds(d time.Duration) string { return fmt.Sprintf("%.2f ms", d.Seconds()*1000) }
