package oxia

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// searchPause caps the backoff between searches for the namespace that holds a sequence.
const searchPause = 250 * time.Millisecond

// GetSequenceUpdates sends the last key of a sequence, at once and whenever it has changed.
//
// Keys in between may be skipped, which the protocol allows. Their numbers have a fixed width, so
// they can be compared as strings. A lower key than the last one sent is confirmed with the leader
// first.
func (s *service) GetSequenceUpdates(q *wire.GetSequenceUpdatesRequest, stream grpc.ServerStreamingServer[wire.GetSequenceUpdatesResponse]) error {
	p, err := s.findSequence(watching(stream.Context()), q)
	if err != nil {
		return err
	}
	if len(p) > 1 {
		err := p.followSequence(q, stream)
		if status.Code(err) == codes.FailedPrecondition {
			s.pause(stream.Context(), searchPause) // the Python client asks again at once
		}
		return err
	}
	r := p[0]
	r.endWithTenure()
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

// followSequence is GetSequenceUpdates for a request that does not name its partition.
func (p parts) followSequence(q *wire.GetSequenceUpdatesRequest, stream grpc.ServerStreamingServer[wire.GetSequenceUpdatesResponse]) error {
	group, ctx := errgroup.WithContext(watching(stream.Context()))
	changed := make(chan struct{}, 1)
	for _, part := range p {
		r, seen := &reader{service: part.service, ctx: ctx, shard: part.shard}, ""
		group.Go(panics.AsError("oxia", func() error {
			return r.follow(func() error {
				last, err := r.lastOf(q.Key)
				if err == nil && last != seen {
					seen = last
					select {
					case changed <- struct{}{}:
					default:
					}
				}
				return err
			})
		}))
	}
	group.Go(panics.AsError("oxia", func() error {
		for told := ""; ; {
			select {
			case <-changed:
			case <-ctx.Done():
				return p[0].ended(ctx)
			}
			last, err := p.highest(q)
			if err == nil && last != "" && last != told {
				told, err = last, stream.Send(&wire.GetSequenceUpdatesResponse{HighestSequenceKey: last})
			}
			if err != nil {
				return err
			}
		}
	}))
	return group.Wait()
}

// highest returns the last key of a sequence in a namespace, or an error if there may be several
// sequences of that name. For the Go client, each partition has its own. In a whole shard one sequence
// can span partitions, see tryAppend, but then has no key twice.
func (p parts) highest(q *wire.GetSequenceUpdatesRequest) (string, error) {
	ends, err := p.sequenceEnds(q.Key)
	switch {
	case err != nil || len(ends) == 0:
		return "", err
	case len(ends) == 1:
		return ends[0].key, nil
	case shardID(q.Shard).whole():
		at, err := p.locate(ends[1].key)
		if at.superseded == nil && status.Code(err) != codes.FailedPrecondition {
			return ends[0].key, err
		}
	}
	return "", errSeveralSequences(q.Key)
}

func errSeveralSequences(name string) error {
	return status.Errorf(codes.FailedPrecondition, "the sequence %q exists under several partition keys or in "+
		"several namespaces, and this client does not specify which one to use; give each sequence a unique name", name)
}

// sequenceEnd is the last key of a sequence in one partition.
type sequenceEnd struct {
	in  *reader
	key string
}

// sequenceEnds returns those of all partitions that have keys of a sequence, the highest first.
func (p parts) sequenceEnds(name string) ([]sequenceEnd, error) {
	ends := make([]sequenceEnd, len(p))
	err := p.each(func(i int, r *reader) (err error) {
		ends[i].in = p[i]
		ends[i].key, err = r.lastOf(name)
		return err
	})
	ends = slices.DeleteFunc(ends, func(e sequenceEnd) bool { return e.key == "" })
	slices.SortFunc(ends, func(a, b sequenceEnd) int { return cmp.Compare(b.key, a.key) })
	return ends, err
}

// findSequence returns the partitions of one namespace that may hold a sequence. Where the request
// leaves several namespaces, it waits until one of them has a key of it.
func (s *service) findSequence(ctx context.Context, q *wire.GetSequenceUpdatesRequest) (parts, error) {
	backoff := retry.Backoff{Min: searchPause / 64, Max: searchPause}
	for {
		p, err := s.candidates(ctx, shardID(q.Shard))
		if err != nil || len(p) > 0 && p[0].shard.table() == p[len(p)-1].shard.table() {
			return p, err
		}
		var table int32
		for _, r := range p {
			switch last, _ := r.lastOf(q.Key); { // an error may be another namespace's
			case last == "":
			case table != 0 && table != r.shard.table():
				return nil, errSeveralSequences(q.Key)
			default:
				table = r.shard.table()
			}
		}
		if table != 0 {
			return slices.DeleteFunc(p, func(r *reader) bool { return r.shard.table() != table }), nil
		}
		if !s.pause(ctx, backoff.Next()) {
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
		return s.parts(ctx, shardID(used))
	case shard == 0:
		return s.readable(ctx)
	}
	r, err := s.reader(ctx, new(int64(shard)))
	return parts{r}, err
}

// readable returns the partitions of all namespaces on which the caller has a right. It fails if the routes of one
// cannot be fetched: without that namespace, findSequence might settle on the wrong one for good.
func (s *service) readable(ctx context.Context) (all parts, err error) {
	tables, err := s.router.AllTables(ctx)
	if err != nil {
		return nil, s.refusal(ctx, 0, kv.ErrBusy)
	}
	var forbidden error
	for _, t := range tables {
		if t.Settings.Model != setting.ModelOrdered {
			continue
		}
		if s.gate.Knows(callerOf(ctx), t.Name) != nil {
			forbidden = kv.ErrForbidden // without the name, which is none of the caller's business
			continue
		}
		whole := shardOf(t.ID, wholePartition)
		switch n, err := s.namespaceAt(ctx, whole); {
		case errors.Is(err, errNoNamespace): // it has just been dropped
		case err != nil:
			return nil, s.refusal(ctx, 0, kv.ErrBusy)
		default:
			all = append(all, s.partsOf(ctx, n, whole.in(n.generation))...)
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
	for _, err = range r.pages(&q, func(k []byte, _ *kv.Record) error {
		found := string(key.AppendUnordered(nil, k))
		if _, ok := key.SequenceParts(name, found); ok {
			last = found
		}
		return nil
	}) {
		if last != "" {
			break
		}
	}
	return last, err
}
