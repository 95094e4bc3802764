package oxia

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
)

// Write executes one request. A failed condition is a status in the response and does not affect
// the request's other operations. DeadlineExceeded means that the outcome is unknown.
func (s *service) Write(ctx context.Context, q *wire.WriteRequest) (*wire.WriteResponse, error) {
	shard, err := s.shard(ctx, q.Shard)
	if err == nil {
		err = checkWrite(q)
	}
	switch {
	case err != nil:
		return nil, err
	case shard.whole():
		return s.writeWhole(writing(ctx), q)
	case shard.side():
		return s.writeSide(writing(ctx), q)
	}
	one := []write{{request: q, bytes: proto.Size(q)}}
	if _, err := s.writeAll(ctx, shard, one); err != nil {
		return nil, s.refusal(ctx, shard, err)
	}
	return one[0].response()
}

// write is a request that has passed checkWrite.
type write struct {
	request  *wire.WriteRequest
	bytes    int
	order    []int // where in the request each step was; nil: at the same place
	outcomes []kv.StepOutcome
}

// writeAll carries requests out in their order, as one update, and sets their outcomes.
//
// An ActBoundary step separates the requests, so that each gets its own notification batch.
// Boundaries have outcomes too, which are skipped. An empty request also gets one, because an
// update without steps is invalid. Requests behind one whose response is an error may get no outcomes.
func (s *service) writeAll(ctx context.Context, shard shardID, writes []write) (forwarded bool, err error) {
	c := s.newUpdate(ctx, shard)
	defer s.free(c)
	for i := range writes {
		c.write.Steps = writes[i].appendSteps(c.write.Steps)
		c.request.Bytes += writes[i].bytes
		if i < len(writes)-1 || writes[i].steps() == 0 {
			c.write.Steps = append(c.write.Steps, kv.Step{Act: kv.ActBoundary})
		}
	}
	c.request.Op = gate.OpOfUpdate(c.write.Steps)
	if err := s.update(ctx, c); err != nil {
		return false, err
	}
	for i, at := 0, 0; at < len(c.out.Steps); i++ {
		writes[i].outcomes = c.out.Steps[at : at+writes[i].steps()]
		at += writes[i].steps() + 1
	}
	return c.forwarded, nil
}

func (w *write) steps() int {
	return len(w.request.Puts) + len(w.request.Deletes) + len(w.request.DeleteRanges)
}

// appendSteps translates the request.
func (w *write) appendSteps(steps []kv.Step) []kv.Step {
	places := make([]uint32, 0, w.steps())
	for _, p := range w.request.Puts {
		steps, places = append(steps, putStep(p)), append(places, p.OpIndex)
	}
	for _, d := range w.request.Deletes {
		step := kv.Step{Act: kv.ActRemove, Key: ordered(d.Key), If: expected(d.ExpectedVersionId)}
		steps, places = append(steps, step), append(places, d.OpIndex)
	}
	for _, r := range w.request.DeleteRanges {
		step := kv.Step{Act: kv.ActRemoveRange, Key: ordered(r.StartInclusive), End: ordered(r.EndExclusive)}
		steps, places = append(steps, step), append(places, r.OpIndex)
	}
	w.arrange(steps[len(steps)-len(places):], places)
	return steps
}

// arrange sorts steps by the client's operation indexes. The message has separate lists for puts,
// deletes and ranges, so only these indexes say how they interleave. The permutation is kept in
// w.order for response to undo.
func (w *write) arrange(steps []kv.Step, places []uint32) {
	if slices.IsSorted(places) {
		return
	}
	w.order = make([]int, len(places))
	for i := range places {
		w.order[i] = i
	}
	slices.SortStableFunc(w.order, func(a, b int) int { return cmp.Compare(places[a], places[b]) })
	asSent := slices.Clone(steps)
	for i, from := range w.order {
		steps[i] = asSent[from]
	}
}

// response answers the request by its outcomes.
func (w *write) response() (*wire.WriteResponse, error) {
	if w.order == nil {
		return written(w.request, w.outcomes)
	}
	asSent := make([]kv.StepOutcome, len(w.outcomes))
	for i, from := range w.order {
		asSent[from] = w.outcomes[i]
	}
	return written(w.request, asSent)
}

// checkWrite refuses what makes no sense, before anything is logged.
func checkWrite(q *wire.WriteRequest) error {
	for _, p := range q.Puts {
		switch sequence := len(p.SequenceKeyDelta) > 0; {
		case sequence && p.PartitionKey == nil:
			return status.Error(codes.InvalidArgument, "a put with sequence deltas needs a partition key")
		case sequence && p.SequenceKeyDelta[0] == 0:
			return status.Error(codes.InvalidArgument, "the first sequence delta must be greater than 0")
		case p.GetOverrideVersionId() < 0 || p.GetOverrideModificationsCount() < 0:
			return status.Error(codes.InvalidArgument, "override_version_id and override_modifications_count must not be negative")
		}
	}
	return nil
}

