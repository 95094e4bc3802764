package gate

import (
	"sync"
	"time"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/read"
)

// Burst is gets that came together: those of one shard are looked up together,
// which costs the engine less than half of as many single lookups. What cannot be read
// at once goes the way of a single get.
//
// A Burst belongs to one goroutine: call NewBurst, Enter for each get, and then Answer.
type Burst struct {
	now    time.Time // one for all: a look at the clock costs a fifth of a cached get
	passes []*Pass   // nil once answered
	group  []*Pass   // of one replica; nil once handed on
	keys   [][]byte
	view   read.View
	memory read.Memory
	ended  time.Time // when the group was looked up, zero before
	record kv.Record

	onAnswer func(int, kv.Status, error) // method values, made once
	onLarge  func(int)
}

var bursts = sync.Pool{New: func() any {
	b := new(Burst)
	b.onAnswer, b.onLarge = b.found, b.leave
	return b
}}

// NewBurst begins a burst. Answer ends it.
func NewBurst(now time.Time) *Burst {
	b := bursts.Get().(*Burst)
	b.now = now
	return b
}

// Enter is Pass.Enter for a get. If the get can be read right away it is kept for Answer. One that
// is throttled or needs a read barrier leaves the burst and is answered on its own.
func (b *Burst) Enter(p *Pass, r Request) {
	switch {
	case !p.admit(r, b.now):
	case !p.held.Free():
		p.hold()
	case !p.anyReplica() && !p.replica.TryReadAt(b.now):
		p.replica.ReadBarrier(p.onBarrier)
	default:
		b.take(p)
	}
}

// take keeps a get for Answer. If the replica has been returning large records, batching saves
// nothing and the get is queued on its connection instead.
func (b *Burst) take(p *Pass) {
	if _, large := p.replica.Reads.Large(); large {
		p.caller.Queue(p.onTask)
		return
	}
	b.passes = append(b.passes, p)
}

// leave queues the i-th get of the group on its own, after its record has turned out to be large.
func (b *Burst) leave(i int) {
	p := b.group[i]
	b.group[i] = nil
	p.caller.Queue(p.onTask)
}

// Answer performs the collected gets, grouped by replica. It returns b to a pool, so b must not be
// used afterwards.
func (b *Burst) Answer() {
	for i, p := range b.passes {
		if p == nil {
			continue
		}
		r := p.replica
		b.group, b.keys = b.group[:0], b.keys[:0]
		for j, q := range b.passes[i:] {
			if q != nil && q.replica == r {
				b.group, b.keys = append(b.group, q), append(b.keys, q.key)
				b.passes[i+j] = nil
			}
		}
		b.read(r)
	}
	clear(b.group)
	clear(b.keys)
	b.passes, b.view, b.memory, b.record = b.passes[:0], read.View{}, read.Memory{}, kv.Record{}
	bursts.Put(b)
}

// read answers b.group, whose gets are all for r, with one batched lookup.
func (b *Burst) read(r *host.Replica) {
	if len(b.group) == 1 || r.HasLocks() {
		b.readSingly()
		return
	}
	b.ended, b.view = time.Time{}, b.group[0].view()
	eng, err := r.Acquire()
	if err != nil {
		for _, p := range b.group {
			p.refuse(kv.ErrUnknown)
		}
		return
	}
	defer eng.Release()
	b.memory = read.Memory{Engine: b.view.Checked(eng.Engine), Repeatable: true, RowCacheOnly: r.Reads.Cold()}
	b.view.Engine = &b.memory
	defer panics.Contain("read", b.readSingly) // so that only the get which causes it fails
	r.Reads.GetMany(b.view, b.keys, &b.record, b.onAnswer, b.onLarge)
}

// readSingly answers the remaining gets of the group one by one.
func (b *Burst) readSingly() {
	for _, p := range b.group {
		if p != nil {
			p.read()
		}
	}
}

// found answers the i-th get of the group. b.record is overwritten for the next one. The clock is
// read only for the first, so all gets of a group are accounted with the same latency.
func (b *Burst) found(i int, s kv.Status, err error) {
	p := b.group[i]
	b.group[i] = nil
	defer panics.Contain("read", p.abort)
	if p.unreadable(err) {
		return
	}
	if b.ended.IsZero() {
		b.ended = time.Now()
	}
	p.found(s, &b.record, b.view.NowSec, b.ended)
}
