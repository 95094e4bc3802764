package chaos

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/key"
)

// A Pipeline increments one record by 1 again and again, on one connection of the Pegasus protocol and
// without waiting for the answers. The sums in the answers show the order in which the increments
// were applied. It asks not to be forwarded, since forwarded writes are promised no order.
type Pipeline struct {
	Table, Partitions int32
	HashKey, SortKey  []byte
	// Batch increments are sent at once, with a Pause after them.
	Batch int
	Pause time.Duration
	// Linger is how long the last answers are awaited.
	Linger time.Duration
}

// Sums are the results of the increments that have succeeded, by their sequence numbers.
type Sums map[int32]int64

// InOrder returns an error if an increment was applied before one that had been sent earlier.
func (s Sums) InOrder() error {
	sent := slices.Sorted(maps.Keys(s))
	for i := 1; i < len(sent); i++ {
		if first, second := sent[i-1], sent[i]; s[second] <= s[first] {
			return fmt.Errorf("increment %d of a connection made the sum %d, and the later increment %d made it %d", first, s[first], second, s[second])
		}
	}
	return nil
}

// Run sends until ctx ends or the connection breaks, and closes the connection.
func (p Pipeline) Run(ctx context.Context, conn net.Conn) (sums Sums, sent int) {
	sums = Sums{}
	var mu sync.Mutex
	unanswered, done := 0, false
	var reader sync.WaitGroup
	reader.Go(func() {
		defer conn.Close()
		for more := true; more; {
			h, body, err := readReply(conn)
			if err != nil {
				return
			}
			var answer rrdb.IncrResponse
			if h.Error == "ERR_OK" && frame.Decode(body, &answer) == nil && answer.Error == 0 {
				sums[h.Seq] = answer.NewValue_
			}
			mu.Lock()
			unanswered--
			more = unanswered > 0 || !done
			mu.Unlock()
		}
	})
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now().Add(p.Linger)) }) // fails only once it is closed
	defer stop()
	for !done {
		mu.Lock()
		unanswered, done = unanswered+p.Batch, ctx.Err() != nil
		mu.Unlock()
		if _, err := conn.Write(p.requests(sent)); err != nil {
			conn.Close()
			break
		}
		sent += p.Batch
		time.Sleep(p.Pause)
	}
	reader.Wait()
	return sums, sent
}

// requests encodes the batch that follows so many increments.
func (p Pipeline) requests(sent int) (frames []byte) {
	hash := key.Hash(p.HashKey, nil)
	h := frame.Header{
		Proto: frame.ProtoTHFT0, Name: frame.RPCIncr, Reroutes: true,
		AppID: p.Table, PartitionIndex: key.PartitionIndex(hash, p.Partitions), PartitionHash: hash,
	}
	arg := &rrdb.IncrRequest{Key: &base.Blob{Data: key.Append(nil, p.HashKey, p.SortKey)}, Increment: 1}
	for i := range p.Batch {
		h.Seq = int32(sent + i + 1)
		frames = frame.AppendRequest(frames, &h, arg)
	}
	return frames
}

// readReply reads one reply in version 0 of the Thrift framing.
func readReply(r io.Reader) (frame.Header, []byte, error) {
	var buf []byte
	for {
		n, need, err := frame.ReplySize(frame.ProtoTHFT0, buf)
		if err != nil {
			return frame.Header{}, nil, err
		}
		if n > 0 && len(buf) >= n {
			return frame.ParseReply(frame.ProtoTHFT0, buf)
		}
		more := make([]byte, max(1, max(n, need)-len(buf)))
		if _, err := io.ReadFull(r, more); err != nil {
			return frame.Header{}, nil, err
		}
		buf = append(buf, more...)
	}
}

// KeyInLastPartition returns a hash key that every split of its shard passes to the new shard, for as
// long as the shard has more than one of 256 partitions.
func KeyInLastPartition() []byte {
	for i := 0; ; i++ {
		if k := fmt.Appendf(nil, "pipelined%d", i); key.SlotOf(key.Hash(k, nil)) >= 0xff00 {
			return k
		}
	}
}
