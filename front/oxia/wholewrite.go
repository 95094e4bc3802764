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
	"github.com/arionkv/arion/replica/route"
)

// A write to a whole shard updates an existing record in whichever partition holds it. Only a new record is
// placed according to its partition key, so that the other clients can find it.

// maxRetryPause is the maximum random delay before retrying a write that conflicted with another write.
const maxRetryPause = 20 * time.Millisecond

// writeWhole serves a write request to a virtual shard that represents all partitions of a namespace. It
// executes the operations one at a time, so the request is not atomic. After an error, the earlier operations
// remain applied, and the outcome is reported as unknown.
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

// tableKey identifies a key within a specific table.
type tableKey struct {
	table int32
	key   string
}

// put writes a record, retrying on conflicts. An attempt conflicts, and has no effect, if another writer
// changes the key between the attempt's reads and its write. Puts to the same key on this server are
// serialised, so conflicts come only from other servers.
func (p parts) put(put *wire.PutRequest) (out *wire.PutResponse, err error) {
	r := p[0]
	turn, release := r.turns.Join(tableKey{r.shard.table(), put.Key})
	defer release()
	select {
	case <-turn:
	case <-r.ctx.Done():
		return nil, r.ended(r.ctx)
	}
	own := p.of(cmp.Or(put.GetPartitionKey(), put.Key)) // the Python client treats an empty partition key as absent
	for end := time.Now().Add(route.RetryTimeout); time.Now().Before(end); time.Sleep(rand.N(maxRetryPause)) {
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

// tryPut makes one attempt at a put, and returns nil, nil on a conflict. It overwrites an existing record in
// whichever partition stores that record.
//
// A new record is always created in the partition given as the second argument, even if the key was just deleted
// from another partition. If the record were created elsewhere, a client that did not find it could create a
// duplicate in the given partition.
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

// tryAppend makes one attempt to write the next key of a sequence to the given partition. An Oxia shard has only
// one sequence per name, so the new key must follow the highest key across all partitions. The endTurn callback
// allows other puts to the same sequence to start.
func (p parts) tryAppend(put *wire.PutRequest, own *reader, endTurn func()) (*wire.PutResponse, error) {
	ends, err := p.sequenceEnds(put.Key)
	if err != nil {
		return nil, err
	}
	sent := put
	switch {
	case len(ends) == 1 && ends[0].in == own:
		endTurn() // the partition orders the appends itself, and can batch many into one log entry
	case len(ends) > 0 && ends[0].in != own && put.ExpectedVersionId == nil:
		last, _ := key.SequenceParts(put.Key, ends[0].key)
		next, ok := key.NextInSequence(put.Key, last, key.PadDeltas(last, put.SequenceKeyDelta))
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

// confirm is called after a put has created key k in the given partition. It checks that no other partition has
// created k concurrently. If there is no duplicate, confirm returns the put's response unchanged. Otherwise it
// deletes the new record and returns nil. Each writer checks for a duplicate after its own write, so at least
// one of two concurrent writers sees the other.
func (p parts) confirm(own *reader, k string, out *wire.PutResponse) (*wire.PutResponse, error) {
	others := slices.DeleteFunc(slices.Clone(p), func(r *reader) bool { return r == own })
	rivals, err := others.instances(k)
	if err == nil && len(rivals) > 0 {
		var undone *wire.DeleteResponse
		undone, err = own.deleteHere(&wire.DeleteRequest{Key: k, ExpectedVersionId: &out.Version.VersionId})
		if err == nil && undone.Status == wire.Status_OK {
			out = nil // otherwise a later write has changed the record, so the put stands
		}
	}
	if err != nil {
		return nil, own.refusal(own.ctx, own.shard, route.InDoubt(err))
	}
	return out, nil
}

// delete deletes a record from whichever partition holds it.
func (p parts) delete(d *wire.DeleteRequest) (*wire.DeleteResponse, error) {
	at, err := p.locateForWrite(d.Key, d.ExpectedVersionId)
	switch {
	case err != nil:
		return nil, err
	case at == nil:
		return p.of(d.Key).deleteHere(d) // still checks write permission and the expected version
	}
	return at.in.deleteHere(d)
}

// locateForWrite returns the current record for key k, or nil. It also deletes a superseded duplicate, which
// would otherwise reappear when the current record is deleted.
//
// If the write is going to fail its version check, nothing is deleted. The older record may be a lock, and
// the newer record a competing client's attempt to acquire it. Deleting the older record would let that
// attempt succeed.
func (p parts) locateForWrite(k string, expected *int64) (*instance, error) {
	at, err := p.locate(k)
	if old := at.superseded; old != nil && (expected == nil || *expected == at.current.version.VersionId) {
		_, err = old.in.deleteHere(&wire.DeleteRequest{Key: k, ExpectedVersionId: &old.version.VersionId})
	}
	return at.current, err
}

// expecting returns a copy of put with its expected version set to version.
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
