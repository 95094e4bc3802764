package aerospike

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// clientQuery compiles the texts in a client's query, reserves its memory, and runs it.
func (s *session) clientQuery(m *aerospike.Message) error {
	if m.Fields.Get(aerospike.FieldQueryText) != nil && !s.readQueryText(m) {
		return nil
	}
	err := s.compileQuery(m)
	if err == nil {
		err = s.affordRequest(m, m.Fields.Get(aerospike.FieldFilter))
	}
	if err != nil {
		s.last(s.fail(textFailure(err)))
		return nil
	}
	defer s.hold()()
	return s.query(m)
}

// query dispatches a multi-record request: a background job, an aggregation, an index query or a
// plain scan. All of them require the Read right.
func (s *session) query(m *aerospike.Message) error {
	op := load.Scan
	if m.Info2&aerospike.Info2Write != 0 || bytes.Equal(m.Fields.Get(aerospike.FieldFunctionMode), []byte{aerospike.FunctionInBackground}) {
		op = load.Operate
	}
	if err := s.admit(op, acl.Read, m.Fields); err != nil {
		s.last(codeOf(err))
		return nil
	}
	switch {
	case op.Write():
		s.endJobOrAggregation(s.background(m))
		return nil
	case m.Fields.Get(aerospike.FieldModule) != nil:
		s.aggregate(m)
		return nil
	case m.Fields.Get(aerospike.FieldIndexRange) != nil:
		f := new(find)
		f.bind(s, m, f)
		return f.run()
	}
	q := new(query)
	q.bind(s, m, q)
	return q.run()
}

// endJobOrAggregation sends the result of such a request. NotFound, for a set that was never written, must not be
// marked as the last message: clients would treat it as an error instead of an empty result.
func (s *session) endJobOrAggregation(code uint8) {
	if code == aerospike.NotFound {
		s.refuse(code)
	} else {
		s.last(code)
	}
}

// query is a scan in progress. It is the gate.Caller and the kv.Encoder of each page.
//
// The requested partitions are grouped into contiguous pieces. A piece is cut at shard boundaries
// into parts, and a part is read in pages, locally or at its leader. No iterator stays open between
// pages: each starts after the key in last. A scan thus survives splits and changes of leader, but
// is not a snapshot.
type query struct {
	anyCaller
	pass      gate.Pass
	caller    gate.Caller // the query, or what embeds it
	request   *aerospike.Message
	namespace []byte
	set       []byte // empty = all
	filter    *bins.Filter
	ops       []bins.Op // what is wanted of a record; none = all bins
	noBins    bool
	updated   bool   // each record goes with the time of its last write
	left      uint64 // records that are still wanted
	perSec    uint32 // 0 = as many as there are

	cursors cursors
	skipped skipped

	piece   key.Slots // what is left of it
	part    key.Slots // of the piece, in one shard
	last    []byte    // stored key of the last record looked at; empty = none
	next    []byte    // where the next page of the part begins; nil = behind last
	began   time.Time
	nowMS   uint64
	row     row.Row // that Where has seen last
	results []bins.Result
	resume  []byte // of a query by index: what goes with the digest when the client goes on

	rows  kv.Rows
	stage gate.Stage // of the next page
	until time.Time  // see retryUntil
	code  uint8      // with which the query ends

	// indexUntil is the time until which the query waits for shards that are still building its index.
	indexUntil time.Time
}

// everyRecord is what a query without a limit has left.
const everyRecord = math.MaxUint64

// pageBytes are read at a time.
const pageBytes = 1 << 20

// bind ties the query to a request. The gate calls caller, which is q or what embeds it.
func (q *query) bind(s *session, m *aerospike.Message, caller gate.Caller) {
	q.session, q.request, q.namespace = s, m, m.Fields.Get(aerospike.FieldNamespace)
	q.caller = caller
	q.pass.Bind(s.front.o.Gate, caller)
}

// run answers a scan.
func (q *query) run() error {
	if q.code = q.read(q.request); q.code == aerospike.OK {
		for _, p := range q.pieces(q.request.Fields) {
			if err := q.send(p); err != nil {
				return err
			}
		}
	}
	q.session.last(q.code)
	return nil
}

