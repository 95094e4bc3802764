//go:build linux

// Command kvrocks measures Arion and Kvrocks in alternation, with the same memory and the same
// generator, on tables that outgrow the cache. It writes report.md and pictures of each second.
//
//	go run ./test/bench/kvrocks -arion bin/arion -kvrocks kvrocks -dir DIR
//
// make bench-kvrocks runs it. Kvrocks is on conda-forge.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

// options are the flags.
type options struct {
	programs             []program
	cases                []benchCase
	dir, out             string
	port, replicas, busy int
	duration, steady     time.Duration
}

// program is a contestant. The first is the one that the others are compared with.
type program struct {
	name, binary string
}

const peer = "Kvrocks"

func main() {
	o, err := parseFlags(os.Args[1:])
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		err = run(ctx, o)
		stop()
	}
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func parseFlags(args []string) (*options, error) {
	o, f := &options{}, flag.NewFlagSet("kvrocks", flag.ContinueOnError)
	kvrocks := f.String("kvrocks", "kvrocks", "the kvrocks binary; empty leaves it out")
	arion := f.String("arion", "bin/arion", "the arion binary; empty leaves it out")
	other := f.String("other", "", "another build of arion to measure")
	names := f.String("cases", "cached,small,large", "cached: 100,000 records; small: 10M of 100 bytes; large: 6 GB of 1 KB without the page cache")
	scale := f.Float64("scale", 1, "multiplies the records and the memory of small and large")
	f.StringVar(&o.dir, "dir", os.TempDir(), "directory on the disk to measure")
	f.StringVar(&o.out, "out", "bin/bench-kvrocks", "where the report goes")
	f.IntVar(&o.port, "port", 29600, "first of the ports")
	f.IntVar(&o.replicas, "replicas", 1, "replica servers of Arion")
	f.IntVar(&o.busy, "busy", 0, "threads that only take processor time, as a neighbour would")
	f.DurationVar(&o.duration, "duration", 10*time.Second, "length of each run of gets, which the programs have in turns of a second")
	f.DurationVar(&o.steady, "steady", 20*time.Minute, "length of the overwrites at full speed; those at 60 % take a quarter of it")
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	for _, p := range []program{{peer, *kvrocks}, {"Arion", *arion}, {"other Arion", *other}} {
		if p.binary != "" {
			o.programs = append(o.programs, p)
		}
	}
	for _, p := range o.programs {
		if _, err := exec.LookPath(p.binary); err != nil {
			return nil, fmt.Errorf("%s is needed: %w", p.name, err)
		}
	}
	if *scale <= 0 {
		return nil, fmt.Errorf("-scale: %g is not positive", *scale)
	}
	for name := range strings.SplitSeq(*names, ",") {
		c, ok := caseOf(name, *scale)
		if !ok {
			return nil, fmt.Errorf("-cases: %q is not cached, small or large", name)
		}
		o.cases = append(o.cases, c)
	}
	return o, nil
}

// run measures the cases, and writes the report anew after each, also after one that fails.
func run(ctx context.Context, o *options) error {
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	for range o.busy {
		go spin(ctx)
	}
	var all results
	for _, c := range o.cases {
		last := &contest{benchCase: c}
		all = append(all, last)
		if err := errors.Join(last.measure(ctx, o), all.write(o.out)); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	fmt.Print(all.report())
	return nil
}

// spin keeps a processor busy.
func spin(ctx context.Context) {
	for ctx.Err() == nil {
		continue
	}
}
