package aerospike

import (
	"errors"
	"time"

	"github.com/arionkv/arion/front/aerospike/udf"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
)

// aggregate runs a Lua stream function over this node's share of the records. Unless the request
// lists partitions, the share comes from a plan agreed with the other nodes. Combining the nodes'
// results is left to the client.
func (s *session) aggregate(m *aerospike.Message) {
	partitions := m.Fields.Get(aerospike.FieldPartitions)
	if partitions == nil {
		p, code := s.agree(m.Fields)
		if code != aerospike.OK {
			s.last(code)
			return
		}
		partitions = p.partitionsOf(s.front.o.NodeID)
	}
	var code queryError
	if err := s.stream(m, partitions); err != nil && !errors.As(err, &code) {
		s.replyOp(appendFailure(nil, err))
		code = queryError(aerospike.FunctionFailed)
	}
	s.endJobOrAggregation(s.resultForAbsentSet(m.Fields, uint8(code)))
}

// stream feeds the records of the partitions through a Lua stream function and sends its output. A
// queryError carries a result code; any other error is reported as a failure of the function.
func (s *session) stream(m *aerospike.Message, partitions []byte) error {
	if !s.front.functions.scans.acquire(time.Now().Add(route.RetryTimeout)) {
		return queryError(aerospike.Overload)
	}
	defer s.front.functions.scans.release()
	call := s.front.callOf(m.Fields)
	stream, err := call.Stream()
	if err != nil {
		return err
	}
	defer func() { stream.Close() }()
	looked, fed := time.Now(), 0
	selection := *m
	selection.Fields, selection.FieldCount = m.Fields.Without(aerospike.FieldUpdated) // a copy
	selection.AddField(aerospike.FieldUpdated, []byte{1})
	err = s.walk(&selection, partitions, func(records []aerospike.Message) error {
		for i := range records {
			// The original sends a result for each partition, so the client's reducer runs even with one
			// server, and in some clients changes the types of numbers. Two results have the same effect.
			if fed++; fed == 2 && stream.Reduces() {
				if stream, err = s.restart(call, stream); err != nil {
					return err
				}
			}
			if err := s.sendValues(stream.Feed(recordOf(&records[i], call.Now))); err != nil {
				return err
			}
			if time.Since(looked) > time.Second { // nothing may be sent for long, so no write would fail
				if looked = time.Now(); s.abandoned() {
					return errStopped
				}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return s.sendValues(stream.Finish())
}

// restart sends the result of a stream and replaces it with a new one. After an error it returns the old one,
// which is still open.
func (s *session) restart(call *udf.Call, old *udf.Stream) (*udf.Stream, error) {
	if err := s.sendValues(old.Finish()); err != nil {
		return old, err
	}
	next, err := call.Stream()
	if err != nil {
		return old, err
	}
	old.Close()
	return next, nil
}

// sendValues buffers the output of a stream function, one message per value, and flushes about
// every frameBytes. It takes the function's error too, so that calls can be nested.
func (s *session) sendValues(values []udf.Value, err error) error {
	if err != nil {
		return err
	}
	for _, v := range values {
		s.replyOp(appendSuccess(nil, v))
	}
	if len(s.out) < frameBytes {
		return nil
	}
	return s.flush()
}

// replyOp answers with a message of one operation.
func (s *session) replyOp(op []byte) { s.reply(&aerospike.Message{OpCount: 1, Ops: op}) }

// recordOf converts a message of a scan to the input of a function. Its values alias m.
func recordOf(m *aerospike.Message, now time.Time) *udf.Record {
	r := &udf.Record{
		Generation: uint16(m.Generation), TTL: secondsLeft(m.TTL, now), UpdatedMS: m.Fields.Uint64(aerospike.FieldUpdated),
		Set: m.Fields.Get(aerospike.FieldSet), Digest: m.Fields.Get(aerospike.FieldDigest), UserKey: m.Fields.Get(aerospike.FieldUserKey),
	}
	for op, rest, ok := kv.CutOp(m.Ops); ok; op, rest, ok = kv.CutOp(rest) {
		r.Bins = append(r.Bins, udf.Bin{Name: op.Name, Value: udf.Value{Particle: op.Particle, Data: op.Value}})
	}
	return r
}
