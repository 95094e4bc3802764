package shard

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
)

func takeInTime(t *testing.T, q *queue, maxOps, maxBytes int) []write {
	taken, late := q.take([]write{}, maxOps, maxBytes)
	require.Empty(t, late)
	return taken
}

func TestQueueHandsOutNoWriteWhoseCallerHasLeft(t *testing.T) {
	q, now := newQueue(10, time.Second), time.Now()
	q.now = func() time.Time { return now }
	q.open()
	hasty := write{kind: command.KindWrites, size: 1, ticket: overload.Ticket{Deadline: now.Add(time.Second)}}
	patient, vital := write{kind: command.KindWrites, size: 2}, write{kind: command.KindWrites, ticket: overload.Ticket{Vital: true}}
	for _, w := range []write{hasty, patient, hasty} {
		require.NoError(t, q.put(w))
	}
	now = now.Add(400 * time.Millisecond)
	require.Equal(t, errBusy, q.put(hasty), "it would wait for most of its time")
	require.NoError(t, q.put(patient))
	now = now.Add(time.Minute)
	require.ErrorIs(t, q.put(patient), kv.ErrBusy)
	require.NoError(t, q.put(vital))
	taken, late := q.take(nil, 10, 1<<20)
	require.Equal(t, []write{patient, patient, vital}, taken)
	require.Equal(t, []write{hasty, hasty}, late)
}

func TestQueueLeavesTimeForTheLog(t *testing.T) {
	q, now := newQueue(10, time.Second), time.Now()
	q.now = func() time.Time { return now }
	q.open()
	w := write{kind: command.KindWrites, ticket: overload.Ticket{Deadline: now.Add(time.Second)}}
	require.NoError(t, q.put(w))
	q.ahead.Store(int64(time.Second))
	require.Equal(t, errBusy, q.put(w))
	taken, late := q.take(nil, 10, 1<<20)
	require.Empty(t, taken)
	require.Len(t, late, 1)
}

// See movesClock.
func TestDuplicateEndsItsEntry(t *testing.T) {
	for sender, want := range map[kv.Sender]int{kv.SenderRecords: 2, kv.SenderBins: 2, kv.SenderPegasus: 3} {
		q := newQueue(10, time.Hour)
		q.open()
		for _, op := range []kv.Write{&kv.Put{}, &kv.Duplicate{Sender: sender}, &kv.Put{}} {
			require.NoError(t, q.put(write{kind: command.KindWrites, op: op}))
		}
		require.Len(t, takeInTime(t, q, 10, 1<<20), want, "sender %d", sender)
	}
}

// The model is a list. The queue refuses exactly at its bound, hands writes out in order, and
// makes each entry as large as the rules allow: one kind, and both limits unless it has one write.
func TestQueueAgainstAList(t *testing.T) {
	const queueOps, takeOps, takeBytes = 8, 3, 10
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
	q, r := newQueue(queueOps, time.Hour), rand.New(rand.NewPCG(1, 0))
	q.now = func() time.Time { return time.Time{} }
	q.open()
	model := []write{}
	for step := range 1000 {
		if r.IntN(3) == 0 {
			n := len(model)
			for !fits(model[:n]) {
				n--
			}
			require.Equal(t, model[:n], takeInTime(t, q, takeOps, takeBytes), step)
			model = model[n:]
			continue
		}
		w := write{kind: command.KindWrites, size: r.IntN(12), body: fmt.Append(nil, step)}
		if r.IntN(8) == 0 {
			w.kind = command.KindSweep
		}
		if len(model) == queueOps {
			require.Equal(t, errBusy, q.put(w), step)
			continue
		}
		require.NoError(t, q.put(w), step)
		model = append(model, w)
	}
}

// An answer may start the caller's next write, on the same goroutine.
func TestAnswerOfAClosingQueueMayWriteAgain(t *testing.T) {
	q := newQueue(10, time.Hour)
	q.open()
	var again error
	require.NoError(t, q.put(write{done: func(kv.Outcome, error) { again = q.put(write{}) }}))

	q.close(errClosing)
	require.Equal(t, errClosing, again)
}
