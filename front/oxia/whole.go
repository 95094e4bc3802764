package oxia

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// wholePartition is the partition number of a virtual shard that stands for an entire namespace.
// The Python client routes keys differently from the Go, Java and Node clients, so it would not
// find their records. It is therefore shown this one shard, and the server does the routing.
// Oxia's own client for Python gets the variant that side.go describes.
const wholePartition = 1<<16 - 1

func (s shardID) whole() bool { return s.valid() && s.partition() >= keyedPartition }

// parts are the readers of all shards of a namespace.
type parts []*reader

func (s *service) parts(ctx context.Context, whole shardID) (parts, error) {
	n, err := s.namespaceAt(ctx, whole)
	if err == nil {
		if hidden := s.hides(ctx, n); hidden != nil { // errors must not reveal which tables exist
			s.gate.AuditRefusal(gate.Request{Who: callerOf(ctx), Op: load.Scan, Table: n.table}, n.name, hidden)
			err = errNoNamespace
		}
	}
	switch {
	case errors.Is(err, errNoNamespace):
		return nil, s.refusal(ctx, whole, s.gate.Hidden(callerOf(ctx)))
	case err != nil:
		return nil, s.refusal(ctx, whole, kv.ErrBusy)
	}
	return s.partsOf(ctx, n, whole), nil
}

// partsOf is parts for a namespace that has been looked up, and that the caller may see.
func (s *service) partsOf(ctx context.Context, n namespace, whole shardID) parts {
	all := make(parts, len(n.leaders))
	for i := range all {
		all[i] = &reader{service: s, ctx: ctx, shard: whole.sibling(int32(i)), order: n.order}
	}
	return all
}

// nearer compares two results in the table's key order, by secondary key and then by primary key.
func (r *reader) nearer(a, b *wire.GetResponse) int {
	if r.order == setting.Natural {
		return cmp.Or(cmp.Compare(a.GetSecondaryIndexKey(), b.GetSecondaryIndexKey()), cmp.Compare(a.GetKey(), b.GetKey()))
	}
	return cmp.Or(bytes.Compare(ordered(a.GetSecondaryIndexKey()), ordered(b.GetSecondaryIndexKey())), bytes.Compare(ordered(a.GetKey()), ordered(b.GetKey())))
}

// createWhole opens a session with the same id in every partition. After a partial failure, the
// sessions already opened are left to time out.
func (s *service) createWhole(ctx context.Context, q *wire.CreateSessionRequest) (*wire.CreateSessionResponse, error) {
	ctx = writing(ctx)
	id := s.gate.SessionID(callerOf(ctx))
	return &wire.CreateSessionResponse{SessionId: id}, s.everywhere(ctx, shardID(q.Shard), func(shard int64) error {
		_, err := s.openSession(ctx, &wire.CreateSessionRequest{Shard: shard, SessionTimeoutMs: q.SessionTimeoutMs, ClientIdentity: q.ClientIdentity}, id)
		return err
	})
}

// everywhere calls do for every partition of a namespace, waits for all calls and returns the first
// error. They run concurrently, so that a partition without a leader does not delay the heartbeats
// of the others.
func (s *service) everywhere(ctx context.Context, whole shardID, do func(shard int64) error) error {
	p, err := s.parts(ctx, whole)
	return cmp.Or(err, p.each(func(_ int, r *reader) error { return do(int64(r.shard)) }))
}

const (
	// maxFanOut bounds the shards that one request works on at once.
	maxFanOut = 64
	// wholeStep is the number of offsets per millisecond in a merged notification stream. Each
	// partition counts its own positions, so the merged stream uses time instead.
	wholeStep = 1 << 10
	// overlap is the allowance for clock skew. A resumed stream starts this much earlier, repeating
	// notifications rather than losing them.
	overlap = time.Second
)

// watermark makes the offsets of a stream that has the notifications of several shards. An
// offset is the time of the shard that is furthest behind, so that a client that reconnects with
// it misses nothing of any.
type watermark struct {
	offset int64    // the last one
	sentMS []uint64 // by shard: all that is older was sent
}

func (w *watermark) advance(shard int, unixMS uint64) { w.sentMS[shard] = max(w.sentMS[shard], unixMS) }

// next returns the offset for the next message. Offsets increase strictly, even while the slowest
// partition does not advance.
func (w *watermark) next() int64 {
	w.offset = max(w.offset+1, int64(slices.Min(w.sentMS))*wholeStep)
	return w.offset
}

// notifyWhole merges the notifications of all partitions into one stream. Order is preserved only
// within a partition, and a client that resumes may see notifications twice.
func (s *service) notifyWhole(q *wire.NotificationsRequest, stream grpc.ServerStreamingServer[wire.NotificationBatch]) error {
	group, ctx := errgroup.WithContext(watching(stream.Context()))
	p, err := s.parts(ctx, shardID(q.Shard))
	if err != nil {
		return err
	}
	nowMS := s.clock.UnixMS(time.Now())
	after, err := p.positions(q.StartOffsetExclusive)
	if err != nil {
		return err
	}
	mark := watermark{offset: q.GetStartOffsetExclusive(), sentMS: make([]uint64, len(p))}
	if q.StartOffsetExclusive == nil {
		mark.offset = int64(nowMS) * wholeStep
		if err := stream.Send(&wire.NotificationBatch{Shard: q.Shard, Offset: mark.offset, Timestamp: nowMS}); err != nil {
			return err
		}
	}
	var mu sync.Mutex // guards mark and stream
	for i, r := range p {
		r.caughtUp = func(at time.Time) {
			mu.Lock()
			defer mu.Unlock()
			mark.advance(i, s.clock.UnixMS(at))
		}
		send := func(b *wire.NotificationBatch) error {
			mu.Lock()
			defer mu.Unlock()
			mark.advance(i, b.Timestamp)
			b.Shard, b.Offset = q.Shard, mark.next()
			return stream.Send(b)
		}
		group.Go(panics.AsError("oxia", func() error {
			return r.changes(after[i], func(b *wire.NotificationBatch) error { return sendBatch(b, send) })
		}))
	}
	return group.Wait()
}

// positions converts an offset of the merged stream to the position in each partition after which
// to resume. A nil offset gives the current positions.
func (p parts) positions(offset *int64) (after []uint64, err error) {
	after = make([]uint64, len(p))
	for i := 0; i < len(p) && err == nil; i++ {
		if offset == nil {
			after[i], err = p[i].position()
		} else {
			after[i], err = p[i].positionAt(uint64(max(*offset, 0)) / wholeStep)
		}
	}
	return after, err
}

// positionAt returns the position of the last batch written more than overlap before unixMS, or 0
// if none is stored.
func (r *reader) positionAt(unixMS uint64) (position uint64, err error) {
	q := kv.Range{Span: r.rows(key.RowChange), Reverse: true, Want: kv.Want{MaxRows: messageRecords}}
	if unixMS == 0 {
		return 0, nil
	}
	for _, err = range r.pages(&q, func(k []byte, rec *kv.Record) error {
		if rec.WriteTimeMS+uint64(overlap.Milliseconds()) < unixMS {
			position = max(position, numberOf(k))
		}
		return nil
	}) {
		if position != 0 {
			break
		}
	}
	return position, err
}
