package oxia

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
)

// reader reads one partition on behalf of one call and is not safe for concurrent use. Each page or
// record is a separate read of the store, so a long answer is not a consistent snapshot.
type reader struct {
	*service
	ctx   context.Context
	shard shardID
	order setting.KeyOrder // set in parts only, whose answers are compared here
	stale bool             // any replica may answer
	// wait asks a remote leader to long-poll instead of returning an empty page. waited reports
	// that the last page was read that way, so follow need not pause.
	wait, waited bool
	// caughtUp, if set, is told by follow that it has seen all that was written before a time.
	caughtUp func(time.Time)
	singly   bool    // no lookups, which need a right on the whole table
	tenure   *tenure // if set, follow ends when it is over
	memory   *reservation
}

// allParts are the readers of a whole namespace. They share the memory of r.
func (r *reader) allParts() (parts, error) {
	p, err := r.parts(r.ctx, r.shard)
	for _, part := range p {
		part.memory = r.memory
	}
	return p, err
}

// read runs a request whose rows ask r.memory for admission. If one is refused it waits for the
// memory. Then it reads again if nothing was taken, and else reports in c.more that rows are left.
func (r *reader) read(c *shardRequest, tookAny func() bool) error {
	for {
		err := r.run(r.ctx, c)
		refused := r.memory.refused()
		if r.memory.await(r.ctx) != nil {
			return kv.ErrBusy
		}
		if err != nil || !refused || tookAny() {
			c.more = c.more || refused
			return err
		}
	}
}

// outcome converts the result of a read to a gRPC status; nil if the read has succeeded. err is what
// run or read returned for c. That a get has found nothing is no failure.
func (r *reader) outcome(c *shardRequest, err error) error {
	switch {
	case err != nil:
		return r.refusal(r.ctx, r.shard, err)
	case c.status == kv.OK, c.status == kv.NotFound && c.request.Op.Point():
		return nil
	}
	return unreadable(c.status)
}

// shard validates the shard id of a request and notes its table on the connection. An id that
// cannot exist is answered like one that is led elsewhere, as the protocol prescribes. Errors are
// gRPC statuses.
func (s *service) shard(ctx context.Context, id *int64) (shardID, error) {
	switch {
	case id == nil:
		return 0, errNoShard
	case !shardID(*id).valid():
		return 0, s.refusal(ctx, shardID(*id), kv.ErrNotLeader)
	}
	connectionOf(ctx).uses(shardID(*id))
	return shardID(*id), nil
}

func (s *service) reader(ctx context.Context, id *int64) (*reader, error) {
	shard, err := s.shard(ctx, id)
	return &reader{service: s, ctx: reading(ctx), shard: shard}, err
}

// Read answers gets in their order. Some clients read the first message only, and send
// one get at a time.
func (s *service) Read(q *wire.ReadRequest, stream grpc.ServerStreamingServer[wire.ReadResponse]) error {
	r, err := s.reader(stream.Context(), q.Shard)
	if err != nil {
		return err
	}
	r.memory = newReservation(r.ctx, 1)
	defer r.memory.release()
	out := messages[*wire.GetResponse]{limit: pageBytes, size: recordSize, send: func(gets []*wire.GetResponse) error {
		return stream.Send(&wire.ReadResponse{Gets: gets})
	}}
	for left := q.Gets; len(left) > 0; {
		found, err := r.getSome(left[:min(len(left), messageRecords)])
		if err == nil {
			err = out.add(found...)
		}
		if err != nil {
			return err
		}
		left = left[len(found):]
	}
	return out.flush()
}

func exact(g *wire.GetRequest) bool {
	return g.ComparisonType == wire.KeyComparisonType_EQUAL && g.SecondaryIndexName == nil
}

// getSome answers a non-empty prefix of gets. Consecutive exact gets on one partition share a
// lookup; anything else is answered one at a time.
func (r *reader) getSome(gets []*wire.GetRequest) ([]*wire.GetResponse, error) {
	get, n := r.get, 0
	for n < len(gets) && exact(gets[n]) {
		n++
	}
	if r.shard.side() {
		return []*wire.GetResponse{notFound}, nil
	}
	if r.shard.whole() {
		p, err := r.allParts()
		if err != nil {
			return nil, err
		}
		get = p.get
	} else if n > 1 && !r.singly {
		if found, err := r.lookup(gets[:n]); err != nil || len(found) > 0 {
			return found, err
		}
	}
	found, err := get(gets[0])
	return []*wire.GetResponse{found}, err
}

