package sim

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	"github.com/arionkv/arion/config"
)

// blackouts is how often the power fails in one step.
const blackouts = 4

// blackout cuts the power of all replica servers in the middle of transfers, with raft.sync_interval set. It takes a
// model and the interval. Other writes may be lost then, which no history allows, so it has a cluster of its own.
func (r *run) blackout(a args) error {
	s := r.startSite(r.freshName("lax"), 1, 3, func(c *config.Config) { c.Raft.SyncInterval = a.duration(1) })
	delete(r.sites, s.name)
	defer s.Kill(s.Names()...)
	at := place{s, "accounts"}
	if err := r.createAt(at, a[0], "storage.shards=4"); err != nil {
		return err
	}
	for range blackouts {
		clients := newCrew(r.ctx)
		for range flurryClients {
			random := r.newRandom()
			clients.Go(func() { keepTransferring(clients.ctx, at, a[0], random) })
		}
		r.sleep(100*time.Millisecond + time.Duration(r.random.Int64N(int64(200*time.Millisecond))))
		s.PowerOff(s.Replicas()...)
		clients.stop()
		if err := s.start(s.Replicas()...); err != nil {
			return err
		}
		err := r.within(settleBound, "transactions", func() error {
			held, err := at.read(r.ctx, a[0])
			r.note("  the accounts of %v have %d changes", at, held.total(changesCell))
			return cmp.Or(err, held.whole(), r.whole(s))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// keepTransferring moves money between the accounts of a table until ctx ends.
func keepTransferring(ctx context.Context, at place, model string, random *rand.Rand) {
	l := ledger{at.site.clients[operator].Table(at.name), new(bank), random}
	d := &binsDoor{table: l.table}
	defer d.close()
	for sleep(ctx, time.Duration(1+random.Int64N(int64(flurryLead)))) {
		if model == records {
			_ = l.transfer(ctx) // which judges nothing
		} else if d.connect(ctx) == nil {
			l.bank.transfer(ctx, d.conn, random)
		}
	}
}
