package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/linear"
)

// Tables begin with fewestPartitions, and are doubled up to mostPartitions.
const (
	fewestPartitions = 16
	mostPartitions   = 64
)

// describe asks the meta servers about the table at a place.
func (p place) describe(ctx context.Context) (admin.Table, error) {
	return p.site.admin.GetTable(ctx, p.name)
}

// exists returns the observation that a place has a table, or that it has none.
func (r *run) exists(p place, want bool) func() (bool, error) {
	return func() (bool, error) {
		_, err := p.describe(r.ctx)
		if errors.Is(err, client.ErrTableNotFound) {
			return !want, nil
		}
		return want, err
	}
}

// create takes a name, a model, the number of shards, and how the table is protected: not at all,
// by an archive of its changes, or by that and a first backup of the whole cluster.
func (r *run) create(a args) error {
	at := place{r.sites["a"], a[0]}
	if r.tables[a[0]] != nil || r.left[at] {
		return errSkipped
	}
	envs, archived := "storage.shards="+a[2], a[3] != "plain"
	if archived {
		envs += ",changes.archive=" + at.site.backups()
	}
	if err := r.createAt(at, a[1], envs); err != nil {
		return err
	}
	t := r.newTable(at, a[1], nil)
	t.archived, t.minShards, t.maxShards = archived, a.number(2), a.number(2)
	if err := r.adopt(a[0], t, at); err != nil {
		return err
	}
	t.fillQuietKeys()
	if a[3] == "backed-up" {
		return r.backup(t, args{t.name, "with-all"})
	}
	return nil
}

func (r *run) createAt(at place, model, envs string) error {
	return r.change(at.site, r.exists(at, true), "create %s -p %d --model %s -e changes.keep=86400,%s", at.name, fewestPartitions, model, envs)
}

// adopt puts a table to use under a name of the schedule, at a place.
//
// A server that is cut off cannot know that a name has passed to another table, and goes on serving
// the former one to clients that ask it. So clients return to a name only when the faults are over.
func (r *run) adopt(name string, t *table, at place) error {
	if at.site.served[at.name] {
		if err := r.calm(); err != nil {
			return err
		}
	}
	t.place, t.named, r.tables[name] = at, time.Now(), t
	r.serve(t)
	return nil
}

// retire takes a table out of use.
func (r *run) retire(name string) {
	r.tables[name].leave()
	delete(r.tables, name)
}

func (r *run) drop(t *table, a args) error {
	if t.twoWay { // the standby would copy itself into the next table of that name
		return errSkipped
	}
	err := r.within(commandTimeout, "serves", func() error {
		info, err := t.describe(r.ctx)
		t.id = info.ID
		return err
	})
	if err != nil {
		return err
	}
	err = r.change(t.site, r.exists(t.place, false), "drop %s", t.name)
	r.retire(a[0])
	r.dropped[a[0]] = t
	return err
}

// discard drops a table that the model does not follow.
func (r *run) discard(p place) error {
	delete(r.left, p)
	return r.change(p.site, r.exists(p, false), "drop %s -r 1", p.name)
}

func (r *run) recall(a args) error {
	t := r.dropped[a[0]]
	if t == nil || r.tables[a[0]] != nil || r.left[t.place] {
		return errSkipped
	}
	delete(r.dropped, a[0])
	if err := r.change(t.site, r.exists(t.place, true), "recall %d", t.id); err != nil {
		return err
	}
	return r.adopt(a[0], t, t.place)
}

func (r *run) rename(t *table, a args) error {
	to := place{t.site, a[1]}
	if t.twoWay || r.tables[a[1]] != nil || r.left[to] {
		return errSkipped
	}
	if err := r.move(t.place, to); err != nil {
		return err
	}
	r.retire(a[0])
	return r.adopt(a[1], t, to)
}

func (r *run) move(from, to place) error {
	return r.change(from.site, r.exists(to, true), "rename %s %s", from.name, to.name)
}

