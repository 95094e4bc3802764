package shard

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
)

// See movesClock.
func TestDuplicateEndsItsEntry(t *testing.T) {
	for sender, want := range map[kv.Sender]int{kv.SenderRecords: 2, kv.SenderBins: 2, kv.SenderPegasus: 3} {
		var q queue
		for _, op := range []kv.Write{&kv.Put{}, &kv.Duplicate{Sender: sender}, &kv.Put{}} {
			q.writes = append(q.writes, write{kind: command.KindWrites, op: op})
		}
		require.Len(t, q.take(nil, 10, 1<<20), want, "sender %d", sender)
	}
}

// The model is a list. The queue refuses exactly at its bounds, hands writes out in order, and
// makes each entry as large as the rules allow: one kind, and both limits unless it has one write.
func TestQueueAgainstAList(t *testing.T) {
	const queueOps, queueBytes, takeOps, takeBytes = 8, 30, 3, 10
	size := func(writes []write) (n int) {
		for _, w := range writes {
			n += w.size
		}
		return n
	}
	fits := func(entry []write) bool {
		mixed := slices.ContainsFunc(entry, func(w write) bool { return w.kind != command.KindWrites })
		return len(entry) <= 1 || !mixed && len(entry) <= takeOps && size(entry) <= takeBytes
	}
	q, r := newQueue(queueOps, queueBytes, time.Hour), rand.New(rand.NewPCG(1, 0))
	q.now = func() time.Time { return time.Time{} }
	q.open()
	model := []write{}
	for step := range 1000 {
		if r.IntN(3) == 0 {
			n := len(model)
			for !fits(model[:n]) {
				n--
			}
			require.Equal(t, model[:n], q.take([]write{}, takeOps, takeBytes), step)
			model = model[n:]
			continue
		}
		w := write{kind: command.KindWrites, size: r.IntN(12), body: fmt.Append(nil, step)}
		if r.IntN(8) == 0 {
			w.kind = command.KindSweep
		}
		if len(model) == queueOps || size(model)+w.size > queueBytes {
			require.Equal(t, errBusy, q.put(w), step)
			continue
		}
		require.NoError(t, q.put(w), step)
		model = append(model, w)
	}
}

// An answer may start the caller's next write, on the same goroutine.
func TestAnswerOfAClosingQueueMayWriteAgain(t *testing.T) {
	q := newQueue(10, 10, time.Hour)
	q.open()
	var again error
	require.NoError(t, q.put(write{done: func(kv.Outcome, error) { again = q.put(write{}) }}))

	q.close(errClosing)
	require.Equal(t, errClosing, again)
}
