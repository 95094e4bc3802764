package oxia

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zeebo/xxh3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
)

// The Python client does not send partition keys for range deletions. The only sign of a partition key is
// that the call goes to one shard instead of to all shards. With a single shard, a range deletion limited to
// a partition key would look like a deletion across the whole namespace. The client is therefore shown extra
// side shards. They own no hash range, so they receive only the calls that go to all shards, in this order:
//
//	                  hashes   keys, lists, sessions   range deletions        notifications
//	side shard 0..n   none     nothing                 of that partition      of that partition
//	keyed shard       all      of all partitions       see deleteKeyedRange   none
//
// Notifications therefore keep the offsets of their own partitions, and streams resume at the exact position.
const (
	// keyedPartition is the partition number of the keyed shard. The keyed shard is a whole shard: it covers
	// all partitions.
	keyedPartition = wholePartition - 1
	// firstSide is the partition number of the side shard for partition 0. It is higher than any real partition
	// number.
	firstSide = 1 << 15
)

func (s shardID) keyed() bool { return s.valid() && s.partition() == keyedPartition }

func (s shardID) side() bool { return s.valid() && s.partition() >= firstSide && !s.whole() }

// behind returns the ID of the real partition that side shard s represents.
func (s shardID) behind() shardID { return s - firstSide }

// writeSide handles a write request to a side shard. Only range deletions are allowed.
func (s *service) writeSide(ctx context.Context, q *wire.WriteRequest) (*wire.WriteResponse, error) {
	shard := shardID(*q.Shard).behind()
	_, err := s.parts(ctx, shard)
	switch {
	case err != nil:
		return nil, err
	case len(q.Puts)+len(q.Deletes) > 0:
		return nil, status.Error(codes.InvalidArgument, "this shard has no hash range, so it does not store any keys")
	}
	conn := connectionOf(ctx)
	begun := shard.partition() > 0 && len(q.DeleteRanges) == 1 && conn.swept.take(shard-1, q.DeleteRanges[0])
	workOf(ctx).wrote.Store(begun)
	out, err := s.Write(ctx, &wire.WriteRequest{Shard: new(int64(shard)), DeleteRanges: q.DeleteRanges})
	switch {
	case err != nil && shard.partition() > 0:
		return nil, partlyDone(err)
	case err != nil:
		return nil, err
	}
	for _, d := range q.DeleteRanges {
		conn.swept.add(shard, d)
	}
	return out, nil
}

// deleteKeyedRange handles a range deletion that the Python client sends to the keyed shard, which is the shard
// that owns all key hashes. There are two cases.
//
// If the deletion has no partition key, the client has just sent it to the side shards too. They have applied
// it, so there is nothing left to do.
//
// Otherwise the deletion has a partition key, but the client does not send that key. The records in the range
// might belong to other partition keys, so the deletion is rejected unless the range is empty.
func (p parts) deleteKeyedRange(d *wire.DeleteRangeRequest) error {
	if connectionOf(p[0].ctx).swept.take(p[len(p)-1].shard, d) || d.EndExclusive == "" {
		return nil
	}
	return p.each(func(_ int, r *reader) error {
		q := kv.Range{Span: r.between(d.StartInclusive, d.EndExclusive, false), Want: kv.Want{NoValues: true, MaxRows: 1}}
		_, err := r.page(&q, func([]byte, *kv.Record) error { return errKeyedRange })
		return err
	})
}

var errKeyedRange = status.Error(codes.FailedPrecondition, "nothing was deleted: the Python client does not send "+
	"the partition key, and the range may contain records of other partition keys; omit the partition key to delete "+
	"them all, delete them one by one, or use a table created with "+
	setting.PythonShardsName+"=real")

// notifyKeyed serves the notification stream of the keyed shard. It sends only the initial empty batch that
// the client waits for, and then keeps the stream open.
func (s *service) notifyKeyed(q *wire.NotificationsRequest, stream grpc.ServerStreamingServer[wire.NotificationBatch]) error {
	ctx := stream.Context()
	if _, err := s.parts(ctx, shardID(q.Shard)); err != nil {
		return err
	}
	if err := stream.Send(&wire.NotificationBatch{Shard: q.Shard, Timestamp: s.clock.UnixMS(time.Now())}); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
	case <-s.closing:
	}
	return s.ended(ctx)
}

const (
	// sweptLife is how long a range deletion is remembered after the last side shard has applied it. If the
	// deletion reaches the keyed shard later than that, it is assumed to have a partition key, and deletes
	// nothing more.
	sweptLife = 5 * time.Second
	maxSwept  = 256
)

// sweptRanges tracks the range deletions that one connection is sending through the side shards. Each entry
// includes the last partition that applied the deletion.
type sweptRanges struct {
	mu  sync.Mutex
	all []sweptRange // oldest first
}

type sweptRange struct {
	id rangeID
	at time.Time
}

// rangeID identifies a key range in a shard. It stores hashes of the bounds, because keys may be long.
type rangeID struct {
	shard      shardID
	start, end xxh3.Uint128
}

func idOfRange(shard shardID, d *wire.DeleteRangeRequest) rangeID {
	return rangeID{shard, xxh3.HashString128(d.StartInclusive), xxh3.HashString128(d.EndExclusive)}
}

func (s *sweptRanges) add(shard shardID, d *wire.DeleteRangeRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all) == maxSwept {
		s.all = slices.Delete(s.all, 0, 1)
	}
	s.all = append(s.all, sweptRange{idOfRange(shard, d), time.Now()})
}

// take reports whether a deletion of the same range was recorded for the given shard less than sweptLife ago. If
// so, it removes that entry.
func (s *sweptRanges) take(shard shardID, d *wire.DeleteRangeRequest) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := idOfRange(shard, d)
	i := slices.IndexFunc(s.all, func(r sweptRange) bool { return r.id == id && time.Since(r.at) < sweptLife })
	if i >= 0 {
		s.all = slices.Delete(s.all, i, i+1)
	}
	return i >= 0
}
