package oxia

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/route"
)

// A write to a whole shard changes a record in the partition where it lies. Only a new record goes
// where its partition key points, so that the other clients find it.

// maxRetryPause bounds the random pause before a write that has met another one is tried again.
const maxRetryPause = 20 * time.Millisecond

// writeWhole carries out the operations of a request one by one. It is not atomic: after an error the
// earlier operations remain applied, and the outcome is reported as unknown.
func (s *service) writeWhole(ctx context.Context, q *wire.WriteRequest) (_ *wire.WriteResponse, err error) {
	shard := shardID(*q.Shard)
	p, err := s.parts(ctx, shard)
	if err != nil {
		return nil, err
	}
	out := &wire.WriteResponse{}
	defer func() {
		if len(out.Puts)+len(out.Deletes) > 0 || len(q.DeleteRanges) > 0 && workOf(ctx).wrote.Load() {
			err = partlyDone(err)
		}
	}()
	for _, put := range q.Puts {
		done, err := p.put(put)
		if err != nil {
			return nil, err
		}
		out.Puts = append(out.Puts, done)
	}
	for _, d := range q.Deletes {
		done, err := p.delete(d)
		if err != nil {
			return nil, err
		}
		out.Deletes = append(out.Deletes, done)
	}
	for _, d := range q.DeleteRanges {
		if shard.keyed() {
			err = p.deleteKeyedRange(d)
		} else {
			err = p.each(func(_ int, r *reader) error { return r.deleteRange(d) })
		}
		if err != nil {
			return nil, err
		}
		out.DeleteRanges = append(out.DeleteRanges, &wire.DeleteRangeResponse{})
	}
	return out, nil
}

// tableKey is a key of a table.
type tableKey struct {
	table int32
	key   string
}

// put repeats an attempt until one has a result. An attempt has none, and no effect, if another writer
// came between its reads and its write. Puts of a key through this server take turns, which leaves that to
// writers elsewhere.
func (p parts) put(put *wire.PutRequest) (out *wire.PutResponse, err error) {
	r := p[0]
	turn, release := r.turns.Join(tableKey{r.shard.table(), put.Key})
	defer release()
	select {
	case <-turn:
	case <-r.ctx.Done():
		return nil, r.ended(r.ctx)
	}
	own := p.of(cmp.Or(put.GetPartitionKey(), put.Key)) // to Python an empty partition key is none
	for end := time.Now().Add(route.Patience); time.Now().Before(end); time.Sleep(rand.N(maxRetryPause)) {
		if len(put.SequenceKeyDelta) > 0 {
			out, err = p.tryAppend(put, own, release)
		} else {
			out, err = p.tryPut(put, own)
		}
		if out != nil || err != nil {
			return out, err
		}
	}
	return nil, r.refusal(r.ctx, r.shard, kv.ErrBusy)
}

// tryPut overwrites a record where it lies, or creates it in the partition own. Elsewhere than in own
// it must never create one, not even if the record has just been deleted: a client that finds none
// would create a second in own.
func (p parts) tryPut(put *wire.PutRequest, own *reader) (*wire.PutResponse, error) {
	at, err := p.locateForWrite(put.Key, put.ExpectedVersionId)
	if err != nil {
		return nil, err
	}
	in, sent := own, put
	switch {
	case at == nil && put.ExpectedVersionId == nil:
		sent = expecting(put, kv.IfNew)
	case at == nil, at.in == own:
	case put.ExpectedVersionId == nil:
		in, sent = at.in, expecting(put, at.version.VersionId)
	case *put.ExpectedVersionId == kv.IfNew:
		in, sent = at.in, expecting(put, never)
	default:
		in = at.in
	}
	out, err := in.putHere(sent)
	switch {
	case err != nil, out.Status == wire.Status_UNEXPECTED_VERSION_ID && put.ExpectedVersionId == nil:
		return nil, err
	case out.Status == wire.Status_OK && in == own && (at == nil || out.Version.ModificationsCount == 0):
		return p.confirm(own, put.Key, out)
	}
	return out, nil
}

