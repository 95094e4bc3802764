package oxia

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/load"
)

const (
	// followPause is how often a stream checks with the leader even though nothing is applied
	// locally, in case this server is cut off.
	followPause = time.Second
	// distantPause is the polling interval when there is no local replica to signal writes.
	distantPause = 20 * time.Millisecond
	// maxWaiting streams of a server wait at the leader, which knows of a commit some 20 ms before
	// its followers. Further ones read the replica here, and leave the connections to requests.
	maxWaiting = 128
	// eventWeight is about how much larger notifications are in memory than in storage.
	eventWeight = 8
)

// follow calls look at once, and again whenever the local replica applies a write or a timer fires.
// It returns when look fails, the call ends or the server closes. Reads may be stale, except that
// one round per followPause goes to the leader.
//
// The wake-up channel is obtained before look runs, so a write applied during look is not missed.
func (r *reader) follow(look func() error) error {
	var asked time.Time
	t := time.NewTimer(0)
	defer t.Stop()
	for {
		applied, pause := r.inventory.Applied(r.shard.table(), r.shard.partition()), followPause
		if applied == nil {
			pause = distantPause
		}
		if r.stale = time.Since(asked) < followPause; !r.stale {
			asked = time.Now()
		}
		if err := look(); err != nil {
			return err
		}
		if r.tenure != nil && r.tenure.over() {
			return r.refusal(r.ctx, r.shard, kv.ErrNotLeader)
		}
		if !r.stale && r.caughtUp != nil {
			r.caughtUp(asked)
		}
		if r.waited {
			pause = 0
		}
		t.Reset(pause)
		select {
		case <-applied:
		case <-t.C:
		case <-r.ctx.Done():
			return r.ended(r.ctx)
		case <-r.closing:
			return errClosing
		}
	}
}

// GetNotifications streams one batch of change notifications per write request, in order. Offsets
// are assigned when the log is applied and are equal on all replicas, so a client can resume at any
// server. Without a start offset the stream begins at the current position.
func (s *service) GetNotifications(q *wire.NotificationsRequest, stream grpc.ServerStreamingServer[wire.NotificationBatch]) error {
	r, err := s.reader(watching(stream.Context()), &q.Shard)
	if err != nil {
		return err
	}
	switch {
	case r.shard.keyed():
		return s.notifyKeyed(q, stream)
	case r.shard.whole():
		return s.notifyWhole(q, stream)
	case r.shard.side():
		r.shard = r.shard.behind()
	}
	r.endWithTenure()
	after, first, err := r.subscribe(q.StartOffsetExclusive)
	if err != nil {
		return err
	}
	send := func(b *wire.NotificationBatch) error {
		b.Shard = q.Shard
		return stream.Send(b)
	}
	if first != nil {
		if err := send(first); err != nil {
			return err
		}
	}
	return r.changes(after, func(b *wire.NotificationBatch) error {
		if uint64(b.Offset) != after+1 { // offsets are consecutive
			return errFellBehind
		}
		after++
		return sendBatch(b, send)
	})
}

// errFellBehind ends a stream whose next batch has expired. The client then resumes it, since only
// the first message of a stream can report a gap.
var errFellBehind = status.Error(codes.Unavailable, "notifications expired before they were sent; resume the stream")

// subscribe returns the position after which a stream begins, and the empty batch that must be sent
// first, if there is one. A nil offset means the present, and a negative one the oldest stored batch.
//
// If batches after the offset have expired, the empty batch has the timestamp 0 and the offset of the
// last expired one. That is Oxia's signal for missed notifications.
func (r *reader) subscribe(offset *int64) (after uint64, first *wire.NotificationBatch, err error) {
	if offset == nil {
		after, err = r.position()
	} else {
		after, err = r.skipExpired(uint64(max(*offset, 0)))
	}
	first = &wire.NotificationBatch{Offset: int64(after), Timestamp: uint64(time.Now().UnixMilli())}
	switch client := audienceOf(r.ctx); {
	case offset != nil && *offset >= 0 && first.Offset > *offset:
		first.Timestamp = 0
	case offset != nil && !client.sdk && !client.java: // only these wait for a first message when they resume
		first = nil
	}
	return after, first, err
}