// read parses and validates what scans and index queries have in common.
func (q *query) read(m *aerospike.Message) uint8 {
	f := m.Fields
	partitions, digests := len(f.Get(aerospike.FieldPartitions)), len(f.Get(aerospike.FieldDigests))
	if partitions%2 != 0 || digests%aerospike.DigestLen != 0 || partitions/2+digests/aerospike.DigestLen > aerospike.Partitions {
		return aerospike.Parameter
	}
	if f.Get(aerospike.FieldPartitions) == nil && f.Get(aerospike.FieldDigests) == nil { // from before release 6.0; no records would be a wrong answer
		return aerospike.Unsupported
	}
	q.set, q.left = f.Get(aerospike.FieldSet), cmp.Or(f.Uint64(aerospike.FieldMaxRecords), everyRecord)
	if e := f.Get(aerospike.FieldFilter); e != nil {
		var err error
		if q.filter, err = bins.NewClientFilter(e); err != nil {
			return q.session.fail(aerospike.Parameter, invalidExpression(err))
		}
	}
	q.perSec, q.noBins = f.Uint32(aerospike.FieldRecordsPerSec), m.Info1&aerospike.Info1NoBins != 0
	q.updated = f.Get(aerospike.FieldUpdated) != nil
	for rest := m.Ops; len(rest) > 0; {
		op, tail, ok := kv.CutOp(rest)
		if !ok || kinds[op.Code]&isRead == 0 {
			return aerospike.Parameter
		}
		updateCollectionOp(&op)
		q.ops, rest = append(q.ops, op), tail
	}
	if err := bins.CheckOps(q.ops); err != nil {
		return q.session.fail(aerospike.Parameter, invalidExpression(err))
	}
	list := f.Get(aerospike.FieldBinList)
	switch {
	case list == nil:
		return aerospike.OK
	case len(q.ops) > 0:
		return aerospike.Parameter
	}
	var code uint8
	q.ops, code = readsOfBinList(list)
	return code
}

// send streams the records of a piece shard by shard, locally or through each shard's leader. If a
// shard stays unreachable, all remaining partitions of the piece are reported as unavailable, for
// the client to retry. Other failures of the read are left in q.code.
func (q *query) send(piece key.Slots) error {
	q.piece, q.last = piece, q.last[:0]
	for q.left > 0 && q.piece.Valid() && q.code == aerospike.OK {
		switch sent, err := q.repeat(q.sendNextPart); {
		case err != nil:
			return err
		case sent:
			q.piece.From, q.last, q.until = endOfPartition(q.part.To), q.last[:0], time.Time{}
		case q.code == aerospike.OK:
			q.tellDone(piece.From, q.piece.From)
			for p := q.piece.From / slotsPerPartition; p*slotsPerPartition < q.piece.To; p++ {
				q.session.unavailable(p)
			}
			return nil
		}
	}
	if q.left > 0 && q.code == aerospike.OK {
		q.tellDone(piece.From, piece.To)
	}
	return nil
}

// retryUntil returns the time of the last attempt, counted from the first failure since the query last made progress.
func (q *query) retryUntil() time.Time {
	if q.until.IsZero() {
		q.until = time.Now().Add(route.RetryTimeout)
	}
	return q.until
}

// repeat has the router repeat an attempt at a shard until that has sent it or has failed the query. It reports
// whether the shard was sent. If not, and q.code is OK, the shard stays unreachable.
func (q *query) repeat(send func() (all bool, err error)) (sent bool, err error) {
	route.Repeat(q.retryUntil, q.session.stopping.Load, func() bool {
		sent, err = send()
		return sent || err != nil || q.code != aerospike.OK
	})
	return sent, err
}

// shardAt is the shard of the partition that begins at a slot; that partition alone if none is known.
func (q *query) shardAt(slot uint16) route.Shard {
	f := q.session.front
	s := f.o.Router.ShardAt(f.table(q.namespace), slot)
	s.Slots = cmp.Or(s.Slots, slotsOf(int(slot/slotsPerPartition)))
	return s
}

// endOfPartition is the first slot of the first partition that begins there or later.
func endOfPartition(slot uint32) uint32 {
	return (slot + slotsPerPartition - 1) / slotsPerPartition * slotsPerPartition
}

// sendNextPart streams the rest of the piece as far as it lies in one shard; see sendPart.
func (q *query) sendNextPart() (all bool, err error) {
	if len(q.last) > 0 {
		q.piece.From = uint32(binary.BigEndian.Uint16(q.last))
	}
	q.part = key.Slots{From: q.piece.From, To: min(q.piece.To, q.shardAt(uint16(q.piece.From)).Slots.To)}
	return q.sendPart()
}

// sendPart streams q.part. all is true if the part is exhausted or the record limit is reached.
// Otherwise the caller may retry from q.last, unless q.code is set.
func (q *query) sendPart() (all bool, err error) {
	for q.next = nil; q.left > 0; {
		if q.skipped.costly() {
			q.part.To = q.nextCursor()
		}
		if !q.page() {
			return false, nil
		}
		more := q.rows.Status == kv.Incomplete
		q.next = q.rows.Next // wants sees no expired records, so q.last may not have moved
		if err := q.sendPage(); err != nil || !more {
			return true, err
		}
	}
	return true, nil
}

