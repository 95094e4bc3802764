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

// Pipelined commands must take effect in order. If they ran one at a time, each write would wait for the
// disks. Run as a single transaction, they wait only once or twice, and other clients see all of their
// effects at once, which can also happen in Redis. If the transaction is rejected for any reason, the
// commands run one at a time and each gets its own reply.
const (
	// maxSharedBytes is the maximum total size of the keys and operations in a pipeline's transaction.
	maxSharedBytes = 256 << 10
	// maxPause is the upper limit for pipeline.pause.
	maxPause = 63
	// longPipeline is the minimum number of writes for which waiting for a locked key is faster than running
	// the writes one at a time.
	longPipeline = 8
	// maxCounting is the maximum number of commands on counters that are split out of a contended pipeline; see
	// cutAtCounters.
	maxCounting = 4
	// contendedRounds is the number of long pipelines that are assumed to be contended after one has hit a
	// locked key.
	contendedRounds = 32
)

// pipeline holds the commands that are deferred so that they can run in one transaction. The first command is
// always a write.
type pipeline struct {
	requests    []*request
	keys, bytes int  // a key is counted each time it appears
	writes      int  // number of log entries needed to run the requests one at a time
	continues   bool // more input had already arrived after the last command

	// After a pipeline's transaction fails, the next pause pipelines run without one; skips is the number that
	// remain. pause grows with each failure, so that connections that contend for a key do not keep locking it.
	pause, skips int
	contended    int // remaining pipelines out of contendedRounds
}

// submit adds a command that is not inside MULTI to the batch. The Boolean argument is true if another command
// has already arrived after this command. The caller must not modify the command's arguments until batch.finish
// has been called.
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

// finish runs all submitted commands and writes their replies.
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

// joinsWith reports whether q would share a log entry with the preceding request even without a transaction;
// see unit.takes.
func (q *request) joinsWith(before *request) bool {
	return q.joins() && before.joins() && q.op == before.op && len(before.steps) == 1 &&
		slices.Equal(q.steps[0].key, before.steps[0].key) && !q.session.keepsOldValues()
}

// mayShare reports whether q can run in one transaction with the other commands of a pipeline. A read qualifies
// only if it is cheap, because every replica executes the transaction's reads. A read does not qualify if it has
// to be counted individually, either for a quota or for a table setting that restricts reads.
func (b *batch) mayShare(q *request) bool {
	t, err := b.s.selectedTable()
	switch {
	case err != nil || t.Settings.Redis.Pipelines == setting.KeyByKey || q.cmd.is(noMulti):
		return false
	case len(q.steps) == 0 || q.op.Write():
		return true
	}
	traits, _ := object.Check(q.ops[:q.steps[0].to])
	limits, none := &t.Settings.Throttling, setting.Throttle{}
	return traits.Brief && !t.Settings.Deny.Reads && limits.Read == none && limits.ReadBytes == none &&
		b.s.guard.Meter(b.s.who) == nil
}

// worthSharing reports whether the pipeline should be attempted as a single transaction. Two writes to different
// shards do not qualify, because a transaction across shards needs as many round trips as two separate writes.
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

// shardsOf returns the number of shards that requests access, according to this server's routing information.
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

// runPipeline runs the deferred commands and writes their replies. Only a long pipeline waits for keys that
// are locked by other transactions.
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

// cutAtCounters splits requests so that each command on a counter (a key that the pipeline increments) is in
// its own piece. Counters are the keys that clients most often contend for, and a single command takes no
// lock. If there are more than maxCounting such commands, requests is not split.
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

// share runs the requests as one transaction and writes their replies. If it returns an error, no request has
// been applied and no reply has been written.
func (b *batch) share(requests []*request, p purpose) error {
	b.addAll(requests)
	defer b.clear()
	switch err := b.runShared(p); {
	case err == nil:
	case isUnknown(err):
		b.fail(err)
	default:
		b.requests = emptied(b.requests) // keep clear from recycling the requests, which will be retried
		return err
	}
	b.answer()
	return nil
}

// runShared is like batch.transact, but sends the commands as a whole kv.Edit if they renew a single key. A transaction
// visits thousands of fields before it changes the expiry of a hash lazily, and an Edit only a few hundred.
func (b *batch) runShared(p purpose) error {
	if len(b.units) != 1 || b.s.keepsOldValues() || slices.ContainsFunc(b.requests, readsValues) {
		return b.transact(p)
	}
	u := b.units[0]
	if traits, _ := object.Check(u.ops); !traits.Expires {
		return b.transact(p)
	}
	u.keepWhole(false)
	if b.run(); u.err != "" && !u.unknown {
		return replyError(u.err)
	}
	return nil
}

// afterSharing handles the result of share. It adjusts the pipeline's backoff and, if the transaction failed,
// runs the requests one at a time.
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

// runOneByOne runs requests in order without a transaction, and writes each reply as it becomes available. If
// the session ends meanwhile, the remaining commands are rejected.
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

// placeWithoutStoring is like batch.place, but uses a transaction for a write command that returns a value. An
// ordinary write would persist the returned value, so that a retry can get the same reply. A transaction does
// not persist a large returned value. If the value is small, the transaction still needs only one log entry.
func (b *batch) placeWithoutStoring(q *request) {
	if q.writes() && readsValues(q) && mayLockFor(q.ops) {
		b.finishUnits()
		if err := b.share([]*request{q}, b.s.purposeOfRead()); err == nil {
			return
		}
	}
	b.place(q)
}
