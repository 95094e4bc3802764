// Package throttle holds the requests of a table to the rates its envs set.
//
// A rate is a table's; a node answers for a share of it, as large as the part of
// the table's partitions that it serves, and keeps one account for all of them.
// Per partition the shares would be just as exact on paper, but keys never
// spread evenly, and the fullest partition would set the pace of all.
//
// An account is a quota.Bucket. While its debt is within a small slack, requests
// pass at once. Requests that must wait are parked in a bounded queue,
// never on the goroutine that brought them.
//
// Package gate calls Table.Admit for each request, and Pass.Hold unless the result is
// Free. A "backup" request is Pegasus's term for a read that any replica may answer; it has nothing
// to do with backups. The quotas of users are separate; see package auth.
package throttle

import (
	"cmp"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth/quota"
	"github.com/arionkv/arion/kv/setting"
)

// Outcome counts what happened to requests of one sort.
type Outcome struct{ Delayed, Rejected atomic.Uint64 }

// Counts are a table's outcomes on this node.
type Counts struct{ Write, Read, Backup Outcome }

// Table holds the requests of one table on this node. The zero rules let all
// pass at the cost of an atomic load.
type Table struct {
	registry *Registry
	active   atomic.Bool // some rule is set
	limiters [limiters]atomic.Pointer[limiter]
	shares   [2]atomic.Uint64 // float64 bits: of leaders, of followers
	Counts   Counts

	rules setting.Throttling // of the last Update; guarded by registry.mu
	held  int                // guarded by the queue's mu
}

// The limiters of a table.
const (
	limitWrite = iota
	limitWriteBytes
	limitRead
	limitReadBytes
	limitBackup
	limiters
)

const (
	leaderShare = iota
	backupShare
)

// Registry holds the tables of a node and the queue of requests that wait.
type Registry struct {
	queue *queue

	mu     sync.Mutex
	tables map[int32]*Table
}

// NewRegistry starts the queue. Close ends it.
func NewRegistry() *Registry { return &Registry{queue: newQueue(), tables: map[int32]*Table{}} }

// Waiting is the number of requests that wait.
func (k *Registry) Waiting() int { return k.queue.len() }

// Close releases all waiting requests at once. Requests that would have to wait are refused from
// then on.
func (k *Registry) Close() { k.queue.close() }

// Table returns the account of a table, made when missing.
func (k *Registry) Table(id int32) *Table {
	k.mu.Lock()
	defer k.mu.Unlock()
	t := k.tables[id]
	if t == nil {
		t = &Table{registry: k}
		t.SetShares(1, 1)
		k.tables[id] = t
	}
	return t
}

// Forget drops the accounts of tables that are not in keep.
func (k *Registry) Forget(keep func(id int32) bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for id, t := range k.tables {
		if !keep(id) {
			t.updateLocked(setting.Throttling{})
			delete(k.tables, id)
		}
	}
}

// SetShares tells which part of the table's rates this node answers for: for
// what leaders serve, and for backup requests. Not positive means all of it: a
// leader so new that it is not counted yet must serve too.
func (t *Table) SetShares(leaders, backups float64) {
	for i, v := range []float64{leaders, backups} {
		if !(v > 0) || v > 1 {
			v = 1
		}
		t.shares[i].Store(math.Float64bits(v))
	}
}

func (t *Table) share(i int) float64 { return math.Float64frombits(t.shares[i].Load()) }

// Update puts rules in force. Those that did not change keep their accounts; the
// requests that wait for one that did are let go.
func (t *Table) Update(r setting.Throttling) {
	t.registry.mu.Lock()
	defer t.registry.mu.Unlock()
	t.updateLocked(r)
}

func (t *Table) updateLocked(r setting.Throttling) {
	if r == t.rules {
		return
	}
	for i, rule := range list(r) {
		if rule != list(t.rules)[i] {
			t.replace(i, rule)
		}
	}
	t.rules = r
	t.active.Store(r != setting.Throttling{})
	t.registry.queue.refresh()
}

func (t *Table) replace(i int, r setting.Throttle) {
	var g *limiter
	if r != (setting.Throttle{}) {
		g = &limiter{rule: r}
	}
	if old := t.limiters[i].Swap(g); old != nil {
		old.retired.Store(true)
	}
}

func list(r setting.Throttling) [limiters]setting.Throttle {
	return [limiters]setting.Throttle{r.Write, r.WriteBytes, r.Read, r.ReadBytes, r.Backup}
}

// Pass is a request on its way through. The zero Pass goes through at once.
type Pass struct {
	table   *Table
	refused bool
	wait    time.Duration
	limiter *limiter // of the wait
	line    *Line
	outcome *Outcome
	// What was charged at share: count requests, and size bytes, which for a read is a guess.
	requests, bytes    *limiter
	count, size, share float64
}

// Free reports that the request may go on at once.
func (p *Pass) Free() bool { return !p.refused && p.wait == 0 }