func (r *run) double(t *table, _ args) error {
	before, err := t.describe(r.ctx)
	if err != nil || t.model != records || before.Partitions >= mostPartitions {
		return errSkipped
	}
	doubled := func() (bool, error) {
		now, err := t.describe(r.ctx)
		return now.Partitions == 2*before.Partitions, err
	}
	return r.change(t.site, doubled, "table double %s %d", t.name, 2*before.Partitions)
}

// split does not wait, so that the next steps meet the split. It may be refused, as for a shard that
// is being split. check counts the shards.
func (r *run) split(t *table, a args) error {
	shards := t.site.ask(r.ctx, "shard list %s", t.name).Rows
	if len(shards) == 0 {
		return errSkipped
	}
	r.splitShard(t, fmt.Sprint(shards[a.number(1)%len(shards)]["shard"]))
	return nil
}

func (r *run) splitShard(t *table, shard string) (accepted bool) {
	said := r.shell(t.site, "shard split %s", shard)
	switch {
	case t.maxShards == 0:
	case said.ok():
		t.minShards++
		t.maxShards++
	case said.inDoubt():
		t.maxShards++
	}
	return said.ok()
}

// stuckSplit splits a shard while no replica can make a checkpoint, and waits until the shard has
// given up its slots. The next steps meet a table of which nobody serves a part.
func (r *run) stuckSplit(t *table, a args) error {
	const cutTime = 4 * time.Second
	return inOrder(
		func() error { return fault(refuseCheckpoints)(r, args{t.site.name, "all-replicas", "0s", a[2]}) },
		func() error { return r.wait(args{"1s"}) },
		func() error { return r.split(t, a) },
		func() error { return r.wait(args{cutTime.String()}) },
	)
}

// wipe is not repeated after a failure: the history shows whether it did what it said.
func (r *run) wipe(t *table, _ args) error {
	if t.model == ordered {
		return errSkipped
	}
	calls := t.beginOnAll(func(key string) linear.Input { return linear.Input{Kind: linear.Clear, Hash: key} })
	var done, inDoubt bool
	if t.model == bins {
		err := r.onBins(t.place, func(ctx context.Context, conn *client.Bins) error { return conn.Truncate(ctx, rowSet, time.Time{}) })
		r.note("  truncate: %v", err)
		done, inDoubt = err == nil, client.IsUnknownOutcome(err)
	} else {
		t.bank.wiped.Store(true)
		said := r.shell(t.site, "clear_data --table %s", t.name)
		done, inDoubt = said.ok(), said.inDoubt()
	}
	t.mayBeWiped = t.mayBeWiped || inDoubt
	for _, c := range calls {
		if done || inDoubt {
			c.end(linear.Output{Unknown: inDoubt})
		} else {
			c.refuse()
		}
	}
	return nil
}

// index makes an index of the counters, as Aerospike's tools do, or an index of records.
func (r *run) index(t *table, _ args) error {
	if t.model == records {
		return r.indexRecords(t.place)
	}
	if t.model != bins || t.indexed {
		return errSkipped
	}
	order := fmt.Sprintf("sindex-create:namespace=%s;set=%s;indexname=counters;bin=%s;type=NUMERIC", t.name, rowSet, cellName(linear.Counter))
	t.indexed = true
	return r.within(commandTimeout, "command succeeds", func() error {
		return r.onBins(t.place, func(ctx context.Context, conn *client.Bins) error {
			answer, err := conn.Info(ctx, order)
			if r.note("  %s: %s, %v", order, answer, err); err == nil && answer != "ok" {
				err = errors.New(answer)
			}
			return err
		})
	})
}

func (r *run) onBins(p place, f func(context.Context, *client.Bins) error) error {
	ctx, cancel := context.WithTimeout(r.ctx, 5*callTimeout)
	defer cancel()
	d := &binsDoor{table: p.site.clients[operator].Table(p.name)}
	defer d.close()
	if err := d.connect(ctx); err != nil {
		return err
	}
	return f(ctx, d.conn)
}