// page reads the next records into q.rows, and reports whether they are to be sent. If not, the read
// may be tried again unless q.code is set.
func (q *query) page() bool {
	var buf [key.SlotLen + aerospike.DigestLen]byte
	from := append(buf[:0], q.last...)
	q.refusal = q.tryPageWithIndex()
	switch {
	case unreached(q.refusal), q.rows.Status == kv.Closing:
	case q.refusal != nil:
		q.code = codeOf(q.refusal)
	case q.lacksIndex():
		q.code = aerospike.IndexNotReady
	case q.rows.Status != kv.OK && q.rows.Status != kv.Incomplete:
		q.code = aerospike.ServerError
	case q.code == aerospike.OK:
		q.until, q.stage = time.Time{}, gate.Further
		return true
	}
	q.rows.Release()
	q.last = append(q.last[:0], from...) // wants has moved it past records that are not sent
	return false
}

// defaultIndexWait is how long a query waits for shards that are still building its index. Shards finish at slightly
// different times, so without the wait a query could fail after an earlier query on another shard has succeeded.
const defaultIndexWait = 3 * time.Second

// lacksIndex reports whether the last page failed because the table's settings have an index that the shard has not
// built yet.
func (q *query) lacksIndex() bool { return q.rows.Status == kv.Invalid || q.rows.Status == kv.Unmet }

// tryPageWithIndex is like tryPage, but waits briefly if the shard is still building the index.
func (q *query) tryPageWithIndex() error {
	for ; ; time.Sleep(lookAgain) {
		if err := q.tryPage(); err != nil || !q.lacksIndex() {
			return err
		}
		if q.indexUntil.IsZero() {
			q.indexUntil = time.Now().Add(q.session.front.indexWait)
		}
		if !time.Now().Before(q.indexUntil) || q.session.stopping.Load() {
			return nil
		}
		q.rows.Release()
		q.stage = gate.Further
	}
}

// tryPage reads one page, here or else at the leader, and blocks until it has been answered or refused.
func (q *query) tryPage() error {
	s := q.session
	q.refusal, q.rows, q.began = nil, kv.Rows{}, time.Now()
	r := gate.Request{
		Op: load.Scan, Table: s.localTable(q.namespace), Partition: int32(q.part.From / slotsPerPartition),
		Model: setting.ModelBins, Slots: q.part,
		Who: s.who, Set: q.set, Named: q.namespace, Stage: q.stage,
	}
	last := bytes.Clone(q.last)
	s.running.Add(1)
	q.pass.Enter(r, q.began)
	// After a read that has failed half way, page has to reset the query first.
	if s.running.Wait(); !gate.Elsewhere(q.refusal) && !errors.Is(q.refusal, kv.ErrBusy) || !bytes.Equal(last, q.last) {
		return q.refusal
	}
	r.Onward = q.caller == gate.Caller(q) // a scan goes on across a split that gossip has not reported yet
	return s.hop(r, q.retryUntil(), q.caller)
}

// sendPage sends and releases q.rows, sleeping as needed to keep to the requested rate.
func (q *query) sendPage() error {
	s, n := q.session, q.rows.Count
	defer q.rows.Release()
	if n == 0 && s.sink != nil {
		return s.flush() // which may want to stop
	}
	if n == 0 {
		return nil
	}
	q.left -= uint64(n)
	begin := len(s.out)
	s.out = q.rows.Encoded.AppendTo(aerospike.AppendFrameHeader(s.out, aerospike.TypeMessage))
	aerospike.EndFrame(s.out, begin)
	if q.perSec > 0 {
		time.Sleep(time.Duration(n)*time.Second/time.Duration(q.perSec) - time.Since(q.began))
	}
	return s.flush()
}

// unavailable hands a partition back to the client. The generation field carries its number.
func (s *session) unavailable(partition uint32) {
	s.reply(&aerospike.Message{Info3: aerospike.Info3PartitionDone, Result: aerospike.Unavailable, Generation: partition})
}

// Query implements gate.Caller.
func (q *query) Query(slots key.Slots) (kv.Query, error) {
	r := &kv.Range{KeyFrom: key.SlotLen, Where: q.unseen, Want: kv.Want{As: q, MaxBytes: pageBytes}}
	_, r.Upper = slots.Bounds()
	r.Lower = q.position()
	if q.nextCursor() < q.part.To {
		r.MaxExamined = q.skipped.nextLimit()
	}
	r.MaxRows = q.maxRows()
	q.nowMS = uint64(q.began.UnixMilli())
	return r, nil
}