// Refused reports whether the request is over a limit.
func (p *Pass) Refused() bool { return p.refused }

// WaitOnly returns a Pass that waits as long as p does, and has none of its charges.
func (p *Pass) WaitOnly() Pass {
	return Pass{table: p.table, wait: p.wait, limiter: p.limiter, outcome: p.outcome}
}

// Delay returns how long Hold would keep a request before accepting it.
func (p *Pass) Delay() time.Duration {
	if p.refused {
		return 0
	}
	return p.wait
}

// Active reports whether the table has any rule.
func (t *Table) Active() bool { return t.active.Load() }

// Admit charges a request to the limits on both requests and bytes. If the second refuses it, the first is
// refunded. Otherwise it waits for the longer of the two delays, but no less than shortest and, if it has credit,
// no more than longest. A request that has credit but may not wait at all passes uncounted beyond that credit.
//
// The size of a read is not known yet, so the byte limit is charged with the recent average, and Pass.Size
// corrects that afterwards.
func (t *Table) Admit(d quota.Demand, backup bool, shortest, longest time.Duration) Pass {
	outcome, requests, bytes, share := &t.Counts.Read, limitRead, limitReadBytes, leaderShare
	switch {
	case d.Write:
		outcome, requests, bytes = &t.Counts.Write, limitWrite, limitWriteBytes
	case backup:
		outcome, requests, share = &t.Counts.Backup, limitBackup, backupShare
	}
	p := Pass{table: t, outcome: outcome, wait: shortest, bytes: t.limiters[bytes].Load(), count: float64(d.Requests), size: float64(d.Bytes), share: t.share(share)}
	if d.Requests > 0 {
		p.requests = t.limiters[requests].Load()
	}
	if !d.Write {
		p.size = p.bytes.guess()
	}
	if now := time.Now(); p.through(p.requests, d, p.count, now) && !p.through(p.bytes, d, p.size, now) {
		p.requests.leave(p.count, p.share)
	}
	if !p.refused && d.Credit > 0 {
		p.wait = min(p.wait, longest)
	}
	switch {
	case p.refused && d.Credit > 0 && longest == 0:
		return Pass{}
	case p.refused:
		p.bytes = nil
		outcome.Rejected.Add(1)
	case p.wait > 0 && p.limiter != nil:
		outcome.Delayed.Add(1)
	}
	return p
}

// through adds the verdict of one limiter.
func (p *Pass) through(g *limiter, d quota.Demand, n float64, now time.Time) bool {
	v := g.enter(d, n, p.share, now)
	switch {
	case v.refuse:
		p.refused, p.wait, p.limiter = true, v.wait, nil
		return false
	case v.wait > p.wait:
		p.wait, p.limiter = v.wait, g
	}
	return true
}

// CountsOnlyRequests reports whether the request has counted against a limit on requests, and against none on bytes.
func (p *Pass) CountsOnlyRequests() bool { return p.requests != nil && p.bytes == nil }

// BytesPerSecond returns this node's share of the limit on the request's bytes, which may be infinite.
func (p *Pass) BytesPerSecond() float64 {
	if p.bytes == nil {
		return math.Inf(1)
	}
	return cmp.Or(p.bytes.rule.Reject.PerSec, p.bytes.rule.Delay.PerSec) * p.share
}

// Size tells how large the answer of a read was.
func (p *Pass) Size(n int) {
	if p.bytes != nil {
		p.bytes.learn(float64(n))
		p.bytes.settle(float64(n)-p.size, p.share)
	}
}

// Returned is Size for the values that a write has returned. They count even if p is the zero Pass. The answer may be
// empty whatever the records are like, so the average size of reads stays as it is.
func (t *Table) Returned(p *Pass, n int) {
	p.bytes.leave(p.size, p.share)
	t.limiters[limitReadBytes].Load().settle(float64(n), t.share(leaderShare))
}

// AddBytes charges bytes that were not known when a write was admitted.
func (p *Pass) AddBytes(n int) { p.bytes.settle(float64(n), p.share) }

// Refund takes back the charge for a request that was admitted but then found a queue full. Call it
// at most once, and not after Size.
func (p *Pass) Refund() {
	if !p.refused {
		p.requests.leave(p.count, p.share)
		p.bytes.leave(p.size, p.share)
	}
}

// Hold handles a request that is not Free, without blocking. It calls accept after the delay, or
// refuse if the request is over the limit or the queue is full. Exactly one is called, either
// immediately or on the queue's goroutine, and it must not block.
func (p *Pass) Hold(accept, refuse func()) {
	then := accept
	if p.refused {
		then = refuse
	}
	if p.wait == 0 {
		then()
		return
	}
	if p.table.registry.queue.put(p.table, p.limiter, p.due(), then) {
		return
	}
	if !p.refused {
		p.outcome.Rejected.Add(1)
	}
	refuse()
}
