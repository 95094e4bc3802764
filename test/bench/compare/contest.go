// Package compare has the cases that give several contestants the same loads. All servers run the whole time,
// and only one is asked at a time.
package compare

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/cmd/arion/bench"
	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/peer"
	"github.com/arionkv/arion/test/bench/report"
	"github.com/arionkv/arion/test/bench/rig"
)

// contestant drives a load at one server or cluster.
type contestant struct {
	name string
	run  func(context.Context, peer.Options) (*load.Result, error)
}

// row is a load, and who gets it.
type row struct {
	name        string
	load        peer.Options
	contestants []contestant
}

// run is one turn of a contestant.
type run struct {
	Load       string `json:"load"`
	Contestant string `json:"contestant"`
	*load.Result
}

// contest has the flags that these cases share, and their runs.
type contest struct {
	*rig.Lab
	rounds, records, size int
	duration              time.Duration
	former, out           string
	tolerant              bool // a run that fails is left out
	begun                 int  // rounds, which an error may cut short
	runs                  []run
}

func newContest(l *rig.Lab, rounds int, duration string) *contest {
	c := &contest{Lab: l}
	l.IntVar(&c.rounds, "rounds", rounds, "runs of each load and contestant; medians count")
	l.IntVar(&c.records, "records", 100_000, "size of the key space")
	l.StringVar(&c.out, "out", filepath.Join(".build", "bench-"+l.Name()+".json"), "the file that gets every run")
	l.Text("duration", duration, "length of a run, in seconds unless it has a unit", func(text string) (err error) {
		if strings.Trim(text, "0123456789.") == "" {
			text += "s"
		}
		c.duration, err = time.ParseDuration(text)
		if err == nil && c.duration <= 0 {
			err = errors.New("it must be positive")
		}
		return err
	})
	l.Env("rounds", "records", "duration")
	return c
}

func (c *contest) withFormer() *contest {
	c.StringVar(&c.former, "former", "", "an older build of Arion, such as one from scripts/build-commit.sh")
	c.Env("former")
	return c
}

func (c *contest) withSize() *contest {
	c.IntVar(&c.size, "size", 128, "bytes of a value")
	c.Env("size")
	return c
}

// number is a parser for rig.List.
func number(word string) ([]int, error) {
	n, err := strconv.Atoi(word)
	if err != nil || n < 1 {
		return nil, fmt.Errorf("%q is not a positive number", word)
	}
	return []int{n}, nil
}

// sharing describes a cluster whose servers divide the machine's memory and processors among them.
func sharing(binary string, replicas int, tables ...rig.Table) rig.Options {
	return rig.Options{Arion: binary, Replicas: replicas, Tables: tables, Settings: []string{fmt.Sprint("ARION_SERVERS_PER_MACHINE=", 1+replicas)}}
}

func (c *contest) load(workload string, connections, inFlight int) peer.Options {
	return peer.Options{
		Workload: workload, Connections: connections, InFlight: inFlight,
		Records: c.records, ValueSize: c.size, Duration: c.duration,
	}
}

// byArion is a contestant that `arion bench` drives, with one record to each key.
func byArion(name string, servers *rig.Cluster, table string) contestant {
	return contestant{name, func(ctx context.Context, o peer.Options) (*load.Result, error) {
		return servers.Bench(ctx, table, o.Workload, "--value-size", o.ValueSize, "--connections", o.Connections, "--in-flight", o.InFlight,
			"--records", o.Records, "--duration", o.Duration, "--distribution", bench.Uniform, "--sort-keys", 1)
	}}
}

// byPeer is a contestant that package peer drives.
func byPeer(name string, drive peer.Driver, database int, addrs ...string) contestant {
	return contestant{name, func(ctx context.Context, o peer.Options) (*load.Result, error) {
		if o.ValueSize > load.MaxValue {
			return nil, fmt.Errorf("a value can have at most %d bytes (got %d)", load.MaxValue, o.ValueSize)
		}
		o.Addrs, o.Database = addrs, database
		return drive(ctx, o)
	}}
}

// fill writes all records.
func (c *contest) fill(ctx context.Context, connections, inFlight int, all []contestant) error {
	for _, one := range all {
		if _, err := one.run(ctx, c.load("load", connections, inFlight)); err != nil {
			return fmt.Errorf("fill %s: %w", one.name, err)
		}
	}
	return nil
}

// play runs the rounds.
func (c *contest) play(ctx context.Context, rows ...row) error {
	for round := range c.rounds {
		c.begun = round + 1
		log.Printf("round %d of %d", c.begun, c.rounds)
		for _, r := range rows {
			for _, one := range load.Turns(round, r.contestants) {
				result, err := one.run(ctx, r.load)
				switch {
				case ctx.Err() != nil:
					return ctx.Err()
				case err == nil:
					c.runs = append(c.runs, run{r.name, one.name, result})
				case c.tolerant:
					log.Printf("%s failed under %s: %v", one.name, r.name, err)
				default:
					return fmt.Errorf("%s under %s: %w", one.name, r.name, err)
				}
			}
		}
	}
	return nil
}

// finish prints what was measured and the versions of Arion and other programs, and saves the runs.
func (c *contest) finish(ctx context.Context, programs ...string) error {
	if len(c.runs) == 0 {
		return errors.New("nothing was measured")
	}
	for _, program := range append(programs, c.former, c.Arion) {
		out, _, _ := rig.Output(ctx, program, "--version") // one that is missing has not taken part
		if version, _, ok := strings.Cut(string(out), "\n"); ok {
			fmt.Printf("%s: %s\n", program, version)
		}
	}
	fmt.Printf("%s\nOperations per second, p50 / p99, ratio to the first column; medians of %d runs of %v. %s has every run.\n\n%s",
		report.Machine(), c.begun, c.duration, c.out, tableOf(c.runs))
	all, err := json.MarshalIndent(c.runs, "", " ")
	if err != nil {
		return err
	}
	return cmp.Or(os.MkdirAll(filepath.Dir(c.out), 0o755), os.WriteFile(c.out, append(all, '\n'), 0o644))
}
