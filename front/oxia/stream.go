package oxia

import (
	"context"
	"errors"
	"io"
	"strconv"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
)

// Limits on the queued requests of one write stream. When either is reached the server stops
// reading from the stream. A request larger than maxPendingBytes is queued alone.
const (
	maxPending      = 1024
	maxPendingBytes = 512 << 10
)

// writeStream carries out the requests of a stream. Those that arrive while one update is under
// way become the next. With one update at a time no retry, no forwarding and no change of
// leader can reorder them.
type writeStream struct {
	*service
	stream grpc.BidiStreamingServer[wire.WriteRequest, wire.WriteResponse]
	shard  shardID

	pending chan write
	room    *semaphore.Weighted // bytes that may still be added to pending
	err     error               // why pending was closed; nil at the client's end

	led, moved bool // this server has led the shard; and another one has since
}

func (s *service) newWriteStream(stream grpc.BidiStreamingServer[wire.WriteRequest, wire.WriteResponse], shard shardID) *writeStream {
	return &writeStream{service: s, stream: stream, shard: shard, pending: make(chan write, maxPending), room: semaphore.NewWeighted(maxPendingBytes)}
}

// WriteStream answers requests in their order: that is how clients tell the answers apart.
func (s *service) WriteStream(stream grpc.BidiStreamingServer[wire.WriteRequest, wire.WriteResponse]) error {
	id, err := shardOfHeader(stream.Context())
	if err != nil {
		return err
	}
	shard, err := s.shard(stream.Context(), new(int64(id)))
	if err != nil {
		return err
	}
	w := s.newWriteStream(stream, shard)
	go func() { // ends with the stream's context
		defer close(w.pending)
		w.err = panics.AsError("oxia", w.receive)()
	}()
	here, look := s.tenureOf(shard), time.NewTicker(followPause)
	defer look.Stop()
	for !here.over() {
		select {
		case <-look.C:
		case first, more := <-w.pending:
			if !more {
				return w.err
			}
			if err := w.answer(w.gather(first)); err != nil {
				return err
			}
		case <-s.closing:
			return errClosing
		}
	}
	return s.refusal(stream.Context(), shard, kv.ErrNotLeader) // what has no answer yet was not written
}

// shardOfHeader reads the shard id from a stream's gRPC metadata. The namespace header must be
// present, but its value is unused: the shard id already identifies the table.
func shardOfHeader(ctx context.Context) (shardID, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	if len(md.Get("namespace")) == 0 {
		return 0, status.Error(codes.InvalidArgument, "a write stream requires the `namespace` header")
	}
	text := md.Get("shard-id")
	if len(text) == 0 {
		return 0, status.Error(codes.InvalidArgument, "a write stream requires the `shard-id` header")
	}
	n, err := strconv.ParseInt(text[0], 10, 64)
	if err != nil {
		return 0, status.Errorf(codes.InvalidArgument, "shard-id %q is not a number", text[0])
	}
	return shardID(n), nil
}

// receive validates incoming requests and queues them in pending, blocking while that is full. It
// runs on its own goroutine and returns nil when the client closes its side.
func (w *writeStream) receive() error {
	ctx := w.stream.Context()
	for {
		q, err := w.stream.Recv()
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = checkWrite(q)
		}
		if err != nil {
			return err
		}
		next := write{request: q, bytes: proto.Size(q)}
		if w.room.Acquire(ctx, next.weight()) != nil {
			return w.ended(ctx)
		}
		select {
		case w.pending <- next:
		case <-ctx.Done():
			return w.ended(ctx)
		}
	}
}

// weight is the request's share of writeStream.room. It is capped so that a request larger than the
// whole semaphore can still acquire it.
func (w *write) weight() int64 { return int64(min(w.bytes, maxPendingBytes)) }

// gather returns first and all requests queued behind it, without blocking. Their room is released
// at once, so the next batch can accumulate while this one is written.
func (w *writeStream) gather(first write) []write {
	all, weight := []write{first}, first.weight()
	for range len(w.pending) {
		next := <-w.pending
		all, weight = append(all, next), weight+next.weight()
	}
	w.room.Release(weight)
	return all
}

// answer executes writes as one update and sends their responses in order. If the combined update
// is too large or forbidden, nothing was written and the requests are retried one by one. An error
// ends the stream.
func (w *writeStream) answer(writes []write) error {
	ctx := w.stream.Context()
	switch {
	case w.shard.whole(), w.shard.side():
		return w.answerEach(writes)
	case w.moved: // the client sends them again, to the leader, and saves a hop from then on
		return w.refusal(ctx, w.shard, kv.ErrNotLeader)
	}
	forwarded, err := w.writeAll(ctx, w.shard, writes)
	if len(writes) > 1 && (errors.Is(err, kv.ErrTooLarge) || errors.Is(err, kv.ErrForbidden)) { // each is judged by itself
		return w.answerEach(writes)
	}
	if err != nil {
		return w.refusal(ctx, w.shard, err)
	}
	w.led, w.moved = !forwarded, w.led && forwarded
	for i := range writes {
		if err := w.send(writes[i].response()); err != nil {
			return err
		}
	}
	return nil
}

// answerEach executes and answers the requests one at a time, stopping at the first error.
func (w *writeStream) answerEach(writes []write) error {
	for _, one := range writes {
		one.request.Shard = new(int64(w.shard))
		if err := w.send(w.Write(w.stream.Context(), one.request)); err != nil {
			return err
		}
	}
	return nil
}

func (w *writeStream) send(out *wire.WriteResponse, err error) error {
	if err != nil {
		return err
	}
	return w.stream.Send(out)
}
