//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/rig"
)

// benchCase is a table, the memory of its server, and what is done after the load.
type benchCase struct {
	name                string
	records, valueBytes int
	memory              int64
	uncached            bool     // its files are kept out of the page cache
	afterLoad           []load   // before compactions have come to rest
	inTurn              [][]load // at rest; those of one element run together
	overwritten         bool     // at last
}

const keyBytes = 18

func (c benchCase) bytes() float64 { return float64(c.records) * float64(keyBytes+c.valueBytes) }

func caseOf(name string, scale float64) (benchCase, bool) {
	const gigabyte = 1 << 30
	gets := func(name string, connections, depth int) load {
		return load{name: name, connections: connections, depth: depth}
	}
	switch name {
	case "cached":
		return benchCase{name: name, records: 100_000, valueBytes: 100, memory: gigabyte, inTurn: [][]load{
			{gets("gets of one caller", 1, 1)}, {gets("gets of 50 callers", 50, 1)}, {gets("gets, 8 × 64 in flight", 8, 64)},
		}}, true
	case "small":
		return benchCase{
			name: name, records: int(10e6 * scale), valueBytes: 100, memory: int64(gigabyte * scale),
			afterLoad: []load{gets("gets straight after the load", 8, 64)},
			inTurn: [][]load{
				{gets("gets at rest", 8, 64)},
				{gets("gets beside 16 writers", 8, 64), {name: "those writers", set: true, connections: 16, depth: 1}},
			},
		}, true
	case "large":
		return benchCase{
			name: name, records: int(6 << 20 * scale), valueBytes: 1 << 10, memory: int64(gigabyte * scale), uncached: true,
			inTurn: [][]load{{gets("gets, 8 × 8 in flight", 8, 8)}}, overwritten: true,
		}, true
	}
	return benchCase{}, false
}

// trial is one program in one case.
type trial struct {
	o *options
	benchCase
	program program
	dir     string
	stores  *rig.Stores
	addr    string
	watch   *rig.Watch

	outcomes   []*outcome
	rested     rig.Sample // after the load
	course     []rig.Sample
	peakMemory int64
}

// prepare starts the server, loads it, and waits until its compactions are over.
func (t *trial) prepare(ctx context.Context, port int) (err error) {
	if t.dir, err = os.MkdirTemp(t.o.dir, "arion-kvrocks-"); err != nil {
		return err
	}
	if err := t.start(ctx, port); err != nil {
		return err
	}
	t.watch = t.stores.Watch(t.uncached)
	if err := t.run(ctx, load{name: "load", set: true, once: true, connections: 64, depth: 16}); err != nil {
		return err
	}
	for _, l := range t.afterLoad {
		t.warm()
		l.length = t.o.duration
		if err := t.run(ctx, l); err != nil {
			return err
		}
	}
	const quiet = 5 * time.Second
	err = t.watch.AwaitRest(ctx, quiet)
	t.rested = t.watch.Latest()
	return err
}

// warm brings the files into the page cache, if the case has them there.
func (t *trial) warm() {
	if !t.uncached {
		t.stores.CacheTables()
	}
}

// close ends the server and removes its files. It may be repeated.
func (t *trial) close() (err error) {
	if t.stores != nil {
		t.course = t.watch.Stop()
		t.peakMemory, err = t.stores.PeakMemory()
		t.stores.Kill()
		t.stores = nil
	}
	return errors.Join(err, os.RemoveAll(t.dir))
}

func (t *trial) start(ctx context.Context, port int) (err error) {
	if t.program.name == peer { // its cache is the share that Arion gives to its own
		t.stores, t.addr, err = rig.StartKvrocks(t.program.binary, t.dir, port, t.memory*2/5)
		return err
	}
	c, err := rig.Start(rig.Options{
		Arion: t.program.binary, Dir: t.dir, Port: port, Replicas: t.o.replicas, Settings: []string{fmt.Sprintf("ARION_NODE_MEMORY=%dMB", t.memory>>20)},
	})
	if err != nil {
		return err
	}
	// In strict order each write of a connection waits for the sync of the one before, which hides what storage can do.
	envs := map[string]string{setting.RedisDatabase: "0", setting.RedisPipelines: "key_by_key"}
	if err = c.CreateTableWith(ctx, "bench", admin.CreateOptions{Replicas: t.o.replicas, Envs: envs}); err != nil {
		c.Kill()
		return err
	}
	t.stores, t.addr = &c.Stores, c.Replicas()[0]
	return nil
}

// run drives some loads, and keeps their outcomes.
func (t *trial) run(ctx context.Context, loads ...load) error {
	outcomes, err := t.drive(ctx, loads)
	if err == nil {
		t.keep(outcomes)
	}
	return err
}

// drive runs some loads at the same time. The outcome of the first has the processor time of all.
func (t *trial) drive(ctx context.Context, loads []load) ([]*outcome, error) {
	outcomes, errs, before := make([]*outcome, len(loads)), make([]error, len(loads)), t.stores.CPU()
	var wg sync.WaitGroup
	for i, l := range loads {
		wg.Go(func() { outcomes[i], errs[i] = l.run(ctx, t.addr, t.benchCase) })
	}
	wg.Wait()
	outcomes[0].cpu = t.stores.CPU() - before
	return outcomes, errors.Join(errs...)
}

func (t *trial) keep(outcomes []*outcome) {
	for _, o := range outcomes {
		fmt.Fprintf(os.Stderr, "%s, %s: %s: %s\n", t.name, t.program.name, o.name, o.summary())
	}
	t.outcomes = append(t.outcomes, outcomes...)
}

const (
	fullSpeed = "overwrites at full speed"
	// steadyShare of the mean rate at full speed is where latency is judged, with getsBeside gets a second.
	steadyShare, getsBeside = 0.6, 1000
	// writeBurst overwrites are sent together in both runs, so that the share is of the same work.
	writeBurst = 16
)

func (t *trial) overwrite(ctx context.Context) error {
	if err := t.run(ctx, load{name: fullSpeed, set: true, connections: 64, depth: writeBurst, length: t.o.steady}); err != nil {
		return err
	}
	rate, length := steadyShare*t.outcomes[len(t.outcomes)-1].rate(), t.o.steady/4
	var floor []*outcome
	var beside errgroup.Group
	beside.Go(func() (err error) {
		floor, err = measureFloor(ctx, t.o.dir, length)
		return err
	})
	err := t.run(ctx, load{name: "overwrites at 60 % of that", set: true, connections: 64, depth: 4 * writeBurst, burst: writeBurst, rate: rate, length: length},
		load{name: "gets beside them", connections: 64, depth: 8, rate: getsBeside, length: length})
	if err = errors.Join(err, beside.Wait()); err == nil {
		t.keep(floor)
	}
	return err
}