// maxRows limits a page to the records still wanted and, under a rate limit, to one second's worth.
func (q *query) maxRows() int {
	return int(min(q.left, cmp.Or(uint64(q.perSec), everyRecord), math.MaxInt32))
}

// wants tests the set and the filter. It advances q.last even for rejected records, so that a
// page without matches still makes progress. It leaves q.row and q.results for AppendRecord, which
// must be called before the next record is examined. An undecodable record fails the query, and so does an
// undecided filter or operation, except in a job, whose write decides what happens to the record.
func (q *query) wants(stored []byte, rec *kv.Record) bool {
	if q.code != aerospike.OK {
		return false
	}
	q.last = append(q.last[:0], stored...)
	var err error
	if q.row, err = row.Decode(rec.Value); err != nil {
		q.damaged(stored[key.SlotLen:])
		return false
	}
	if len(q.set) > 0 && !bytes.Equal(q.set, q.row.Set) {
		return false
	}
	if q.filter == nil && len(q.ops) == 0 {
		return true
	}
	out, err := row.Read(rec, &row.Request{
		Key: stored, Set: q.row.Set, Filter: q.filter, Ops: q.ops, NowMS: max(q.nowMS, rec.WriteTimeMS),
	})
	q.results = out.Results
	undecided := errors.Is(err, row.ErrUndecided) || errors.Is(err, row.ErrOpUndecided)
	if undecided && !q.session.ofJob {
		q.code = q.session.fail(q.session.front.undecided(q.namespace, q.row.Set, stored[key.SlotLen:], err))
	}
	if undecided && q.session.ofJob {
		return true // the job's write evaluates the filter again, and counts as failed
	}
	if err == nil && out.Code == bins.OK && (len(q.ops) == 0 || len(out.Results) > 0) {
		return true
	}
	q.checkBins(stored, q.row.Bins)
	return false
}

// checkBins fails the query if the bins of a rejected record are malformed. Such bins match no
// filter, so the damage would otherwise go unnoticed.
func (q *query) checkBins(stored, all []byte) {
	if !bins.Each(all, func([]byte, byte, []byte) {}) {
		q.damaged(stored[key.SlotLen:])
	}
}

// damaged fails the query, whose answer would otherwise pass for complete.
func (q *query) damaged(digest []byte) {
	q.code = aerospike.ServerError
	q.session.front.throttledError(fmt.Errorf("namespace %s, digest %x: %w", q.namespace, digest, row.ErrMalformed),
		"failed to read a record")
}

// AppendRecord implements kv.Encoder: a message for each record.
//
// Room for the header is reserved first and filled in at the end, when the counts are known.
func (q *query) AppendRecord(dst, digest []byte, rec *kv.Record) []byte {
	head := len(dst)
	m := aerospike.Message{Generation: uint32(q.row.Generation), TTL: expiryOf(q.row.Expiry(rec.Expire)), FieldCount: 2}
	dst = append(dst, make([]byte, aerospike.MessageHeaderLen)...)
	dst = aerospike.AppendField(dst, aerospike.FieldNamespace, q.namespace)
	dst = aerospike.AppendField(dst, aerospike.FieldDigest, digest)
	optional := func(t aerospike.FieldType, value []byte) {
		if len(value) > 0 {
			dst = aerospike.AppendField(dst, t, value)
			m.FieldCount++
		}
	}
	optional(aerospike.FieldSet, q.row.Set)
	optional(aerospike.FieldUserKey, q.row.UserKey)
	optional(aerospike.FieldResumeValues, q.resume)
	if q.updated {
		optional(aerospike.FieldUpdated, binary.BigEndian.AppendUint64(nil, rec.WriteTimeMS))
	}
	switch {
	case q.noBins:
	case len(q.ops) > 0:
		for i := range q.results {
			r := &q.results[i]
			dst = appendBin(dst, bins.OpRead, r.Particle, r.Name, r.Value)
		}
		m.OpCount = uint16(len(q.results))
	default:
		whole := bins.Each(q.row.Bins, func(name []byte, particle byte, value []byte) {
			dst = appendBin(dst, bins.OpRead, particle, name, value)
			m.OpCount++
		})
		if !whole {
			q.damaged(digest)
		}
	}
	m.AppendHeader(dst[:head])
	return dst
}

// Overhead implements kv.Encoder. It is a guess: names of bins cost more than they do in
// storage.
func (q *query) Overhead() int { return 128 }

// Rows implements gate.Caller.
func (q *query) Rows(rows kv.Rows) { q.rows = rows }
