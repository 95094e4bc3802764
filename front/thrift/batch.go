package thrift

import (
	"bytes"
	"errors"
	"slices"

	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/load"
)

// maxJoinedBytes is the maximum total size of the puts that are merged into one write. It is well below the
// default size limit for a write.
const maxJoinedBytes = 256 << 10

// batchLen returns the number of calls at the head of queue that can run concurrently. A scan may read any
// hash key, so it never runs concurrently with a write.
func batchLen(queue []*call) int {
	var writes, scans bool
	for i, c := range queue {
		writes = writes || c.effect == writesKey
		scans = scans || c.effect == readsTable
		if writes && scans {
			return i
		}
	}
	return len(queue)
}

// runBatch runs calls concurrently, so that their writes can share log entries, and sends the replies in
// request order.
func (s *session) runBatch(batch []*call) {
	defer s.flush()
	if len(batch) == 1 {
		batch[0].run()
		s.send(batch[0])
		return
	}
	for _, c := range batch {
		c.oldest, c.done = make(chan struct{}), make(chan struct{})
	}
	for _, lane := range lanesOf(batch) {
		s.workers.Go(func() { runLane(lane) })
	}
	for _, c := range batch {
		close(c.oldest)
		select {
		case <-c.done:
		default:
			s.flush()
			<-c.done
		}
		s.send(c)
	}
}

// lanesOf splits a batch into lanes. The calls in a lane run in order, and different lanes run concurrently.
// If the batch writes to a hash key, all calls on that hash key share one lane. Every other call gets its own
// lane.
func lanesOf(batch []*call) (lanes [][]*call) {
	type target struct{ table, hashKey string }
	written := map[target][]*call{}
	for _, c := range batch {
		if c.effect == writesKey {
			written[target{c.request.Table, string(c.hashKey)}] = nil
		}
	}
	for i, c := range batch {
		t := target{c.request.Table, string(c.hashKey)}
		if lane, ok := written[t]; ok {
			written[t] = append(lane, c)
		} else {
			lanes = append(lanes, batch[i:i+1])
		}
	}
	for _, lane := range written {
		lanes = append(lanes, lane)
	}
	return lanes
}

func runLane(lane []*call) {
	for len(lane) > 0 {
		puts := joinablePuts(lane)
		calls := lane[:max(len(puts), 1)]
		lane = lane[len(calls):]
		if len(calls) > 1 && runJoined(calls, puts) {
			continue
		}
		for _, c := range calls {
			c.run()
		}
	}
}

// joinablePuts returns the puts at the head of lane that can be merged into one write. Otherwise each would
// have to wait for the previous put's log entry. A put with a request ID is never merged, because it needs
// its own stored outcome.
func joinablePuts(lane []*call) (puts []kv.Mutation) {
	var size int64
	for _, c := range lane {
		a, isPut := c.args.(*store.StorePutArgs)
		size += c.arrived
		if !isPut || c.refusal != nil || len(c.hashKey) == 0 || hasRequestID(a.Options) || size > maxJoinedBytes {
			break
		}
		put, err := c.putOf(&store.Item{SortKey: a.SortKey, Value: a.Value}, a.Options)
		if err != nil || slices.ContainsFunc(puts, func(m kv.Mutation) bool { return bytes.Equal(m.SortKey, a.SortKey) }) {
			break
		}
		puts = append(puts, put)
	}
	return puts
}

// runJoined executes puts as one write and finishes their calls. It returns false, without finishing the
// calls, if the write was rejected for a reason that may apply to only some of the puts.
func runJoined(calls []*call, puts []kv.Mutation) bool {
	err := calls[0].guarded(func(c *call) error {
		return c.do(operation{op: load.MultiPut, write: &kv.Mutate{HashKey: c.hashKey, Mutations: puts}}, checkAccepted)
	})
	if errors.Is(err, gateway.TooLarge) || errors.Is(err, gateway.Invalid) || errors.Is(err, gateway.Forbidden) {
		return false
	}
	for _, c := range calls {
		if err == nil {
			c.reply(&store.StorePutResult{})
		}
		c.finish(err)
	}
	return true
}
