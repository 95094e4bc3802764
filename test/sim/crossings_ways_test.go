package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/arionkv/arion/client"
)

// A crossing is one column of the table at work. The table of records has two shards, on the servers low and high.
type crossing struct {
	*lab
	from, to  tablePair
	low, high string
	consumer  *follower // takes the place of to
	holds     []func()  // end what keeps locks and rules in place
	row       string
}

type tablePair struct{ records, bins place }

func (p tablePair) each(travel func(place) place) tablePair {
	return tablePair{travel(p.records), travel(p.bins)}
}

const (
	// settleTime is for the locks to be rolled, and for duplicates to catch up.
	settleTime = 10 * time.Second
	// formerLife is a TTL that is lifted lazily. The checks are repeated when it has passed.
	formerLife = time.Minute
)

func newCrossing(l *lab) *crossing {
	s := l.startSite("a", 1, 2)
	x := &crossing{lab: l, from: tablePair{place{s, "hashes"}, place{s, "counters"}}}
	x.to = x.from
	l.command(s, "set_meta_level steady")
	const details = ",changes.old_values=true,changes.expiries=true"
	l.command(s, "create hashes -r 1 -e storage.shards=2,changes.keep=86400,changes.archive=%s%s", s.backups(), details)
	l.command(s, "create counters -r 1 --model bins -e storage.shards=1,changes.keep=86400,changes.archive=%s", s.backups())
	x.low, x.high = x.leader(x.from.records, 0), x.leader(x.from.records, 1)
	x.equal("the shards have different servers", true, x.low != x.high)
	l.succeeds(s.admin.CreateIndex(l.ctx, x.from.records.name, valueIndex))
	l.succeeds(s.admin.CreateIndex(l.ctx, x.from.records.name, elementIndex))
	l.succeeds(l.index(&table{place: x.from.bins, model: bins}, nil))
	return x
}

// leader returns the server of a shard.
func (x *crossing) leader(at place, shard int) string {
	shards, servers := x.command(at.site, "shard list %s", at.name).Rows, at.site.Replicas()
	i := slices.IndexFunc(servers, func(name string) bool { return shard < len(shards) && shards[shard]["leader"] == at.site.Addr(name) })
	return servers[max(i, 0)] // after a failure, any will do
}

func (x *crossing) equal(what string, want, got any) {
	if !assert.ObjectsAreEqual(want, got) {
		x.fail(violated(x.row, "%s: want %v, got %v", what, want, got))
	}
}

// release lets the passes and the rolls go on.
func (x *crossing) release() {
	for _, undo := range x.holds {
		undo()
	}
	x.holds = nil
}

// releaseSoon is for a journey that waits for them.
func (x *crossing) releaseSoon() {
	for _, undo := range x.holds {
		time.AfterFunc(3*time.Second, undo)
	}
	x.holds = nil
}

func (x *crossing) close() {
	if x.consumer != nil {
		x.consumer.stop()
	}
}

// arrived returns the live fields of a hash where the data has arrived.
func (x *crossing) arrived(hashKey string) []client.Versioned {
	if x.consumer != nil {
		return live(x.consumer.fields(hashKey, crossingFields+1))
	}
	return live(x.fields(x.to.records, hashKey, crossingFields+1))
}

func live(fields []client.Versioned) []client.Versioned {
	return slices.DeleteFunc(fields, func(f client.Versioned) bool {
		return f.Version == 0 || !f.Expires.IsZero() && time.Now().After(f.Expires)
	})
}

func (x *crossing) here(format string, args ...any) { x.command(x.from.records.site, format, args...) }

func (x *crossing) save() { x.here("backup create all --to %s --wait", x.from.records.site.backups()) }

func (x *crossing) bySplit() func() {
	return func() {
		x.splitFirst(x.from.records)
		x.splitFirst(x.from.bins)
	}
}

// bySnapshot moves all shards to a new server. A bulk load has cut the log of the table of records short.
func (x *crossing) bySnapshot() func() {
	s := x.from.records.site
	x.succeeds(x.addNode(args{s.name}))
	return func() {
		added := s.Replicas()[2] // a drain might choose the other server, from which low is cut off
		x.here("shard add hashes.0 %s", s.Addr(added))
		x.here("node drain %s", s.Addr(x.low))
		x.await("the shard moves", func() error {
			if leader := x.leader(x.from.records, 0); leader != added {
				return fmt.Errorf("%s leads it", leader)
			}
			return nil
		})
		x.release()
		x.here("node drain %s --wait", s.Addr(x.low))
		x.here("node drain %s --wait", s.Addr(x.high))
	}
}

func (x *crossing) byBackup() func() {
	return func() {
		x.save()
		x.release()
		x.to = x.from.each(func(p place) place { return x.restoreTo(p, time.Time{}) })
	}
}

// byMoment replays the two halves of a split into one shard.
func (x *crossing) byMoment() func() {
	x.sleep(3 * time.Second) // the archive begins
	x.save()
	x.splitFirst(x.from.records)
	return func() {
		moment := time.Now()
		x.sleep(time.Second)
		x.release()
		x.to = x.from.each(func(p place) place { return x.restoreTo(p, moment) })
	}
}

// byDuplication sends the state by the feed, and has `dup torn` watch it arrive.
func (x *crossing) byDuplication() func() {
	there := x.startSite("b", 1, 1)
	x.to = x.from.each(func(p place) place { return x.duplicateTo(p, there) })
	x.sleep(reportTime)
	return func() {
		x.row = "dup torn"
		x.sleep(time.Second)
		listed, _ := x.tornKeys(x.to.records)
		for _, k := range slices.Concat(deletedKeys, []string{ruleFlag, lockFlag, aloneKey}) {
			x.equal("lists "+k, true, listed[k])
		}
		x.release()
		x.sleep(settleTime)
		listed, known := x.tornKeys(x.to.records)
		x.equal("lists when all has arrived", "map[] true", fmt.Sprint(listed, known))
	}
}

// bySwitch sends the state by the first copy.
func (x *crossing) bySwitch() func() {
	there := x.startSite("b", 1, 1)
	return func() {
		x.to = x.from.each(func(p place) place { return x.duplicateTo(p, there) })
		x.releaseSoon()
		x.here("dup switch hashes")
		x.here("dup switch counters")
	}
}

func (x *crossing) bySwap() func() {
	x.here("create hashes2 -r 1 -e changes.keep=86400,changes.expiries=true")
	x.here("create counters2 -r 1 --model bins")
	return func() {
		x.to = x.from.each(func(p place) place {
			x.here("table swap %[1]s %[1]s2", p.name)
			return place{p.site, p.name + "2"}
		})
	}
}

func (x *crossing) byBulkLoad() func() {
	return func() {
		x.load(x.from.records, content{expiredKeys[0] + "-": {"loaded"}, lockFlag + "-": {"loaded"}})
		x.equal("the loaded records", 1, len(x.arrived(expiredKeys[0]+"-")))
	}
}

func (x *crossing) byFeed() func() {
	x.consumer = x.follow(x.from.records)
	return func() {}
}

// briefly bounds a call that has no bound of its own.
func (x *crossing) briefly() context.Context {
	ctx, cancel := context.WithTimeout(x.ctx, 10*time.Second)
	x.t.Cleanup(cancel)
	return ctx
}
