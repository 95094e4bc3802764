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

// The Python client says that a call has a partition key only by sending it to one shard instead of
// all. With a single shard, a range deletion under a partition key would look like one of the whole
// namespace. So the client is shown further shards, which have no hashes and therefore get only the
// calls that go to all, in this order:
//
//	                  hashes   keys, lists, sessions   range deletions        notifications
//	side shard 0..n   none     nothing                 of that partition      of that partition
//	keyed shard       all      of all partitions       see deleteKeyedRange   none
//
// Notifications thus keep the offsets of their partitions, and resume exactly.
const (
	// keyedPartition is the partition number of the keyed shard, which is a whole one.
	keyedPartition = wholePartition - 1
	// firstSide is that of the side shard of partition 0. No table has as many partitions.
	firstSide = 1 << 15
)

func (s shardID) keyed() bool { return s.valid() && s.partition() == keyedPartition }

func (s shardID) side() bool { return s.valid() && s.partition() >= firstSide && !s.whole() }

// behind returns the partition for which a side shard stands.
func (s shardID) behind() shardID { return s - firstSide }

// writeSide carries out the range deletions that are sent to a side shard.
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

// deleteKeyedRange handles a range deletion at the keyed shard. One without a partition key has just
// been to the side shards, and is done. Any other has a partition key that the server is not told. Any
// record in the range may belong to another one, so the deletion is refused unless the range is empty.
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

// notifyKeyed serves the notifications of the keyed shard: a first message, for which the client waits.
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
	// sweptLife is how soon after the last side shard a range deletion must reach the keyed shard to be
	// recognised. A later one counts as having a partition key, which deletes nothing.
	sweptLife = 5 * time.Second
	maxSwept  = 256
)

// sweptRanges are the range deletions of a connection on their way through the side shards, each with the
// partition that it has last been to.
type sweptRanges struct {
	mu  sync.Mutex
	all []sweptRange // oldest first
}

type sweptRange struct {
	id rangeID
	at time.Time
}

// rangeID stands for a range, whose keys may be long.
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

// take reports whether a range was added lately, and forgets it.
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
