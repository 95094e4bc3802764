package oxia

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zeebo/xxh3"
	"google.golang.org/grpc"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// Python's client looks for a key in another shard than the clients for Go, Java and Node do.
// So it is shown a namespace of several shards as one, whose number has wholePartition in it,
// and the server looks for the keys.
const wholePartition = 1<<16 - 1

func (s shardID) whole() bool { return s.valid() && s.partition() == wholePartition }

// parts are the readers of all shards of a namespace.
type parts []*reader

func (s *service) parts(ctx context.Context, whole shardID) (parts, error) {
	name, err := s.nameFor(ctx, whole)
	if err != nil {
		return nil, s.refusal(ctx, whole, s.gate.Hidden(callerOf(ctx)))
	}
	n, err := s.routes.find(ctx, name)
	if err != nil {
		return nil, s.refusal(ctx, whole, kv.ErrBusy)
	}
	all := make(parts, len(n.leaders))
	for i := range all {
		all[i] = &reader{service: s, ctx: ctx, shard: shardOf(n.table, int32(i))}
	}
	return all, nil
}

// of is where a key leads.
func (p parts) of(k string) *reader {
	return p[key.PartitionAt(uint16(uint32(xxh3.HashString(k))>>16), int32(len(p)))]
}

// holder has the record: it may have been written with a partition key, of which reads know
// nothing.
func (p parts) holder(k string) (*reader, *wire.GetResponse, error) {
	home := p.of(k)
	for _, r := range append(parts{home}, p...) {
		found, err := r.record(ordered(k), nil)
		if found != nil || err != nil {
			return r, found, err
		}
	}
	return home, nil, nil
}

// writeWhole takes the operations one by one; clients send one at a time.
func (s *service) writeWhole(ctx context.Context, q *wire.WriteRequest) (*wire.WriteResponse, error) {
	p, err := s.parts(ctx, shardID(*q.Shard))
	if err != nil {
		return nil, err
	}
	out := &wire.WriteResponse{}
	write := func(to *reader, one *wire.WriteRequest) error {
		one.Shard = new(int64(to.shard))
		got, err := s.Write(ctx, one)
		out.Puts, out.Deletes = append(out.Puts, got.GetPuts()...), append(out.Deletes, got.GetDeletes()...)
		return err
	}
	for _, put := range q.Puts {
		place := put.Key
		if put.PartitionKey != nil {
			place = *put.PartitionKey
		}
		if err := write(p.of(place), &wire.WriteRequest{Puts: []*wire.PutRequest{put}}); err != nil {
			return nil, err
		}
	}
	for _, d := range q.Deletes {
		at, _, err := p.holder(d.Key)
		if err == nil {
			err = write(at, &wire.WriteRequest{Deletes: []*wire.DeleteRequest{d}})
		}
		if err != nil {
			return nil, err
		}
	}
	for _, d := range q.DeleteRanges {
		for _, r := range p {
			if err := write(r, &wire.WriteRequest{DeleteRanges: []*wire.DeleteRangeRequest{d}}); err != nil {
				return nil, err
			}
		}
		out.DeleteRanges = append(out.DeleteRanges, &wire.DeleteRangeResponse{})
	}
	return out, nil
}

// get finds the one record, or the nearest of all shards.
func (p parts) get(g *wire.GetRequest) (best *wire.GetResponse, err error) {
	if g.ComparisonType == wire.KeyComparisonType_EQUAL && g.SecondaryIndexName == nil {
		at, _, err := p.holder(g.Key)
		if err != nil {
			return nil, err
		}
		return at.get(g)
	}
	largest := g.ComparisonType == wire.KeyComparisonType_FLOOR || g.ComparisonType == wire.KeyComparisonType_LOWER
	for _, r := range p {
		found, err := r.get(g)
		if err != nil {
			return nil, err
		}
		if best == nil || best.Status != wire.Status_OK || found.Status == wire.Status_OK && (nearer(found, best) < 0) != largest {
			best = found
		}
	}
	return best, nil
}

func nearer(a, b *wire.GetResponse) int {
	return cmp.Or(bytes.Compare(ordered(a.GetSecondaryIndexKey()), ordered(b.GetSecondaryIndexKey())), bytes.Compare(ordered(a.GetKey()), ordered(b.GetKey())))
}

