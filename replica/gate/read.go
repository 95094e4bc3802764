package gate

import (
	"errors"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/record"
)

// readQueued is read for a request that has waited for its connection.
func (p *Pass) readQueued() {
	if p.start(time.Now()) {
		p.read()
	}
}

// start reports whether a read that was queued is still wanted. Otherwise it has been refused.
func (p *Pass) start(now time.Time) bool {
	p.started = now
	return !p.rejectIfLate(now)
}

// read runs a read on the replica's engine and answers it. Leadership must have been confirmed,
// unless the request accepts stale data. The reference from Acquire keeps the engine open if the
// replica is closed meanwhile.
func (p *Pass) read() {
	defer panics.Contain("read", p.abort)
	if p.heldUp() || p.awaitsFeed() {
		return
	}
	if !p.affords() {
		p.busy()
		return
	}
	v := p.view()
	eng, err := p.replica.Acquire()
	if err != nil {
		p.refuse(kv.ErrUnknown) // the replica was closed a moment ago
		return
	}
	defer eng.Release()
	if p.Op.Point() {
		v.Engine = p.disk.Source(v.Checked(eng.Engine), p.Repeatable)
		p.get(v)
	} else {
		v.TimeForms = eng
		p.runQuery(v, v.Checked(eng.Engine))
	}
}

// affords reports whether the connection has memory for the answer. If the replica has been
// returning large records, the memory for a get is reserved before the read, so that the engine
// does not fetch a value which then cannot be sent.
func (p *Pass) affords() bool {
	if p.caller.Overdrawn() {
		return false
	}
	if size, large := p.replica.Reads.Large(); large && p.Op.Point() && !p.afforded {
		p.afforded = true
		return p.caller.Afford(size)
	}
	return true
}

// view captures the replica's state for a read. The caller must acquire the engine afterwards and
// fill it in; read.View explains the order.
func (p *Pass) view() read.View {
	v := p.viewOf(p.replica)
	if !p.Op.Point() {
		v.Afford, v.Recent = p.caller.Afford, p.replica
		v.Declared = p.table.Settings.RecordIndexes
	}
	return v
}

func (p *Pass) viewOf(r *host.Replica) read.View {
	nowMS, pendingMS := r.ReadMS()
	if pendingMS != 0 && p.anyReplica() { // a stale read never waits
		nowMS, pendingMS = pendingMS, 0
	}
	watch := read.DropsWatch{Shard: r, Sequence: r.DropsSequence()}
	return read.View{
		NowMS: nowMS, NowSec: record.SecondsAt(nowMS), PendingMS: pendingMS, Time: p.table.Settings.IterationTime,
		Slots: r.Slots(), Drops: r.Drops(), Watch: watch, Indexes: r.Indexes(),
	}
}

func (p *Pass) get(v read.View) {
	var status kv.Status
	var err error
	p.buf, status, err = p.replica.Reads.Get(v, p.key, p.buf[:0], &p.record)
	if p.unreadable(err) {
		return
	}
	p.found(status, &p.record, v.NowSec, time.Now())
}

func (p *Pass) found(s kv.Status, r *kv.Record, nowSec uint32, now time.Time) {
	if p.Heartbeat && s == kv.OK && !p.renews(r) {
		s = kv.NotFound
	}
	slow := p.account(len(r.Value), now)
	p.caller.Found(s, r, nowSec)
	p.conclude(slow)
}

// runQuery decodes and runs a read of several records. It runs on a worker.
//
// The caller's parts of the table restrict it twice: keys that the query names must lie inside
// them, and rows that it comes across are filtered.
func (p *Pass) runQuery(v read.View, e engine.Engine) {
	if !p.takeQuery() {
		return
	}
	var applied <-chan struct{}
	if p.Wait { // before the read, so that no write falls in between
		applied = p.replica.Applied()
	}
	v.Engine, p.readSec = p.disk.Source(e, p.Repeatable), v.NowSec
	rows, allowed, err := p.queryWithin(v)
	if !allowed {
		rows.Release()
		p.refuse(p.gate.refusal(p.parts.Refusal()))
		return
	}
	if p.unreadable(err) {
		rows.Release()
		return
	}
	if p.Wait && rows.Status == kv.OK && rows.Count == 0 {
		go p.poll(applied)
		return
	}
	p.noteRead(&rows)
	slow := p.account(rows.Bytes, time.Now())
	p.caller.Rows(rows)
	p.conclude(slow)
}

// takeQuery decodes the query unless that is done. If it returns false, the request has been refused.
func (p *Pass) takeQuery() bool {
	if p.query != nil {
		return true
	}
	q, err := p.caller.Query(p.slots)
	if err != nil {
		p.refuse(err)
		return false
	}
	p.query = q
	p.shortenPage()
	p.flatten()
	p.observe()
	return true
}

// Extent returns the parts of the table to which the rows of a query are confined. Only Caller.Rows may call it.
func (p *Pass) Extent() acl.Extent { return p.parts.Extent() }

// ExpiryRules reports whether hash keys may expire as a whole in the shard of a query, and whether its table has a
// default TTL. Only Caller.Rows may call it.
func (p *Pass) ExpiryRules() (hashKeysExpire, defaultTTL bool) {
	return p.replica.HashKeysExpire(), p.table.Settings.DefaultTTL > 0
}

// queryWithin runs the query within the caller's parts of the table.
func (p *Pass) queryWithin(v read.View) (rows kv.Rows, allowed bool, err error) {
	v.Paged = p.Paged
	if !p.parts.Whole() {
		f := p.fence()
		if !f.admitsQuery(p.query) {
			return rows, false, nil
		}
		v.Shows, v.Conceals = f.shows, p.Routed
		v.Paged = p.Paged && !p.Routed // a page with a record can end behind it, which reveals nothing
	}
	if q, ok := p.query.(*kv.Select); ok {
		rows, err = p.selectPage(v, q)
		p.tellThrottle(q, rows.Selected)
	} else {
		rows, err = p.replica.Reads.Query(v, p.query)
	}
	return rows, !errors.Is(err, read.ErrHidden), err
}

// unreadable handles the error of a read and reports whether it has disposed of the request, in
// which case the Pass must not be used any more.
//
// A read that needs the disk starts again. One that lost its slots to a split is parked or refused.
// After corruption the client is sent elsewhere if another replica can take over. For other storage
// errors unreadable logs and returns false, and the status of the result tells the client.
func (p *Pass) unreadable(err error) bool {
	switch {
	case err == nil:
		return false
	case errors.Is(err, engine.ErrNotInMemory):
		p.disk.Missed(err, p.Alone, p.begin)
		return true
	case errors.Is(err, read.ErrPending):
		go p.awaitPending()
		return true
	case errors.Is(err, kv.ErrForeign):
		p.failed(err)
		return true
	}
	p.replica.NoteDamage(err)
	p.log().WithError(err).Error("read failed with a storage error")
	if !p.replica.Yields() {
		return false
	}
	p.refuse(kv.ErrNotLeader) // for the client to ask who leads by then
	return true
}