// notFound is shared by all responses and is compared by pointer. It must not be modified.
var notFound = &wire.GetResponse{Status: wire.Status_KEY_NOT_FOUND}

// lookup answers exact gets with one read, also if another server leads. A limit of bytes or
// time may leave the last ones unanswered.
//
// The store omits missing keys but keeps the request order, so gaps are filled with notFound. An
// empty result without an error tells the caller to fall back to single gets.
func (r *reader) lookup(gets []*wire.GetRequest) (out []*wire.GetResponse, err error) {
	keys := make([][]byte, len(gets))
	for i, g := range gets {
		keys[i] = ordered(g.Key)
	}
	c := r.newCall(r.ctx, r.shard, load.BatchGet)
	defer r.free(c)
	var broken error
	out = make([]*wire.GetResponse, 0, len(gets))
	c.lookup = kv.Lookup{Prefix: key.AppendRow(nil, r.shard.slot(), key.RowRecord), Keys: keys, Want: kv.Want{MaxBytes: pageBytes}}
	c.restart = func() { out = out[:0] }
	c.lookup.As = kv.Collector(func(k []byte, rec *kv.Record) {
		if !r.memory.admit(len(rec.Value)) {
			return
		}
		for len(out) < len(keys) && !key.Is(k, gets[len(out)].Key) {
			out = append(out, notFound)
		}
		if len(out) < len(keys) {
			found, err := keyless(rec, gets[len(out)].IncludeValue)
			out, broken = append(out, found), cmp.Or(broken, err)
		}
	})
	err = r.read(c, func() bool { return len(out) > 0 })
	if r.singly = errors.Is(err, kv.ErrForbidden); r.singly {
		return nil, nil
	}
	if err := r.outcome(c, err); err != nil {
		return nil, err
	}
	for !c.more && len(out) < len(keys) {
		out = append(out, notFound)
	}
	return out, broken
}

// get answers one get: exact, by nearest key, or through an index. It returns notFound, never nil,
// if there is no match.
func (r *reader) get(g *wire.GetRequest) (*wire.GetResponse, error) {
	var out *wire.GetResponse
	var err error
	switch {
	case g.ComparisonType < wire.KeyComparisonType_EQUAL || g.ComparisonType > wire.KeyComparisonType_HIGHER:
		return nil, status.Errorf(codes.InvalidArgument, "unknown comparison type %d", g.ComparisonType)
	case g.SecondaryIndexName != nil:
		out, err = r.getByIndex(g)
	case g.ComparisonType == wire.KeyComparisonType_EQUAL:
		out, err = r.record(ordered(g.Key), nil)
		if out != nil {
			out.Key = nil // the client knows it
		}
	default:
		rows := r.rows(key.RowRecord)
		k := append(bytes.Clone(rows.Lower), ordered(g.Key)...)
		q := nearest(g.ComparisonType, rows, k, append(bytes.Clone(k), 0))
		_, err = r.page(&q, func(k []byte, rec *kv.Record) (err error) {
			out, err = response(k, rec)
			return err
		})
	}
	switch {
	case err != nil:
		return nil, err
	case out == nil:
		return notFound, nil
	case !g.IncludeValue:
		out.Value = nil
	}
	return out, nil
}

// rows returns the key span of all rows of one kind in the partition.
func (r *reader) rows(row key.Row) kv.Span {
	return kv.Span{Lower: key.AppendRow(nil, r.shard.slot(), row), Upper: key.RowEnd(r.shard.slot(), row)}
}

// nearest builds the one-row query for a comparison within all. The rows that count as equal to the
// key are [k, next); in an index there may be several.
func nearest(c wire.KeyComparisonType, all kv.Span, k, next []byte) kv.Range {
	q := kv.Range{Span: all, Want: kv.Want{MaxRows: 1}}
	switch c {
	case wire.KeyComparisonType_EQUAL:
		q.Lower, q.Upper = k, next
	case wire.KeyComparisonType_FLOOR:
		q.Upper, q.Reverse = next, true
	case wire.KeyComparisonType_LOWER:
		q.Upper, q.Reverse = k, true
	case wire.KeyComparisonType_CEILING:
		q.Lower = k
	default:
		q.Lower = next
	}
	return q
}

