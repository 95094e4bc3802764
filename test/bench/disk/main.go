//go:build linux

// Command disk measures a table that is larger than memory, on one replica server whose files are kept
// out of the page cache. fio and RocksDB's db_bench run on the same disk, for comparison. It writes
// report.md, results.json and pictures of each second.
//
//	go run ./test/bench/disk -arion bin/arion -dir DIR [-quick]
//
// scripts/bench-disk.sh builds what it needs.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/arionkv/arion/config"
)

// options are the flags.
type options struct {
	arion, dir, out string
	port            int
	memory          string
	cases           []benchCase
	duration        time.Duration
	only            []string
}

// benchCase is one table.
type benchCase struct {
	Records    int `json:"records"`
	ValueBytes int `json:"value_bytes"`
}

const (
	fullCases  = "600MB/100B,600MB/1KB,600MB/64KB,6GB/100B,6GB/1KB,6GB/64KB,1600MB/16B"
	quickCases = "1400MB/1KB"
	allParts   = "gets,scans,backup,idle,ycsb,fio,db_bench"
	quickParts = "gets,scans,backup,ycsb,fio,db_bench"
)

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
	o, f := &options{}, flag.NewFlagSet("disk", flag.ContinueOnError)
	f.StringVar(&o.arion, "arion", "bin/arion", "the arion binary")
	f.StringVar(&o.dir, "dir", os.TempDir(), "directory on the disk to measure")
	f.StringVar(&o.out, "out", "bin/bench-disk", "where the report goes")
	f.IntVar(&o.port, "port", 29600, "first of two ports")
	f.StringVar(&o.memory, "memory", "512MB", "node.memory of the server")
	cases := f.String("cases", fullCases, "tables, each as the size of all values / the size of one; the last is 100M small records")
	f.DurationVar(&o.duration, "duration", 20*time.Second, "length of each workload")
	only := f.String("only", allParts, "what to run besides the load")
	quick := f.Bool("quick", false, "one table of 1.4 GB and short runs, about three minutes; other flags still count")
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	if *quick {
		*cases, *only, o.duration = quickCases, quickParts, 3*time.Second
		_ = f.Parse(args) // it has passed once
	}
	o.only = strings.FieldsFunc(*only, func(r rune) bool { return r == ',' })
	for _, part := range o.only {
		if !slices.Contains(strings.Split(allParts, ","), part) {
			return nil, fmt.Errorf("-only %s: the parts are %s", part, allParts)
		}
	}
	if _, err := parseSize(o.memory); err != nil {
		return nil, fmt.Errorf("-memory: %w", err)
	}
	for text := range strings.SplitSeq(*cases, ",") {
		all, one, _ := strings.Cut(text, "/")
		total, errAll := parseSize(all)
		value, errOne := parseSize(one)
		if errAll != nil || errOne != nil || value <= 0 || total < value {
			return nil, fmt.Errorf("-cases: %q is not like 6GB/1KB", text)
		}
		o.cases = append(o.cases, benchCase{Records: int(total / value), ValueBytes: int(value)})
	}
	return o, nil
}

func parseSize(text string) (int64, error) {
	var size config.Size
	err := size.UnmarshalText([]byte(text))
	return int64(size), err
}

// run measures each case, and writes the report anew after each, also after one that fails.
func run(ctx context.Context, o *options) error {
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	res := &results{Memory: o.memory}
	for _, c := range o.cases {
		r := &caseResult{benchCase: c}
		res.Cases = append(res.Cases, r)
		if err := errors.Join(measure(ctx, o, r), res.write(o.out)); err != nil {
			return fmt.Errorf("%s: %w", c, err)
		}
	}
	fmt.Print(res.report())
	return nil
}