// storedRow is a row with memory of its own. The key is what follows the kind of row.
type storedRow struct {
	key []byte
	kv.Record
}

// merge gives the rows of all shards in their order.
func (p parts) merge(query func(*reader) kv.Range, take func(*reader, storedRow) error) error {
	type source struct {
		*reader
		q    kv.Range
		more bool
		rows []storedRow
	}
	var all []*source
	for _, r := range p {
		all = append(all, &source{reader: r, q: query(r), more: true})
	}
	for {
		var first *source
		for _, s := range all {
			for len(s.rows) == 0 && s.more {
				var err error
				s.more, err = s.page(&s.q, func(k []byte, rec *kv.Record) error {
					row := storedRow{bytes.Clone(k), *rec}
					row.Value = bytes.Clone(rec.Value)
					s.rows = append(s.rows, row)
					return nil
				})
				if err != nil {
					return err
				}
			}
			if len(s.rows) > 0 && (first == nil || bytes.Compare(s.rows[0].key, first.rows[0].key) < 0) {
				first = s
			}
		}
		if first == nil {
			return nil
		}
		if err := take(first.reader, first.rows[0]); err != nil {
			return err
		}
		first.rows = first.rows[1:]
	}
}

// scan gives the records that a List or RangeScan asks for; keys alone if it wants no more.
func (p parts) scan(q *wire.RangeScanRequest, keysOnly bool, take func(*wire.GetResponse) error) error {
	return p.merge(func(r *reader) kv.Range {
		rows := kv.Range{Want: kv.Want{MaxRows: messageRecords, NoValues: keysOnly || q.SecondaryIndexName != nil}}
		if q.SecondaryIndexName == nil {
			rows.Span = r.between(q.StartInclusive, q.EndExclusive, q.EndInclusive)
		} else {
			rows.Span = r.indexed(*q.SecondaryIndexName, q.StartInclusive, q.EndExclusive, q.EndInclusive)
		}
		return rows
	}, func(r *reader, row storedRow) error {
		k, by := row.key, []byte(nil)
		if q.SecondaryIndexName != nil {
			var err error
			if by, k, err = key.DecodeIndex(row.key); err != nil {
				return err
			}
		}
		var found *wire.GetResponse
		var err error
		switch {
		case keysOnly:
			found = &wire.GetResponse{Key: new(string(key.AppendUnordered(nil, k)))}
		case by != nil:
			found, err = r.lead(*q.SecondaryIndexName, entry{by, k})
		default:
			found, err = response(k, &row.Record)
		}
		if found == nil || err != nil {
			return err
		}
		return take(found)
	})
}

func (s *service) listWhole(q *wire.ListRequest, stream grpc.ServerStreamingServer[wire.ListResponse]) error {
	p, err := s.parts(stream.Context(), shardID(*q.Shard))
	if err != nil {
		return err
	}
	out, size := &wire.ListResponse{}, 0
	scan := &wire.RangeScanRequest{StartInclusive: q.StartInclusive, EndExclusive: q.EndExclusive, SecondaryIndexName: q.SecondaryIndexName, EndInclusive: q.EndInclusive}
	err = p.scan(scan, true, func(r *wire.GetResponse) error {
		out.Keys, size = append(out.Keys, *r.Key), size+len(*r.Key)
		if size < messageBytes {
			return nil
		}
		full := out
		out, size = &wire.ListResponse{}, 0
		return stream.Send(full)
	})
	if err != nil || len(out.Keys) == 0 {
		return err
	}
	return stream.Send(out)
}

func (s *service) scanWhole(q *wire.RangeScanRequest, stream grpc.ServerStreamingServer[wire.RangeScanResponse]) error {
	p, err := s.parts(stream.Context(), shardID(*q.Shard))
	if err != nil {
		return err
	}
	out, size := &wire.RangeScanResponse{}, 0
	err = p.scan(q, false, func(r *wire.GetResponse) error {
		out.Records, size = append(out.Records, r), size+len(r.Value)
		if size < messageBytes && len(out.Records) < messageRecords {
			return nil
		}
		full := out
		out, size = &wire.RangeScanResponse{}, 0
		return stream.Send(full)
	})
	if err != nil || len(out.Records) == 0 {
		return err
	}
	return stream.Send(out)
}

