package redis

import (
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
)

// Commands that have arrived together must take effect in their order. One by one, each write would wait for the
// disks. As one transaction they wait once or twice, and other clients see all of them at once, as they may with
// Redis. If the transaction is rejected, for whatever reason, they run one by one and get their own replies.
const (
	// maxSharedBytes bounds the keys and operations of such a transaction.
	maxSharedBytes = 256 << 10
	// maxPause bounds pipeline.pause.
	maxPause = 63
	// longPipeline is the number of writes from which waiting for a busy key is faster than running them one by one.
	longPipeline = 8
	// maxCounting bounds the commands that are taken out of such a pipeline because they are on counters.
	maxCounting = 4
	// contendedRounds is how many long pipelines count as contended from the start, after one has met a lock.
	contendedRounds = 32
)

// pipeline is the commands that are held back so that they can share a transaction. The first is a write.
type pipeline struct {
	requests    []*request
	keys, bytes int  // a key counts each time that it is named
	writes      int  // the log entries that the requests would take one by one
	continues   bool // the last command had another behind it

	// pause is the number of transactions that are not tried after one has failed, and skips those that are left of
	// it. It grows with each failure, so that connections which contend for a key do not keep locking it.
	pause, skips int
	contended    int // what is left of contendedRounds
}

// submit adds a command outside a transaction. Its arguments must stay unchanged until finish.
func (b *batch) submit(c *command, args [][]byte, pipelined bool) {
	q, p := b.plan(c, args), &b.pipeline
	if len(p.requests) > 0 && (!p.hasRoom(q) || !b.mayShare(q)) {
		b.finish()
	}
	mayBegin := pipelined || p.continues && readsValues(q) // see placeWithoutStoring
	p.continues = pipelined
	if len(p.requests) > 0 || mayBegin && q.writes() && p.hasRoom(q) && b.mayShare(q) {
		p.add(q)
	} else {
		b.place(q)
	}
	if !pipelined {
		b.finish()
	}
}

// finish runs all commands that have been submitted, and writes their replies.
func (b *batch) finish() {
	b.finishUnits()
	p := &b.pipeline
	if len(p.requests) == 0 {
		return
	}
	b.runPipeline()
	p.requests, p.keys, p.bytes, p.writes = emptied(p.requests), 0, 0, 0
}

func (q *request) writes() bool { return len(q.steps) > 0 && q.op.Write() }

func (q *request) size() int {
	n := len(q.ops)
	for i := range q.steps {
		n += len(q.steps[i].key)
	}
	return n
}

func (p *pipeline) hasRoom(q *request) bool {
	return len(p.requests) < maxInFlight && p.keys+len(q.steps) <= kv.MaxPipelineKeys && p.bytes+q.size() <= maxSharedBytes
}

func (p *pipeline) add(q *request) {
	if q.writes() && (len(p.requests) == 0 || !q.joinsWith(p.requests[len(p.requests)-1])) {
		p.writes++
	}
	p.requests, p.keys, p.bytes = append(p.requests, q), p.keys+len(q.steps), p.bytes+q.size()
}

// joinsWith reports whether q shares an entry with the request before it even without a transaction; see unit.takes.
func (q *request) joinsWith(before *request) bool {
	return q.joins() && before.joins() && q.op == before.op && len(before.steps) == 1 &&
		slices.Equal(q.steps[0].key, before.steps[0].key) && !q.session.keepsOldValues()
}

// mayShare reports whether q may be in the transaction of a pipeline. A read must be brief, since every replica
// runs it, and must count by itself under a quota or a rule of the table for reads.
func (b *batch) mayShare(q *request) bool {
	t, err := b.s.selectedTable()
	switch {
	case err != nil || t.Settings.Redis.Pipelines == setting.KeyByKey || q.cmd.is(noMulti) || !b.s.front.o.Router.Transacts():
		return false
	case len(q.steps) == 0 || q.op.Write():
		return true
	}
	traits, _ := object.Check(q.ops[:q.steps[0].to])
	limits, none := &t.Settings.Throttling, setting.Throttle{}
	return traits.Brief && !t.Settings.Deny.Reads && limits.Read == none && limits.ReadBytes == none &&
		b.s.guard.Meter(b.s.who) == nil
}

