package shard

import (
	"context"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/apply"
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

// largeRuns has the turns of the process. They follow the limit of its heap, which follows node.memory.
var largeRuns = sync.OnceValue(func() *semaphore.Weighted {
	const unchanged = -1
	fitting := debug.SetMemoryLimit(unchanged) / largeRunMemory
	return semaphore.NewWeighted(max(1, min(fitting, int64(runtime.GOMAXPROCS(0)))))
})

// largeRun is a shard's turn at a run that takes a lot of memory. Apply bounds one run, but a transaction
// or a restart can give such a run to every shard of a server at once.
type largeRun struct {
	expiry *time.Timer // nil without a turn
}

// begin waits for a turn.
func (l *largeRun) begin() {
	_ = largeRuns().Acquire(context.Background(), 1) // fails only with its context
	l.expiry = time.AfterFunc(longestTurn, func() { largeRuns().Release(1) })
}

// end gives the turn back, if the shard has one.
func (l *largeRun) end() {
	if l.expiry != nil && l.expiry.Stop() {
		largeRuns().Release(1)
	}
	l.expiry = nil
}