// createWhole opens a session of one number in every shard.
func (s *service) createWhole(ctx context.Context, q *wire.CreateSessionRequest) (*wire.CreateSessionResponse, error) {
	id := s.gate.SessionID(callerOf(ctx))
	return &wire.CreateSessionResponse{SessionId: id}, s.everywhere(ctx, shardID(q.Shard), func(shard int64) error {
		_, err := s.openSession(ctx, &wire.CreateSessionRequest{Shard: shard, SessionTimeoutMs: q.SessionTimeoutMs, ClientIdentity: q.ClientIdentity}, id)
		return err
	})
}

// everywhere does something in each shard and gives the first error.
func (s *service) everywhere(ctx context.Context, whole shardID, do func(shard int64) error) error {
	p, err := s.parts(ctx, whole)
	for _, r := range p {
		err = cmp.Or(err, do(int64(r.shard)))
	}
	return err
}

// wholeStep is how many positions of changes there are in a millisecond. Positions of all
// shards together are times, since each shard counts by itself.
const (
	wholeStep = 1 << 10
	// overlap is by how much clocks may differ: so much is told again to a client that comes
	// back, rather than left out.
	overlap = time.Second
)

// notifyWhole sends what becomes of records in all shards.
func (s *service) notifyWhole(q *wire.NotificationsRequest, stream grpc.ServerStreamingServer[wire.NotificationBatch]) error {
	p, err := s.parts(stream.Context(), shardID(q.Shard))
	if err != nil {
		return err
	}
	after := make([]uint64, len(p))
	for i, r := range p {
		if q.StartOffsetExclusive == nil {
			after[i], err = r.position()
		} else {
			after[i], err = r.positionAt(uint64(max(*q.StartOffsetExclusive, 0)) / wholeStep)
		}
		if err != nil {
			return err
		}
	}
	var mu sync.Mutex
	last := time.Now().UnixMilli() * wholeStep
	if q.StartOffsetExclusive == nil {
		if err := stream.Send(&wire.NotificationBatch{Shard: q.Shard, Offset: last, Timestamp: uint64(time.Now().UnixMilli())}); err != nil {
			return err
		}
	} else {
		last = *q.StartOffsetExclusive
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	ended := make(chan error, len(p))
	for i, r := range p {
		r.ctx = ctx
		go func() {
			ended <- r.changes(after[i], func(b *wire.NotificationBatch) error {
				mu.Lock()
				defer mu.Unlock()
				last = max(last+1, int64(b.Timestamp)*wholeStep)
				b.Shard, b.Offset = q.Shard, last
				return stream.Send(b)
			})
		}()
	}
	err = <-ended
	cancel()
	for range len(p) - 1 {
		<-ended
	}
	return err
}

// positionAt is that of the last change which is surely older than a time.
func (r *reader) positionAt(unixMS uint64) (position uint64, err error) {
	q := kv.Range{Span: r.rows(key.RowChange), Reverse: true, Want: kv.Want{MaxRows: messageRecords}}
	for more := unixMS > 0; more && position == 0; {
		more, err = r.page(&q, func(k []byte, rec *kv.Record) error {
			if rec.WriteTimeMS+uint64(overlap.Milliseconds()) < unixMS {
				position = max(position, numberOf(k))
			}
			return nil
		})
		if err != nil {
			return 0, err
		}
	}
	return position, nil
}

// sequenceWhole waits until a shard has keys of the sequence.
func (s *service) sequenceWhole(ctx context.Context, whole shardID, name string) (shardID, error) {
	for {
		p, err := s.parts(ctx, whole)
		if err != nil {
			return 0, err
		}
		if i := slices.IndexFunc(p, func(r *reader) bool { last, err := r.lastOf(name); return err == nil && last != "" }); i >= 0 {
			return p[i].shard, nil
		}
		if !s.pause(ctx, expiryPause) {
			return 0, s.ended(ctx)
		}
	}
}