// tryAppend writes the next key of a sequence into the partition own. One shard has one sequence of a
// name, so the key follows the highest of all partitions. endTurn lets other puts of the name begin.
func (p parts) tryAppend(put *wire.PutRequest, own *reader, endTurn func()) (*wire.PutResponse, error) {
	ends, err := p.sequenceEnds(put.Key)
	if err != nil {
		return nil, err
	}
	sent := put
	switch {
	case len(ends) == 1 && ends[0].in == own:
		endTurn() // the partition keeps the appends apart, and can put many into one log entry
	case len(ends) > 0 && ends[0].in != own && put.ExpectedVersionId == nil:
		last, _ := key.SequenceParts(put.Key, ends[0].key)
		deltas := put.SequenceKeyDelta
		if release.FewerDeltas.In(own.gate.ReleaseLevel()) {
			deltas = key.PadDeltas(last, deltas)
		}
		next, ok := key.NextInSequence(put.Key, last, deltas)
		if !ok {
			return nil, errSequenceEnds(put.Key)
		}
		sent = expecting(put, kv.IfNew)
		sent.Key, sent.SequenceKeyDelta = next, nil
	}
	out, err := own.putHere(sent)
	switch {
	case err != nil, out.Status == wire.Status_UNEXPECTED_VERSION_ID && sent != put:
		return nil, err
	case out.Status != wire.Status_OK:
		return out, nil
	}
	out.Key = cmp.Or(out.Key, &sent.Key)
	return p.confirm(own, *out.Key, out)
}

// confirm returns the response to a put that has created a record, unless another partition has got
// the same key meanwhile. Then it takes the record back and returns nil. Each creator looks after it has
// written, so at least one of two sees the other.
func (p parts) confirm(own *reader, k string, out *wire.PutResponse) (*wire.PutResponse, error) {
	others := slices.DeleteFunc(slices.Clone(p), func(r *reader) bool { return r == own })
	rivals, err := others.instances(k)
	if err == nil && len(rivals) > 0 {
		var undone *wire.DeleteResponse
		undone, err = own.deleteHere(&wire.DeleteRequest{Key: k, ExpectedVersionId: &out.Version.VersionId})
		if err == nil && undone.Status == wire.Status_OK {
			out = nil // else a later write has built on it
		}
	}
	if err != nil {
		return nil, own.refusal(own.ctx, own.shard, route.InDoubt(err))
	}
	return out, nil
}

// delete deletes a record where it lies.
func (p parts) delete(d *wire.DeleteRequest) (*wire.DeleteResponse, error) {
	at, err := p.locateForWrite(d.Key, d.ExpectedVersionId)
	switch {
	case err != nil:
		return nil, err
	case at == nil:
		return p.of(d.Key).deleteHere(d) // checks the right to write, and the expected version
	}
	return at.in.deleteHere(d)
}

// locateForWrite returns the record of a key, or nil. It deletes a superseded one, which would
// otherwise come back when the record goes. A write that is going to be refused deletes nothing: the older
// record may be a lock, and the newer one the attempt of a rival, who would then find none in its way.
func (p parts) locateForWrite(k string, expected *int64) (*instance, error) {
	at, err := p.locate(k)
	if old := at.superseded; old != nil && (expected == nil || *expected == at.current.version.VersionId) {
		_, err = old.in.deleteHere(&wire.DeleteRequest{Key: k, ExpectedVersionId: &old.version.VersionId})
	}
	return at.current, err
}

// expecting returns a copy of a put with another expected version.
func expecting(put *wire.PutRequest, version int64) *wire.PutRequest {
	out := proto.CloneOf(put)
	out.ExpectedVersionId = &version
	return out
}

func (r *reader) putHere(put *wire.PutRequest) (*wire.PutResponse, error) {
	out, err := r.Write(r.ctx, &wire.WriteRequest{Shard: new(int64(r.shard)), Puts: []*wire.PutRequest{put}})
	if err != nil {
		return nil, err
	}
	return out.Puts[0], nil
}

func (r *reader) deleteHere(d *wire.DeleteRequest) (*wire.DeleteResponse, error) {
	out, err := r.Write(r.ctx, &wire.WriteRequest{Shard: new(int64(r.shard)), Deletes: []*wire.DeleteRequest{d}})
	if err != nil {
		return nil, err
	}
	return out.Deletes[0], nil
}

func (r *reader) deleteRange(d *wire.DeleteRangeRequest) error {
	_, err := r.Write(r.ctx, &wire.WriteRequest{Shard: new(int64(r.shard)), DeleteRanges: []*wire.DeleteRangeRequest{d}})
	return err
}