// worthSharing reports whether a transaction is to be tried. Across shards it takes as many round trips as two writes.
func (b *batch) worthSharing() bool {
	p := &b.pipeline
	switch {
	case p.writes < 2 || len(p.requests) == 2 && b.shardsOf(p.requests) > 1:
		return false
	case p.skips > 0:
		p.skips--
		return false
	}
	return true
}

// shardsOf returns the number of shards that requests seem to be for.
func (b *batch) shardsOf(requests []*request) int {
	t, err := b.s.selectedTable()
	if err != nil {
		return len(requests)
	}
	shards := map[key.Slots]bool{}
	for _, q := range requests {
		for i := range q.steps {
			shards[b.s.front.shardOf(t.ID, q.steps[i].key).Slots] = true
		}
	}
	return len(shards)
}

// runPipeline answers the commands that are held back. Only a long pipeline waits for keys that others have locked.
func (b *batch) runPipeline() {
	p := &b.pipeline
	if !b.worthSharing() {
		b.runOneByOne(p.requests)
		return
	}
	long := p.writes >= longPipeline
	if !long || p.contended == 0 {
		if err := b.share(p.requests, sharedByPipeline); !long || !errors.Is(err, errLocked) {
			b.afterSharing(p.requests, err)
			return
		}
		p.contended = contendedRounds
	}
	p.contended--
	for _, some := range cutAtCounters(p.requests) {
		if len(some) <= 2 || b.s.quit {
			b.runOneByOne(some)
		} else {
			b.afterSharing(some, b.share(some, contendedPipeline))
		}
	}
}

// cutAtCounters divides requests so that each command on a key that they increment is alone, if those are few. Counters
// are the keys that clients most often share, and a single command takes no lock.
func cutAtCounters(requests []*request) (pieces [][]*request) {
	var counters keySet
	for _, q := range requests {
		if q.op == load.Incr && len(q.steps) == 1 {
			counters.add(q.steps[0].key)
		}
	}
	from, counting := 0, 0
	for i, q := range requests {
		if len(q.steps) == 1 && counters[string(q.steps[0].key)] {
			pieces = append(pieces, requests[from:i], requests[i:i+1])
			from, counting = i+1, counting+1
		}
	}
	if counting > maxCounting {
		return [][]*request{requests}
	}
	return append(pieces, requests[from:])
}

// share runs requests as a transaction, and answers them. After an error it has neither applied nor answered any.
func (b *batch) share(requests []*request, p purpose) error {
	for _, q := range requests {
		b.add(q)
	}
	defer b.clear()
	switch err := b.transact(p); {
	case err == nil:
	case isUnknown(err):
		b.fail(err)
	default:
		b.requests = emptied(b.requests) // which are not to be reused yet
		return err
	}
	b.answer()
	return nil
}

// afterSharing runs requests one by one if share has failed, and adjusts the pause.
func (b *batch) afterSharing(requests []*request, failure error) {
	p := &b.pipeline
	if failure == nil {
		p.pause /= 2
		return
	}
	p.pause = min(2*p.pause+1, maxPause)
	p.skips = p.pause
	b.runOneByOne(requests)
}

// runOneByOne writes the replies as they come. If the session ends meanwhile, the remaining commands are rejected.
func (b *batch) runOneByOne(requests []*request) {
	var flushed time.Time
	for _, q := range requests {
		if b.s.left && !q.op.Write() {
			continue
		}
		if b.s.quit {
			q.err, q.steps = errStopping, q.steps[:0]
		}
		b.placeWithoutStoring(q)
		flushed = b.s.flushIfSlow(flushed)
	}
	b.finishUnits()
}

// placeWithoutStoring is place, except that a write which returns a value runs as a transaction. That takes one log
// entry too if the value is small, and does not store a large one for retries.
func (b *batch) placeWithoutStoring(q *request) {
	if q.writes() && readsValues(q) && b.s.mayLockFor(q.ops) {
		b.finishUnits()
		if err := b.share([]*request{q}, b.s.purposeOnOneKey()); err == nil {
			return
		}
	}
	b.place(q)
}