// page reads the next page of q, advances q past it, and reports whether more rows may follow.
//
// take is called for each row, with the key stripped of its row prefix. It runs on a shared read
// worker and must not block or retain its arguments. Errors are those of take, or gRPC statuses.
//
// more is false after an error, so a loop over pages needs no other exit.
func (r *reader) page(q *kv.Range, take func(k []byte, rec *kv.Record) error) (more bool, err error) {
	c := r.newCall(r.ctx, r.shard, load.Scan)
	defer r.free(c)
	c.request.Stale, c.wait = r.stale, r.wait
	var taken error
	var last []byte
	c.query, c.query.KeyFrom = *q, key.RowPrefixLen
	c.query.MaxBytes = cmp.Or(q.MaxBytes, pageBytes)
	c.query.As = kv.Collector(func(k []byte, rec *kv.Record) {
		if taken == nil && r.memory.admit(len(k)+len(rec.Value)) {
			last, taken = append(last[:0], k...), take(k, rec)
		}
	})
	c.restart = func() {
		if last != nil && taken == nil { // storage failed halfway, and take must see no row twice
			taken = r.refusal(r.ctx, r.shard, kv.ErrBusy)
		}
	}
	err = r.read(c, func() bool { return last != nil })
	r.waited = c.wait && c.forwarded
	switch err = cmp.Or(taken, r.outcome(c, err)); {
	case err != nil:
		return false, err
	case c.more && last == nil:
		return false, r.refusal(r.ctx, r.shard, kv.ErrBusy) // its time was up at once
	case last == nil:
		return false, nil
	}
	if rest := append(bytes.Clone(q.Lower[:key.RowPrefixLen]), last...); q.Reverse {
		q.Upper = rest
	} else {
		q.Lower = append(rest, 0)
	}
	return c.more, nil
}

// pages calls page until q is exhausted, and yields after each page. The first error is the last thing yielded.
func (r *reader) pages(q *kv.Range, take func(k []byte, rec *kv.Record) error) iter.Seq2[kv.Rows, error] {
	return q.Pages(func() (rows kv.Rows, _ error) {
		more, err := r.page(q, take)
		if more {
			rows.Status = kv.Incomplete
		}
		return rows, err
	})
}

// record reads the record with the order-encoded key k, and returns nil if there is none. If the
// key came from an index, by is that entry. Index and record are read separately, so a record that
// no longer has the entry is treated as missing.
func (r *reader) record(k []byte, by *kv.IndexKey) (out *wire.GetResponse, err error) {
	c := r.newCall(r.ctx, r.shard, load.Get)
	defer r.free(c)
	c.key = append(key.AppendRow(nil, r.shard.slot(), key.RowRecord), k...)
	var broken error
	c.found = func(rec *kv.Record) {
		if (by == nil || isIn(rec.Value, by)) && r.memory.admit(len(rec.Value)) {
			out, broken = response(k, rec)
		}
	}
	err = r.outcome(c, r.read(c, func() bool { return false }))
	return out, cmp.Or(err, broken)
}

// response converts a stored record and its order-encoded key to the wire format, copying both.
func response(k []byte, r *kv.Record) (*wire.GetResponse, error) {
	out, err := keyless(r, true)
	if err == nil {
		out.Key = new(string(key.AppendUnordered(nil, k)))
	}
	return out, err
}

// keyless converts a stored record to a response without a key. The response does not alias r.
func keyless(r *kv.Record, withValue bool) (*wire.GetResponse, error) {
	stamps, value, err := kv.CutStamps(r.Value)
	if err != nil {
		return nil, unreadable(kv.Corrupt)
	}
	out := &wire.GetResponse{Version: version(&stamps, r.WriteTimeMS)}
	if withValue {
		out.Value = append([]byte{}, value...) // present, also if it is empty
	}
	return out, nil
}
