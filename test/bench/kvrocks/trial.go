//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/rig"
)

// benchCase is a table, the memory of its server, and what is done after the load.
type benchCase struct {
	name                string
	records, valueBytes int
	memory              int64
	uncached            bool // its files are kept out of the page cache
	steps               func(*trial, context.Context) error
}

const keyBytes = 18

func (c benchCase) bytes() float64 { return float64(c.records) * float64(keyBytes+c.valueBytes) }

func caseOf(name string, scale float64) (benchCase, bool) {
	const gigabyte = 1 << 30
	switch name {
	case "cached":
		return benchCase{name, 100_000, 100, gigabyte, false, (*trial).cachedGets}, true
	case "small":
		return benchCase{name, int(10e6 * scale), 100, int64(gigabyte * scale), false, (*trial).gets}, true
	case "large":
		return benchCase{name, int(6 << 20 * scale), 1 << 10, int64(gigabyte * scale), true, (*trial).steady}, true
	}
	return benchCase{}, false
}

// trial is one program in one case.
type trial struct {
	o *options
	benchCase
	program program
	stores  *rig.Stores
	addr    string
	watch   *rig.Watch

	outcomes   []*outcome
	rested     rig.Sample // after the load
	course     []rig.Sample
	peakMemory int64
}

// measure leaves in t what was measured, also after an error.
func (t *trial) measure(ctx context.Context) (err error) {
	dir, err := os.MkdirTemp(t.o.dir, "arion-kvrocks-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := t.start(ctx, dir); err != nil {
		return err
	}
	defer t.stores.Kill()
	t.watch = t.stores.Watch(t.uncached)
	defer func() { t.course = t.watch.Stop() }()
	if err := t.run(ctx, load{name: "load", set: true, once: true, connections: 64, depth: 16}); err != nil {
		return err
	}
	if err := t.steps(t, ctx); err != nil {
		return err
	}
	t.peakMemory, err = t.stores.PeakMemory()
	return err
}

func (t *trial) start(ctx context.Context, dir string) (err error) {
	if t.program.name == peer { // its cache is the share that Arion gives to its own
		t.stores, t.addr, err = rig.StartKvrocks(t.program.binary, dir, t.o.port, t.memory*2/5)
		return err
	}
	c, err := rig.Start(rig.Options{
		Arion: t.program.binary, Dir: dir, Port: t.o.port, Replicas: t.o.replicas, Settings: []string{fmt.Sprintf("ARION_NODE_MEMORY=%dMB", t.memory>>20)},
	})
	if err != nil {
		return err
	}
	t.stores, t.addr = &c.Stores, c.Replicas()[0]
	// In strict order each write of a connection waits for the sync of the one before, which hides what storage can do.
	envs := map[string]string{setting.RedisDatabase: "0", setting.RedisPipelines: "key_by_key"}
	if err = c.CreateTableWith(ctx, "bench", admin.CreateOptions{Replicas: t.o.replicas, Envs: envs}); err != nil {
		c.Kill()
	}
	return err
}

// run drives some loads at the same time.
func (t *trial) run(ctx context.Context, loads ...load) error {
	outcomes, errs, before := make([]*outcome, len(loads)), make([]error, len(loads)), t.stores.CPU()
	var wg sync.WaitGroup
	for i, l := range loads {
		wg.Go(func() { outcomes[i], errs[i] = l.run(ctx, t.addr, t.benchCase) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	outcomes[0].cpu = t.stores.CPU() - before
	for _, o := range outcomes {
		fmt.Fprintf(os.Stderr, "%s, %s: %s: %s\n", t.name, t.program.name, o.name, o.summary())
	}
	t.outcomes = append(t.outcomes, outcomes...)
	return nil
}

// rest waits until the compactions of the load are over.
func (t *trial) rest(ctx context.Context) error {
	const quiet = 5 * time.Second
	err := t.watch.AwaitRest(ctx, quiet)
	t.rested = t.watch.Latest()
	return err
}

func (t *trial) cachedGets(ctx context.Context) error {
	if err := t.run(ctx, load{name: "gets, 8 × 64 in flight", connections: 8, depth: 64, length: t.o.duration}); err != nil {
		return err
	}
	if err := t.run(ctx, load{name: "gets of one caller", connections: 1, depth: 1, length: t.o.duration}); err != nil {
		return err
	}
	return t.run(ctx, load{name: "gets of 50 callers", connections: 50, depth: 1, length: t.o.duration})
}

func (t *trial) gets(ctx context.Context) error {
	gets := func(name string) load { return load{name: name, connections: 8, depth: 64, length: t.o.duration} }
	if err := t.run(ctx, gets("gets straight after the load")); err != nil {
		return err
	}
	if err := t.rest(ctx); err != nil {
		return err
	}
	if err := t.run(ctx, gets("gets at rest")); err != nil {
		return err
	}
	return t.run(ctx, gets("gets beside 16 writers"), load{name: "those writers", set: true, connections: 16, depth: 1, length: t.o.duration})
}

const (
	fullSpeed = "overwrites at full speed"
	// steadyShare of the mean rate at full speed is where latency is judged, with getsBeside gets a second.
	steadyShare, getsBeside = 0.6, 1000
)

func (t *trial) steady(ctx context.Context) error {
	if err := t.rest(ctx); err != nil {
		return err
	}
	if err := t.run(ctx, load{name: "gets, 8 × 8 in flight", connections: 8, depth: 8, length: t.o.duration}); err != nil || t.o.steady == 0 {
		return err
	}
	if err := t.run(ctx, load{name: fullSpeed, set: true, connections: 64, depth: 16, length: t.o.steady}); err != nil {
		return err
	}
	rate, length := steadyShare*t.outcomes[len(t.outcomes)-1].rate(), t.o.steady/4
	return t.run(ctx, load{name: "overwrites at 60 % of that", set: true, connections: 64, depth: 64, rate: rate, length: length},
		load{name: "gets beside them", connections: 8, depth: 64, rate: getsBeside, length: length})
}
