package gate

import (
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/shard"
)

// maxAhead is how far the clock of another cluster may be ahead. A write from further ahead would
// stand against all that follow until its time has come, so it has to wait until then.
const maxAhead = 10 * time.Second

// Duplicated is what a shard says to another cluster that sends.
type Duplicated struct {
	shard.Place
	// Known is the version up to which the table that sends has taken over what was written here.
	Known uint64
	Next  []byte // see kv.Outcome
}

// Duplicate takes over changes of another cluster, also for a table that denies writes: so one can
// stand by. w may be nil, to ask where the shard of a slot is. done is called once; w must stay
// unchanged until then.
func (g *Gate) Duplicate(who *auth.Caller, table int32, slot uint16, sender uint64, w *kv.Duplicate, done func(Duplicated, error)) {
	size := 0
	if w != nil {
		size = len(w.Page)
	}
	r, err := g.receiver(who, table, slot, size)
	if err != nil {
		done(Duplicated{}, err)
		return
	}
	out := Duplicated{Place: r.Place(), Known: g.host.Known(r, sender)}
	switch now := r.NowMS(); {
	case r.Table().Settings.Model != 0:
		err = fmt.Errorf("%w: only tables of model records are duplicated", kv.ErrInvalid)
	case w == nil:
		done(out, nil)
		return
	case g.host.Disk().Full():
		err = kv.ErrNoSpace
	case w.LatestMS() > now+uint64(maxAhead.Milliseconds()):
		err = fmt.Errorf("%w: the clock of the cluster that sends is ahead by %v, and more than %v is not taken", kv.ErrBusy, time.Duration(w.LatestMS()-now)*time.Millisecond, maxAhead)
	}
	if err != nil {
		done(out, err)
		return
	}
	r.Load.Count(load.MultiPut, len(w.Page))
	r.Write(w, func(o kv.Outcome, err error) {
		out.Next = o.Next
		done(out, err)
	})
}

// WriteAll takes over writes of a cluster that tells requests, in their order. Unlike those of clients
// they are let in where the table denies writes.
func (g *Gate) WriteAll(who *auth.Caller, table, partition int32, all []kv.Write, done func(error)) {
	route := g.host.Route(table)
	if route == nil || !route.Slots(partition).Valid() {
		done(g.Hidden(who))
		return
	}
	size := 0
	for _, w := range all {
		size += w.Size()
	}
	r, err := g.receiver(who, table, uint16(route.Slots(partition).From), size)
	switch {
	case err != nil:
	case r.Table().Settings.Model != 0:
		err = errModel
	case g.host.Disk().Full():
		err = kv.ErrNoSpace
	}
	if err != nil || len(all) == 0 {
		done(err)
		return
	}
	var mu sync.Mutex
	left := len(all)
	one := func(_ kv.Outcome, failed error) {
		mu.Lock()
		if err == nil {
			err = failed
		}
		left--
		last := left == 0
		mu.Unlock()
		if last {
			done(err)
		}
	}
	for _, w := range all {
		r.Load.Count(load.MultiPut, w.Size())
		r.Write(w, one)
	}
}

// receiver is the leader that takes so many bytes from another cluster, whose user must be allowed to
// write the whole table.
func (g *Gate) receiver(who *auth.Caller, table int32, slot uint16, size int) (*host.Replica, error) {
	r, parts, err := g.leader(who, auth.Write, table, slot)
	switch {
	case err != nil:
	case !parts.Whole():
		err = g.refusal(parts.Refusal())
	case !g.guard.Meter(who).Take(true, size, time.Now()):
		err = errQuota
	}
	return r, err
}
