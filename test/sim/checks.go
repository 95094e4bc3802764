package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/test/chaos"
	"github.com/arionkv/arion/test/linear"
)

// The bounds, from the end of the last fault.
const (
	// serveBound is for every key to be read and written again.
	serveBound = 45 * time.Second
	// settleBound is for all replicas to be at work, and for all copies to catch up.
	settleBound = 3 * time.Minute
)

// calm waits for the end of all faults, and checks that the clusters recover in time.
func (r *run) calm() error {
	r.faults.Wait()
	if err := r.within(serveBound, "serves", r.allServe); err != nil {
		return err
	}
	return r.onSites("heals", func(s *site) error {
		for _, name := range s.present("") {
			if !s.Running(name) {
				return violated("runs", "%s of %s has ended by itself", name, s.name)
			}
		}
		return r.whole(s)
	})
}

func (r *run) whole(s *site) error {
	if said := s.ask(r.ctx, "cluster status"); !said.mentions("every shard has all of its replicas at work") {
		return fmt.Errorf("cluster %s: %v", s.name, said)
	}
	return nil
}

// onSites waits until a check holds for every cluster.
func (r *run) onSites(check string, look func(*site) error) error {
	for _, name := range slices.Sorted(maps.Keys(r.sites)) {
		if err := r.within(settleBound, check, func() error { return look(r.sites[name]) }); err != nil {
			return err
		}
	}
	return nil
}

// allServe reads and writes every busy key of the tables. It leaves out one that the operator is changing.
func (r *run) allServe() error {
	for _, t := range r.inUse() {
		if t == r.changing {
			continue
		}
		c := t.operatorCaller()
		var err error
		for i := 0; err == nil && i < len(busyKeys); i++ {
			err = errors.Join(c.call(linear.Input{Kind: linear.MultiGet, Hash: busyKeys[i]}), c.call(linear.Input{Kind: linear.Put, Hash: busyKeys[i], Value: t.newValue()}))
		}
		if c.door.close(); err != nil {
			return fmt.Errorf("table %v: %w", t.place, err)
		}
	}
	return nil
}

// check lets everything come to rest, and compares it with the model.
func (r *run) check() error {
	if err := r.calm(); err != nil {
		return err
	}
	for _, t := range r.inUse() {
		t.clients.stop()
	}
	for _, t := range r.inUse() {
		if err := r.checkTable(t); err != nil {
			return err
		}
	}
	err := inOrder(
		func() error { return r.onSites("replicas agree", r.replicasAgree) },
		func() error { return r.onSites("doctor is content", r.doctorIsContent) },
	)
	for _, t := range r.inUse() {
		t.fillQuietKeys()
		r.startClients(t)
	}
	return err
}

// A comparison is a check that may take a while to come true of a table at rest.
type comparison struct {
	check string
	holds func(content) error
}

func (r *run) checkTable(t *table) error {
	all := []comparison{
		{"transactions", t.bank.holds},
		{"index", func(held content) error { return r.indexEquals(t, held) }},
		{"duplicate", func(held content) error { return r.standbyEquals(t, held) }},
		{"success is true", func(content) error { return r.hasItsShards(t) }},
	}
	for _, c := range t.copies {
		all = append(all, comparison{c.kind, c.equals})
	}
	for _, c := range all {
		err := r.within(settleBound, c.check, func() error {
			held, err := r.readAll(t)
			if err != nil {
				return err
			}
			if err := c.holds(held); err != nil {
				return fmt.Errorf("table %v: %w", t.place, err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// readAll scans a table, and judges the result by its history.
func (r *run) readAll(t *table) (content, error) {
	began := time.Now()
	held, err := t.read(r.ctx, t.model)
	if err != nil {
		return nil, err
	}
	if err := t.admits(held, span{began, time.Now()}); err != nil {
		return nil, violated("durable", "a scan of %v: %v", t.place, err)
	}
	return held, nil
}

func (r *run) standbyEquals(t *table, held content) error {
	if t.standby == nil || t.paused {
		return nil
	}
	there, err := t.standby.read(r.ctx, t.model)
	if err != nil {
		return err
	}
	return there.equals(held)
}

func (r *run) hasItsShards(t *table) error {
	if t.maxShards == 0 { // not known
		return nil
	}
	if said := t.site.ask(r.ctx, "shard list %s", t.name); len(said.Rows) < t.minShards || len(said.Rows) > t.maxShards {
		return fmt.Errorf("its splits should have made %d to %d shards: %v", t.minShards, t.maxShards, said)
	}
	return nil
}

// replicasAgree compares the checksums of all replicas, once they have applied the same entries.
func (r *run) replicasAgree(s *site) error {
	if said := s.ask(r.ctx, "ls"); said.ok() && len(said.Rows) == 0 {
		return nil
	}
	const replicas = 3
	return chaos.View{System: s, Admin: s.admin}.Agreement(r.ctx, replicas)
}
