package sim

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/linear"
)

// The steps here begin on a whole cluster and impair one server at a time. So a majority of every shard
// can commit, and writes must resume within seconds, while the fault lasts.

const (
	// resumeBound is promised for writes to resume, and for a server to take part again after a heal.
	resumeBound = 5 * time.Second
	// probeTimeout bounds one try of a write that looks for progress.
	probeTimeout = 500 * time.Millisecond
	// staleStatus is for how long the meta servers may not know of a fault.
	staleStatus = 8 * time.Second
	// catchUpBound is for a server to be at work after its start, apart from the time of its snapshots.
	catchUpBound = 15 * time.Second
)

// probeKeys are written to see progress. They are no part of the history, which the unknown outcomes of
// many tries would weaken.
var probeKeys = []string{"p0", "p1", "p2", "p3", "p4", "p5", "p6", "p7"}

// put writes a probe key through a door.
func (r *run) put(d door, key, value string) error {
	ctx, cancel := context.WithTimeout(r.ctx, probeTimeout)
	defer cancel()
	_, err := d.call(ctx, linear.Input{Kind: linear.Put, Hash: key, Value: value})
	return err
}

// writesResume checks that every probe key takes a value that needs large packets, in time.
func (r *run) writesResume(t *table, check, after string) error {
	began, bound := time.Now(), resumeBound+r.extraElectionTime()
	errs := make([]error, len(probeKeys))
	var writers sync.WaitGroup
	for i, key := range probeKeys {
		writers.Go(func() {
			d, value := t.door(t.model, operator), t.newValue()+strings.Repeat("+", mtu)
			defer d.close()
			// The last try begins after the bound.
			for late := false; !late && r.ctx.Err() == nil; r.sleep(probeTimeout / 10) {
				late = time.Since(began) >= bound
				if errs[i] = r.put(d, key, value); errs[i] == nil {
					return
				}
			}
		})
	}
	writers.Wait()
	if err := cmp.Or(errs...); err != nil {
		return violated(check, "%v takes no writes %v after %s: %v", t.place, bound, after, err)
	}
	r.note("  writes resume %v after %s", time.Since(began).Round(time.Millisecond), after)
	return nil
}

// settle waits until the cluster says that it is whole, and can know it. Shards that are splitting have
// slots that wait for more than a majority, so it waits for them too.
func (r *run) settle(t *table) error {
	r.faults.Wait()
	r.sleep(staleStatus - r.undisturbedFor())
	if err := r.calm(); err != nil {
		return err
	}
	return r.within(settleBound, "heals", func() error {
		shards, err := t.site.admin.Shards(r.ctx, t.name)
		if slices.ContainsFunc(shards, func(s admin.Shard) bool { return s.Splitting() }) {
			return fmt.Errorf("a shard of %v is splitting: %v", t.place, shards)
		}
		return cmp.Or(err, r.whole(t.site))
	})
}

// replicasOf settles, and names the servers of one shard of a table, the leader first. In a table of
// records it is the shard of the first probe key.
func (r *run) replicasOf(t *table) (servers []string, err error) {
	if err := r.settle(t); err != nil {
		return nil, err
	}
	slot := key.SlotOf(key.Hash([]byte(probeKeys[0]), nil))
	err = r.within(serveBound, "serves", func() error {
		shards, err := t.site.admin.Shards(r.ctx, t.name)
		for _, shard := range shards {
			if shard.FirstSlot <= slot && slot <= shard.LastSlot {
				servers = t.site.named(append([]string{shard.Leader}, shard.Followers...))
			}
		}
		if err == nil && len(servers) < 3 {
			err = fmt.Errorf("a shard of %v lacks replicas: %v", t.place, shards)
		}
		return err
	})
	return servers, err
}

// named returns the names of the replica servers at some addresses.
func (s *site) named(addrs []string) (names []string) {
	all := s.Replicas()
	for _, addr := range addrs {
		if i := slices.IndexFunc(all, func(name string) bool { return s.Addr(name) == addr }); i >= 0 {
			names = append(names, all[i])
		}
	}
	return names
}

// inflict begins a fault at once.
func (r *run) inflict(s *site, begin func(strike) func() error, detail string, victims ...string) (end func() error) {
	return begin(strike{site: s, run: r, random: r.random, victims: victims, detail: detail})
}

// outages are the faults of anOutage, with their details.
var outages = map[string]struct {
	begin  func(strike) func() error
	detail string
}{
	"kill": {kill, ""}, "power-off": {powerOff, ""}, "move": {move, ""}, "readdress": {readdress, ""},
	"cut": {cut, "both"}, "silence": {silence, "all"}, "lose-large": {loseLarge, ""},
	"stuck-log": {slowLog, "1h"}, "stuck-apply": {slowApply, "1h"},
}

