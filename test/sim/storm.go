package sim

import (
	"slices"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/chaos"
	"github.com/arionkv/arion/test/linear"
	"github.com/arionkv/arion/test/memnet"
)

// A storm has so many rounds, each a little longer than an election.
const (
	stormRounds = 6
	stormRound  = 1500 * time.Millisecond
)

// What a mute leader hears is late by up to longestLag, which exceeds the time of an election.
const (
	lagStep    = 200 * time.Millisecond
	longestLag = time.Second
)

// giveUpTime exceeds the time for which a deposed leader waits to learn the outcome of its entries.
const giveUpTime = 2500 * time.Millisecond

// storms is a storm on the named table. Among unequal servers, where two leaders are likeliest to overlap, it
// goes on with a table of records unless that was one, since only those have pinned clients.
func (r *run) storms(a args) error {
	err := onTable((*run).storm)(r, a)
	if err == nil && r.unequal && r.tables[a[0]].model != records {
		return onRecords((*run).storm)(r, a)
	}
	return err
}

// storm deposes a table's leaders again and again. A stale read or a lost answer needs a call in
// the few milliseconds around a change of leader, which single faults bring too seldom.
func (r *run) storm(t *table, _ args) error {
	defer r.disturb()()
	info, err := t.describe(r.ctx)
	view := chaos.View{System: t.site, Admin: t.site.admin}
	for round := 0; err == nil && round < stormRounds; round++ {
		leaders := slices.DeleteFunc(view.Leaders(r.ctx), func(l chaos.Leader) bool { return l.Table != info.ID || len(l.Others) == 0 })
		if len(leaders) > 0 {
			r.depose(t, info, view, r.rotate(t.site, view, pick(r.random, leaders)))
		}
		r.sleep(stormRound / 3)
	}
	return nil
}

// rotate passes the lead of a shard on if the servers' settings differ, and returns who leads then. Left to
// elections, those with long timeouts would hardly ever lead, so they are preferred.
func (r *run) rotate(s *site, view chaos.View, l chaos.Leader) chaos.Leader {
	if !r.unequal {
		return l
	}
	to := pick(r.random, l.Others)
	if r.random.IntN(3) > 0 {
		to = s.slowestToCampaign(view.Status(r.ctx), l)
	}
	if !slices.Contains(l.Others, to) || view.Transfer(r.ctx, l, to) != nil {
		return l
	}
	r.sleep(lagStep)
	for _, now := range view.Leaders(r.ctx) {
		if now.Table == l.Table && now.Shard == l.Shard && len(now.Others) > 0 {
			return now
		}
	}
	return l
}

func (r *run) depose(t *table, info admin.Table, view chaos.View, l chaos.Leader) {
	s := strike{site: t.site, run: r, victims: []string{l.Server}}
	leader, peers, clients := s.hosts(s.victims), s.hosts(s.Replicas()), []*memnet.Host{s.clientHost}
	t.pace.hurry(stormRound)
	extra := newCrew(r.ctx)
	defer extra.stop()
	if t.model == records {
		extra.Go(func() { t.probe(extra.ctx, info, s.Addr(l.Server)) })
	}
	cut, late := memnet.Link{Cut: true}, memnet.Link{Delay: 300 * time.Millisecond}
	way := pick(r.random, []string{"is deaf", "is mute", "is cut off", "is cut off", "hands over", "loses answers"})
	r.note("  leader %s of shard %d %s", l.Server, l.Shard, way)
	switch way {
	case "is deaf": // its entries commit without it
		defer s.setLinks(peers, leader, false, cut)()
		r.volley(t, extra)
		if r.random.IntN(2) == 0 {
			r.note("  and stays so until it has given up its entries")
			r.sleep(giveUpTime)
		}
	case "is mute": // late acknowledgements keep it in office while another is elected
		// The delay grows by steps, since a longer silence would depose it.
		for delay := lagStep; delay <= longestLag; delay += lagStep {
			defer s.setLinks(peers, leader, false, memnet.Link{Delay: delay})()
			r.sleep(lagStep)
		}
		defer s.setLinks(leader, peers, false, cut)()
		defer r.straddle(t, info, l).Wait()
	case "is cut off": // its lease must end before its followers' promises do
		r.sleep(lagStep) // for reads to renew the lease
		defer s.setLinks(leader, peers, true, cut)()
		defer r.straddle(t, info, l).Wait()
	case "hands over": // and hears late of its successor
		defer s.setLinks(peers, leader, false, late)()
		r.note("  transfer: %v", view.Transfer(r.ctx, l, pick(r.random, l.Others)))
	default:
		defer s.setLinks(leader, clients, false, late)()
		r.volley(t, extra)
		r.sleep(late.Delay / 2)
		r.world.Net.Reset(leader[0], s.clientHost)
		return
	}
	t.pace.hurry(stormRound)
	r.sleep(stormRound)
}

// volley begins an increment of several keys at once. Nothing shows better that a call was applied twice.
// The calls have a long timeout, so that they get the answer of a leader that gives up.
func (r *run) volley(t *table, calls *crew) {
	if t.model == ordered {
		return
	}
	for _, i := range r.random.Perm(len(busyKeys))[:3] {
		c := t.operatorCaller()
		c.random, c.timeout = r.newRandom(), longTimeout
		calls.Go(func() {
			defer c.door.close()
			_ = c.call(linear.Input{Kind: linear.Incr, Hash: busyKeys[i], Cell: linear.Counter, By: c.amount()}) // the history has the outcome
		})
	}
}
