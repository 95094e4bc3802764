package oxia

import (
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// searchPause caps the backoff between searches for the partition that holds a sequence.
const searchPause = 250 * time.Millisecond

// GetSequenceUpdates sends the last key of a sequence, at once and whenever it has changed.
//
// Keys in between may be skipped, which the protocol allows. Their numbers have a fixed width, so
// they can be compared as strings. A lower key than the last one sent is confirmed with the leader
// first.
func (s *service) GetSequenceUpdates(q *wire.GetSequenceUpdatesRequest, stream grpc.ServerStreamingServer[wire.GetSequenceUpdatesResponse]) error {
	r, err := s.findSequence(stream.Context(), q)
	if err != nil {
		return err
	}
	told := ""
	return r.follow(func() error {
		last, err := r.lastOf(q.Key)
		if err == nil && last < told && r.stale { // keys were deleted, or this replica is behind
			r.stale = false
			last, err = r.lastOf(q.Key)
		}
		if err != nil || last == "" || last == told {
			return err
		}
		told = last
		return stream.Send(&wire.GetSequenceUpdatesResponse{HighestSequenceKey: last})
	})
}

// findSequence returns the shard of a sequence. Where the request leaves several, it waits until
// one of them has a key of it.
func (s *service) findSequence(ctx context.Context, q *wire.GetSequenceUpdatesRequest) (*reader, error) {
	for pause := searchPause / 64; ; pause = min(2*pause, searchPause) {
		p, err := s.candidates(ctx, shardID(q.Shard))
		if err != nil {
			return nil, err
		}
		if len(p) == 1 {
			return p[0], nil
		}
		for _, r := range p {
			last, err := r.lastOf(q.Key)
			if last != "" || err != nil && q.Shard != 0 { // with 0 the error may be another namespace's
				return r, err
			}
		}
		if !s.pause(ctx, pause) {
			return nil, s.ended(ctx)
		}
	}
}

// candidates returns the partitions that may hold a sequence. The Go client names neither shard nor
// namespace. For it, the namespace in use on its connection is assumed or, failing that, every
// namespace that it may see.
func (s *service) candidates(ctx context.Context, shard shardID) (parts, error) {
	switch used := connectionOf(ctx).table.Load(); {
	case shard.whole():
		return s.parts(ctx, shard)
	case shard == 0 && used != 0:
		return s.parts(ctx, shardOf(used, wholePartition))
	case shard == 0:
		return s.readable(ctx)
	}
	r, err := s.reader(ctx, new(int64(shard)))
	return parts{r}, err
}

// readable returns the partitions of all namespaces on which the caller has a right. A namespace
// whose routes cannot be fetched is left out, since findSequence asks again.
func (s *service) readable(ctx context.Context) (all parts, err error) {
	names, err := s.routes.names.fresh(ctx, 0)
	if err != nil {
		return nil, s.refusal(ctx, 0, kv.ErrBusy)
	}
	var forbidden error
	for _, table := range slices.Sorted(maps.Keys(names)) {
		if s.gate.Knows(callerOf(ctx), names[table].Name) != nil {
			forbidden = kv.ErrForbidden // without the name, which is none of the caller's business
		} else if p, err := s.parts(ctx, shardOf(table, wholePartition)); err == nil {
			all = append(all, p...)
		}
	}
	if len(all) == 0 && forbidden != nil {
		return nil, s.refusal(ctx, 0, forbidden)
	}
	return all, nil
}

// lastOf returns the highest key of a sequence, or "" if it has none. It reads backwards and skips
// keys that sort into the sequence's range without being part of it.
func (r *reader) lastOf(name string) (last string, err error) {
	lower, upper := key.Sequence(name)
	prefix := key.AppendRow(nil, r.shard.slot(), key.RowRecord)
	q := kv.Range{
		Span: kv.Span{Lower: slices.Concat(prefix, lower), Upper: slices.Concat(prefix, upper)}, Reverse: true,
		Want: kv.Want{NoValues: true, MaxRows: 1},
	}
	for more := true; more && last == ""; {
		more, err = r.page(&q, func(k []byte, _ *kv.Record) error {
			found := string(key.AppendUnordered(nil, k))
			if _, ok := key.SequenceParts(name, found); ok {
				last = found
			}
			return nil
		})
	}
	return last, err
}