// outage impairs the leader or a follower of a shard for a while. Soon afterwards the shard must be able
// to lose another replica.
func (r *run) outage(t *table, a args) error {
	servers, err := r.replicasOf(t)
	if err != nil {
		return err
	}
	defer r.disturb()()
	victim, other := servers[0], pick(r.random, servers[1:])
	if a[2] == "follower" {
		victim, other = other, victim
	}
	t.pace.hurry(faultRush)
	straddler := r.straddleLeader(t, victim)
	r.flurry(t)
	began, end := time.Now(), r.inflict(t.site, outages[a[1]].begin, outages[a[1]].detail, victim)
	err = r.writesResume(t, "writes resume", fmt.Sprintf("the fault %s of %s", a[1], victim))
	if err == nil {
		r.sleep(a.duration(3) - time.Since(began))
	}
	straddler.stop()
	if err := cmp.Or(err, end()); err != nil {
		return err
	}
	r.sleep(resumeBound)
	return r.canLose(t, other, "rejoins")
}

// canLose checks that writes go on without a server.
func (r *run) canLose(t *table, server, check string) error {
	restart := r.inflict(t.site, kill, "", server)
	return cmp.Or(r.writesResume(t, check, "the loss of "+server), restart())
}

// outrunLog writes one key so often that the log of its shard is truncated twice.
func (r *run) outrunLog(t *table) {
	d := t.door(t.model, operator)
	defer d.close()
	for range 2*snapshotEntries + 1 {
		if r.put(d, probeKeys[0], t.newValue()) != nil {
			return
		}
	}
}

// steadyPause is the time between steady writes. They outrun the log many times during a slow snapshot.
const steadyPause = 5 * time.Millisecond

// fallBehind has a follower take a snapshot under steady writes. It must catch up with that snapshot,
// and then stand in for any other replica.
func (r *run) fallBehind(t *table, a args) error {
	servers, err := r.replicasOf(t)
	if err != nil {
		return err
	}
	defer r.disturb()()
	endSlowness := r.inflict(t.site, slowSnapshots, a[1], servers[1])
	restart := r.inflict(t.site, kill, "", servers[1])
	r.outrunLog(t)
	r.sleep(staleStatus)
	writer, d := newCrew(r.ctx), t.door(t.model, operator)
	defer writer.stop()
	writer.Go(func() {
		for sleep(writer.ctx, steadyPause) {
			_ = r.put(d, probeKeys[0], t.newValue()) // only the load matters
		}
	})
	return cmp.Or(inOrder(
		restart,
		func() error {
			return r.within(a.duration(1)+catchUpBound+r.extraElectionTime(), "catches up", func() error { return r.whole(t.site) })
		},
		func() error {
			writer.stop()
			return r.canLose(t, pick(r.random, []string{servers[0], servers[2]}), "whole")
		},
	), endSlowness())
}

// rollingRestart restarts every server by the runbook. Each replica server misses enough writes to need a snapshot.
func (r *run) rollingRestart(t *table, a args) error {
	if err := r.settle(t); err != nil {
		return err
	}
	defer r.disturb()()
	endSlowness := r.inflict(t.site, slowSnapshots, a[1], t.site.Replicas()...)
	var err error
	for _, name := range t.site.MetaNames() {
		if err == nil {
			err = r.restartMeta(t.site, name)
		}
	}
	for _, name := range t.site.Replicas() {
		if err == nil {
			err = r.restartReplica(t, name)
		}
	}
	return cmp.Or(err, endSlowness())
}

func (r *run) restartMeta(s *site, name string) error {
	if err := r.must(s, "node check_stop %s --wait", s.Addr(name)); err != nil {
		return err
	}
	s.Stop(name)
	return r.startUntilReady(s, name)
}

func (r *run) restartReplica(t *table, name string) error {
	s := t.site
	if err := r.must(s, "node drain %s --leaders --wait", s.Addr(name)); err != nil {
		return err
	}
	s.Stop(name)
	if err := r.writesResume(t, "whole", "the stop of "+name); err != nil {
		return err
	}
	r.outrunLog(t)
	if err := r.startUntilReady(s, name); err != nil {
		return err
	}
	return r.must(s, "node resume %s", s.Addr(name))
}

func (r *run) startUntilReady(s *site, name string) error {
	if err := s.start(name); err != nil {
		return err
	}
	return r.within(settleBound, "starts", func() error { return s.Ready(name) })
}