// skipExpired returns the position of the last expired batch that follows position after, or after
// itself if none has expired.
func (r *reader) skipExpired(after uint64) (uint64, error) {
	// The position is read first, so that a batch which is written in between does not count as expired.
	expired, err := r.position()
	if err != nil || expired <= after {
		return after, err
	}
	q := kv.Range{Span: r.changesAfter(after), Want: kv.Want{NoValues: true, MaxRows: 1}}
	_, err = r.page(&q, func(k []byte, _ *kv.Record) error {
		expired = numberOf(k) - 1
		return nil
	})
	return expired, err
}

// changesAfter is the span of the notification batches that follow a position.
func (r *reader) changesAfter(position uint64) kv.Span {
	span := r.rows(key.RowChange)
	span.Lower = key.AppendNumbered(nil, r.shard.slot(), key.RowChange, position+1)
	return span
}

// endWithTenure makes follow end once the leadership has left this server, unless the client is Python's,
// which would not turn to the new leader.
func (r *reader) endWithTenure() {
	if !audienceOf(r.ctx).python {
		r.tenure = r.tenureOf(r.shard)
	}
}

// changes streams the stored notification batches that follow position after. It returns only with
// an error. Each page is collected before it is sent, because the callback of page must not block
// on the client.
func (r *reader) changes(after uint64, send func(*wire.NotificationBatch) error) error {
	rows := kv.Range{Want: kv.Want{MaxRows: messageRecords, MaxBytes: pageBytes / eventWeight}}
	rows.Span = r.changesAfter(after)
	r.memory = newReservation(r.ctx, eventWeight)
	return r.follow(func() error {
		defer r.memory.release()
		if r.wait = r.waiting.TryAcquire(1); r.wait {
			defer r.waiting.Release(1)
			r.stale = false
		}
		var found []*wire.NotificationBatch
		for _, err := range r.pages(&rows, func(k []byte, rec *kv.Record) error {
			batch, err := r.batch(k, rec)
			found = append(found, batch)
			return err
		}) {
			for _, b := range found {
				if err == nil {
					err = send(b)
				}
			}
			if found = nil; err != nil {
				return err
			}
		}
		return nil
	})
}

// position returns the offset of the partition's latest notification batch, or 0 if it was never
// written.
func (r *reader) position() (last uint64, err error) {
	c := r.newCall(r.ctx, r.shard, load.Get)
	defer r.free(c)
	c.key = key.AppendRow(nil, r.shard.slot(), key.RowCounters)
	c.found = func(rec *kv.Record) { _, last = kv.Counters(rec.Value) }
	err = r.outcome(c, r.run(r.ctx, c))
	return last, err
}

// numberOf reads what key.AppendNumbered has appended.
func numberOf(k []byte) uint64 {
	if len(k) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(k)
}

// batch decodes a key.RowChange row into notifications, sorted by key.
func (r *reader) batch(k []byte, rec *kv.Record) (*wire.NotificationBatch, error) {
	out := &wire.NotificationBatch{Shard: int64(r.shard), Timestamp: rec.WriteTimeMS, Offset: int64(numberOf(k))}
	for rest := rec.Value; len(rest) > 0; {
		var e kv.Event
		var err error
		if e, rest, err = kv.CutEvent(rest); err != nil {
			return out, unreadable(kv.Corrupt)
		}
		out.Notifications = append(out.Notifications, &wire.NotificationEntry{
			Key: new(string(key.AppendUnordered(nil, e.Key))), Value: notification(&e),
		})
	}
	slices.SortFunc(out.Notifications, func(a, b *wire.NotificationEntry) int { return cmp.Compare(*a.Key, *b.Key) })
	return out, nil
}

func notification(e *kv.Event) *wire.Notification {
	switch e.What {
	case kv.Created:
		return &wire.Notification{Type: wire.NotificationType_KEY_CREATED, VersionId: new(e.Version)}
	case kv.Modified:
		return &wire.Notification{Type: wire.NotificationType_KEY_MODIFIED, VersionId: new(e.Version)}
	case kv.Removed:
		return &wire.Notification{Type: wire.NotificationType_KEY_DELETED}
	}
	return &wire.Notification{Type: wire.NotificationType_KEY_RANGE_DELETED, KeyRangeLast: new(string(key.AppendUnordered(nil, e.End)))}
}