// ordered encodes a client's key in the form in which keys are stored and compared.
func ordered(k string) []byte { return key.AppendOrdered(make([]byte, 0, len(k)+2), k) }

// expected converts an optional expected version to a kv.Step.If. Values below kv.IfNew become a
// condition that always fails, so that none is mistaken for kv.IfWhatever.
func expected(version *int64) int64 {
	switch {
	case version == nil:
		return kv.IfWhatever
	case *version < kv.IfNew:
		return never
	}
	return *version
}

// never is a version that no record has.
const never = 1<<63 - 1

// putStep translates a put. With sequence deltas it becomes an append, whose key is chosen when the
// log entry is applied. The step aliases the value of p.
func putStep(p *wire.PutRequest) kv.Step {
	step := kv.Step{
		Act: kv.ActPut, Key: ordered(p.Key), Value: p.Value, If: expected(p.ExpectedVersionId),
		Session: orNone(p.SessionId), Version: orNone(p.OverrideVersionId), Modifications: orNone(p.OverrideModificationsCount),
		Identity: []byte(p.GetClientIdentity()), Deltas: p.SequenceKeyDelta,
	}
	for _, x := range p.SecondaryIndexes {
		step.Indexes = append(step.Indexes, kv.IndexKey{Index: []byte(x.IndexName), Key: ordered(x.SecondaryKey)})
	}
	if len(p.SequenceKeyDelta) > 0 {
		if step.Act = kv.ActAppend; p.ExpectedVersionId != nil {
			step.If = never // the record is a new one
		}
	}
	return step
}

// orNone converts an optional number. An absent one becomes -1, which is both kv.NoSession and
// kv.Drawn. A negative one becomes never, so that it is not mistaken for absent.
func orNone(n *int64) int64 {
	switch {
	case n == nil:
		return kv.NoSession
	case *n < 0:
		return never
	}
	return *n
}

// statuses is what clients are told of a step.
var statuses = map[kv.Status]wire.Status{
	kv.OK: wire.Status_OK, kv.NotFound: wire.Status_KEY_NOT_FOUND, kv.Unmet: wire.Status_UNEXPECTED_VERSION_ID,
	kv.NoOwner: wire.Status_SESSION_DOES_NOT_EXIST,
}

// written builds the response from the outcomes of the request's puts, deletes and range deletes,
// in that order. A status that the protocol cannot express fails the whole call, although the other
// steps have been applied.
func written(q *wire.WriteRequest, steps []kv.StepOutcome) (*wire.WriteResponse, error) {
	out := &wire.WriteResponse{Puts: make([]*wire.PutResponse, 0, len(q.Puts))}
	for i := range steps {
		s := &steps[i]
		code, ok := statuses[s.Status]
		switch {
		case !ok && i >= len(q.Puts):
			return nil, status.Errorf(codes.Internal, "a delete failed with status %v", s.Status)
		case !ok:
			return nil, errSequenceEnds(q.Puts[i].Key)
		case i < len(q.Puts):
			out.Puts = append(out.Puts, putResponse(code, s))
		case i < len(q.Puts)+len(q.Deletes):
			out.Deletes = append(out.Deletes, &wire.DeleteResponse{Status: code})
		default:
			out.DeleteRanges = append(out.DeleteRanges, &wire.DeleteRangeResponse{Status: code})
		}
	}
	return out, nil
}

func errSequenceEnds(name string) error {
	return status.Errorf(codes.InvalidArgument, "the sequence %q cannot continue: a number would overflow, or its "+
		"last key has more numbers than the put has deltas (a put may omit up to %d)",
		name, key.MaxOmittedDeltas)
}

func putResponse(code wire.Status, s *kv.StepOutcome) *wire.PutResponse {
	r := &wire.PutResponse{Status: code}
	if s.Status != kv.OK {
		return r
	}
	r.Version = version(&s.Stamps, s.WriteTimeMS)
	if len(s.Key) > 0 {
		r.Key = new(string(key.AppendUnordered(nil, s.Key)))
	}
	return r
}

func version(s *kv.Stamps, writtenMS uint64) *wire.Version {
	v := &wire.Version{
		VersionId: s.Version, ModificationsCount: s.Modifications, CreatedTimestamp: s.CreatedMS, ModifiedTimestamp: writtenMS,
	}
	if s.Session != kv.NoSession {
		v.SessionId = new(s.Session)
	}
	if len(s.Identity) > 0 {
		v.ClientIdentity = new(string(s.Identity))
	}
	return v
}
