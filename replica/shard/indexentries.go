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

// indexesNeedBarrier reports whether nothing may be proposed behind an entry before it is answered. That keeps the
// order of the writes that apply turns back for their index entries. Whether it may do so depends on the indexes, so a
// new index must be known first.
func (r *proposer) indexesNeedBarrier(writes []write) bool {
	writeAt := func(i int) kv.Write { return writes[i].op }
	return apply.MayTurnBack(r.p.Indexes(), len(writes), writeAt) || slices.ContainsFunc(writes, addsIndex)
}

func addsIndex(w write) bool {
	step, ok := w.op.(*kv.Index)
	return ok && step.Do == kv.IndexAdd
}

const (
	// largeRunMemory is the heap that the largest write needs, with its garbage, while it is applied and stored.
	largeRunMemory = 256 << 20
	// longestTurn keeps a shard whose disk is full or hangs from holding up the others for long.
	longestTurn = 30 * time.Second
)

// heapLimit is the limit of the process's heap, which follows node.memory.
var heapLimit = sync.OnceValue(func() int64 {
	const unchanged = -1
	return debug.SetMemoryLimit(unchanged)
})

// allowance returns command.Header.Allowance, which is about a sixth of node.memory. Each byte is held four times:
// twice in the heap, and twice by the engine.
func allowance() uint32 {
	return uint32(min(max(heapLimit()/8*3, command.MinAllowance), math.MaxUint32))
}

// largeRuns has the turns of the process.
var largeRuns = sync.OnceValue(func() *semaphore.Weighted {
	return semaphore.NewWeighted(max(1, min(heapLimit()/largeRunMemory, int64(runtime.GOMAXPROCS(0)))))
})

// hugeRuns has the one turn of the runs that exceed command.MinAllowance, each of which may fill the heap.
var hugeRuns = semaphore.NewWeighted(1)

// largeRun is a shard's turn at a run that takes a lot of memory. Apply bounds one run, but a transaction
// or a restart can give such a run to every shard of a server at once.
type largeRun struct{ large, huge runTurn }

// begin waits for a turn. If the run grows further, beginHuge waits until no other is as large.
func (l *largeRun) begin()     { l.large.take(largeRuns()) }
func (l *largeRun) beginHuge() { l.huge.take(hugeRuns) }

// end gives back the turns that the shard has.
func (l *largeRun) end() {
	l.huge.giveBack()
	l.large.giveBack()
}

// runTurn is one unit of a semaphore, held for at most longestTurn.
type runTurn struct {
	of     *semaphore.Weighted
	expiry *time.Timer // nil without a turn
}

func (t *runTurn) take(turns *semaphore.Weighted) {
	if t.expiry != nil {
		return
	}
	_ = turns.Acquire(context.Background(), 1) // fails only with its context
	t.of, t.expiry = turns, time.AfterFunc(longestTurn, func() { turns.Release(1) })
}

func (t *runTurn) giveBack() {
	if t.expiry != nil && t.expiry.Stop() {
		t.of.Release(1)
	}
	t.expiry = nil
}
