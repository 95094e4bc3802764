package shard

import (
	"context"
	"math"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
)

// indexesNeedBarrier reports whether the log entry for these writes must complete before anything else is
// proposed. If a log entry changes too many index entries, apply returns its remaining writes to be proposed
// again, and later writes must not overtake them. Whether that can happen depends on the table's indexes, so the
// result is also true if one of the writes adds an index.
func (r *proposer) indexesNeedBarrier(writes []write) bool {
	writeAt := func(i int) kv.Write { return writes[i].op }
	return apply.MayTurnBack(r.p.Indexes(), len(writes), writeAt) || slices.ContainsFunc(writes, addsIndex)
}

func addsIndex(w write) bool {
	step, ok := w.op.(*kv.Index)
	return ok && step.Do == kv.IndexAdd
}

const (
	// largeRunMemory is the heap memory, including garbage, that is needed to apply and store the largest
	// write.
	largeRunMemory = 256 << 20
	// maxPermitHold limits how long a shard may hold a permit for a large run, so that a full or hung disk does
	// not block other shards for long.
	maxPermitHold = 30 * time.Second
)

// heapLimit returns the process's Go memory limit, which is derived from node.memory.
var heapLimit = sync.OnceValue(func() int64 {
	const unchanged = -1
	return debug.SetMemoryLimit(unchanged)
})

// allowance returns the value for command.Header.Allowance, which is about a sixth of node.memory. Each byte
// is held four times: twice in the Go heap, and twice in the engine.
func allowance() uint32 {
	return uint32(min(max(heapLimit()/8*3, command.MinAllowance), math.MaxUint32))
}

// largeRuns returns the process-wide semaphore that limits how many shards can apply a large run at the same
// time. A large run is a batch of log entries that needs a lot of memory.
var largeRuns = sync.OnceValue(func() *semaphore.Weighted {
	return semaphore.NewWeighted(max(1, min(heapLimit()/largeRunMemory, int64(runtime.GOMAXPROCS(0)))))
})

// hugeRuns ensures that only one run (a batch of applied entries) at a time exceeds command.MinAllowance,
// because a single such run may fill the heap.
var hugeRuns = semaphore.NewWeighted(1)

// largeRun holds a shard's permits for a run (a batch of applied entries) that needs a lot of memory. Apply
// limits the memory of a single run, but a transaction or a restart can start such a run on every shard of a
// server at once.
type largeRun struct{ large, huge runTurn }

// begin waits for a permit to apply a large run (a batch of log entries that needs a lot of memory). If the run
// later exceeds command.MinAllowance, beginHuge must also be called, and waits until no other run of that size
// is in progress.
func (l *largeRun) begin()     { l.large.take(largeRuns()) }
func (l *largeRun) beginHuge() { l.huge.take(hugeRuns) }

// end releases any permits that the shard holds.
func (l *largeRun) end() {
	l.huge.giveBack()
	l.large.giveBack()
}

// runTurn is one permit of a semaphore, which is released automatically after maxPermitHold.
type runTurn struct {
	of     *semaphore.Weighted
	expiry *time.Timer // nil if no permit is held
}

func (t *runTurn) take(turns *semaphore.Weighted) {
	if t.expiry != nil {
		return
	}
	_ = turns.Acquire(context.Background(), 1) // fails only if the context is done
	t.of, t.expiry = turns, time.AfterFunc(maxPermitHold, func() { turns.Release(1) })
}

func (t *runTurn) giveBack() {
	if t.expiry != nil && t.expiry.Stop() {
		t.of.Release(1)
	}
	t.expiry = nil
}
