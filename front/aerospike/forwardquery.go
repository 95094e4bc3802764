package aerospike

import (
	"encoding/binary"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// forward continues q.part at the leader of its shard. q.last follows the relayed records, so that
// a retry after a broken connection resumes without duplicates.
func (q *query) forward() (done bool, err error) {
	return q.forwardRequest(q.rest(), func(stored []byte, _ *aerospike.Message) { q.last = append(q.last[:0], stored...) })
}

// forwardRequest sends request to the leader of q.part, relays the records to the client and calls
// passed for each. done reports that the leader's answer was complete. An unreachable leader yields
// false without an error, and the caller may retry.
func (q *query) forwardRequest(request []byte, passed func(stored []byte, m *aerospike.Message)) (done bool, err error) {
	s := q.session
	g, table, slot := s.front.o.Gate, s.front.table(q.namespace), uint16(q.part.From)
	address := g.ShardAt(table, slot).Leader
	if address == "" {
		return false, nil
	}
	ctx, stop := gate.UntilDeposed(func() bool { return g.ShardAt(table, slot).Leader != address })
	defer stop()
	l, err := s.front.relay.send(ctx, address, request, time.Now().Add(moveTimeout))
	if err != nil {
		return false, nil // to be tried again
	}
	for more := true; more; more = l.nc.SetDeadline(time.Now().Add(moveTimeout)) == nil {
		_, body, broken := l.next(s.afford)
		if broken != nil || !q.admitForwarded(len(body)) {
			break
		}
		var refused bool
		if done, refused, err = q.relayRecords(body, passed); err != nil || refused {
			break
		}
		if done {
			l.keep()
			return true, nil
		}
	}
	l.drop() // more may follow, and nobody waits for it
	return false, err
}

// admitForwarded checks rights and quota for each page that comes from another server.
func (q *query) admitForwarded(size int) bool {
	s := q.session
	r := gate.Request{Op: load.Scan, Model: setting.ModelBins, Who: s.who, Set: q.set, Bytes: size}
	err := s.withinQuota(func() error {
		_, err := s.front.o.Gate.Authorize(&gate.Hop{Request: r, TableName: string(q.namespace), Peer: s.remote})
		return err
	})
	if err != nil && !gate.Elsewhere(err) {
		q.refusal, q.code = err, codeOf(err)
	}
	return err == nil
}

// relayRecords copies the records of one frame to the client. end reports the final message, whose
// result is stored in q.code. refused reports that the other server handed a partition back because
// it does not lead the shard.
func (q *query) relayRecords(body []byte, passed func(stored []byte, m *aerospike.Message)) (end, refused bool, err error) {
	s := q.session
	begin := s.beginFrame()
	for len(body) > 0 && !end && !refused {
		m, rest, err := aerospike.ParseMessage(body)
		if err != nil {
			return false, false, err
		}
		digest := m.Fields.Get(aerospike.FieldDigest)
		switch {
		case m.Info3&aerospike.Info3Last != 0:
			end, q.code = true, m.Result
		case len(digest) != aerospike.DigestLen:
			refused = true
		default:
			s.out = append(s.out, body[:len(body)-len(rest)]...)
			passed(appendStored(nil, digest), &m)
			q.left, q.retry = q.left-1, gate.Retry{}
		}
		body = rest
	}
	s.endFrame(begin)
	return end, refused, s.flush()
}

// rest builds a request for the remainder of q.part: a resume digest for the partition in progress,
// and the partitions after it. The receiver serves digests first (see pieces), so records keep
// arriving in key order and q.last remains a valid cursor.
func (q *query) rest() []byte {
	var digest, partitions []byte
	from := q.part.From / slotsPerPartition
	if len(q.last) > 0 {
		digest = q.last[len(q.last)-aerospike.DigestLen:]
		from = uint32(binary.BigEndian.Uint16(q.last))/slotsPerPartition + 1
	}
	for ; from*slotsPerPartition < q.part.To; from++ {
		partitions = binary.LittleEndian.AppendUint16(partitions, uint16(from))
	}
	return q.narrowed(aerospike.Info4Forwarded, partitions, digest, nil)
}

// narrowed re-encodes the client's request for a subset of its partitions, with the record limit
// reduced to what is still wanted. The compression flag is cleared, since this server parses the
// answer.
func (q *query) narrowed(info4 byte, partitions, digests, values []byte) []byte {
	m := aerospike.Message{
		Info1: q.request.Info1 &^ aerospike.Info1Compress, Info2: q.request.Info2, Info3: q.request.Info3, Info4: info4,
		OpCount: q.request.OpCount, Ops: q.request.Ops,
	}
	add := func(t aerospike.FieldType, value []byte) {
		if len(value) > 0 {
			m.AddField(t, value)
		}
	}
	for _, t := range []aerospike.FieldType{
		aerospike.FieldNamespace, aerospike.FieldSet, aerospike.FieldQueryID, aerospike.FieldRecordsPerSec, aerospike.FieldFilter,
		aerospike.FieldIndexName, aerospike.FieldIndexRange, aerospike.FieldIndexType, aerospike.FieldIndexContext, aerospike.FieldIndexExpression,
		aerospike.FieldUpdated,
	} {
		add(t, q.request.Fields.Get(t))
	}
	add(aerospike.FieldPartitions, partitions)
	add(aerospike.FieldDigests, digests)
	add(aerospike.FieldResumeValues, values)
	if q.left < everyRecord {
		add(aerospike.FieldMaxRecords, binary.BigEndian.AppendUint64(nil, q.left))
	}
	return m.Frame()
}
