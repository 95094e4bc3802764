package oxia

import (
	"context"
	"encoding/binary"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// A server that does not lead a partition sends its operations to the one that does, and
// goes on when that dies: the client hears nothing of it. A write has an id for it
// (kv.Once), so that it can be repeated without being done twice.

// Caller reaches other servers. rpc.Pool is one.
type Caller interface {
	CallPartition(ctx context.Context, addr string, h frame.Header, arg, result frame.Message) error
}

const (
	// pollTime is how long a leader delays an empty result when another server long-polls for
	// changes.
	pollTime = 500 * time.Millisecond
	// maxForwardedReads limits the concurrent forwarded reads of one client connection. All clients
	// share the connection to a leader, so a higher limit lets one of them delay the others.
	maxForwardedReads = 32
)

// forward executes c at the leader of its partition and stores the result in c. Ordinary reads
// first wait for one of the connection's maxForwardedReads slots; writes, long polls and session
// heartbeats are exempt.
func (s *service) forward(ctx context.Context, c *shardRequest, n namespace) error {
	if turns := connectionOf(ctx).forwarding; turns != nil && !c.request.Op.Write() && !c.wait && !c.renew {
		select {
		case turns <- struct{}{}:
			defer func() { <-turns }()
		case <-ctx.Done():
			return kv.ErrBusy
		}
	}
	hop := c.hop(n)
	hop.Fallback = s.assigned(n, c.shard())
	return s.gate.Forward(ctx, &hop, func(ctx context.Context, leader string, parts auth.Parts) error {
		if c.forwarded = true; c.request.Op.Write() {
			return s.forwardUpdate(ctx, leader, hop.TableName, c)
		}
		return s.forwardRange(ctx, leader, hop.TableName, c, parts)
	})
}

// hop describes the request to the gate of a server that does not carry it out.
func (c *shardRequest) hop(n namespace) gate.Hop {
	h := gate.Hop{Request: c.request, TableName: n.name, Slot: c.shard().slot(), Peer: c.peer, Write: &c.write, Key: c.key, Query: &c.lookup}
	if h.Narrows = c.request.Op == load.Scan; h.Narrows {
		h.Query = &c.query
	}
	return h
}

// assigned is the leader of a shard as the meta servers told it last; "" for this server or none.
func (s *service) assigned(n namespace, shard shardID) string {
	if shard.whole() || n.leaders[shard.partition()] == s.routes.self {
		return ""
	}
	return n.leaders[shard.partition()]
}

// ask sends one RPC about c's partition and classifies its error. A request that was never sent
// gives kv.ErrNotLeader, and one that may have arrived gives kv.ErrTimeout.
func (s *service) ask(ctx context.Context, leader, name string, c *shardRequest, arg, result frame.Message) error {
	header := frame.Header{Name: name, AppID: c.request.Table, PartitionIndex: c.request.Partition}
	return kvcode.ErrorOfCall(s.pool.CallPartition(ctx, leader, header, arg, result))
}

// forwardUpdate sends c.write to leader and delivers the outcome through c.Written, as if it were
// local. After a transport error the write may or may not have been applied.
func (s *service) forwardUpdate(ctx context.Context, leader, authorizedAs string, c *shardRequest) error {
	resp := arion.NewUpdateResponse()
	if err := s.ask(ctx, leader, frame.RPCArionUpdate, c, &arion.UpdateRequest{Update: c.write.AppendTo(nil), AuthorizedAs: &authorizedAs}, resp); err != nil {
		return err
	}
	steps, err := kv.CutStepOutcomes(resp.Steps)
	if err != nil {
		return err
	}
	c.err = nil
	c.Written(kv.Outcome{Status: kv.Status(resp.Status), Steps: steps})
	return c.err
}

// onceUntil returns the Unix millisecond until which a write may be repeated under its id. The
// shard judges it by its own clock, which can be ahead of this node's, so the later of the two is
// used. Twice the retry time leaves a margin for skew against a remote leader.
func (s *service) onceUntil(c *shardRequest) uint64 {
	now := max(s.clock.UnixMS(time.Now()), s.gate.ClockMS(c.request.Table, c.request.Partition))
	return now + uint64(2*gate.DoubtPatience.Milliseconds())
}

// forwardRange performs a read of any kind at the leader and replays the rows into c's callbacks,
// so that handlers treat local and forwarded reads alike. The leader sees this server as the
// caller; parts tells it which keys the client may read.
func (s *service) forwardRange(ctx context.Context, leader, authorizedAs string, c *shardRequest, parts auth.Parts) error {
	arg := &arion.RangeRequest{Lower: c.key, Upper: []byte{}, Renew: c.renew}
	as := c.query.As
	if c.request.Op == load.BatchGet {
		arg.Lower, arg.Keys, arg.MaxBytes, as = c.lookup.Prefix, c.lookup.Keys, int32(c.lookup.MaxBytes), c.lookup.As
	} else if !c.request.Op.Point() {
		q := &c.query
		arg = &arion.RangeRequest{
			Lower: q.Lower, Upper: q.Upper, Reverse: q.Reverse, NoValues: q.NoValues, MaxRows: int32(q.MaxRows), MaxBytes: int32(q.MaxBytes),
			Within: parts.Readable(), Wait: c.wait,
		}
	}
	arg.AuthorizedAs = &authorizedAs
	resp := arion.NewRangeResponse()
	if err := s.ask(ctx, leader, frame.RPCArionRange, c, arg, resp); err != nil {
		return err
	}
	c.err, c.status, c.more = nil, kv.Status(resp.Status), resp.More
	for _, row := range resp.Rows {
		s.gate.Forwarded(c.request.Who, len(row.Key)+len(row.Value))
		rec := kv.Record{Value: row.Value, WriteTimeMS: uint64(row.WriteTimeMs)}
		if c.request.Op.Point() {
			c.Found(c.status, &rec, 0)
		} else {
			as.AppendRecord(nil, row.Key, &rec)
		}
	}
	return nil
}

// Register adds the calls by which other servers, and Arion's own clients, reach the
// partitions that this one leads.
func (s *Server) Register(m *rpc.Mux) {
	m.Handle(frame.RPCArionUpdate, s.service.serveUpdate)
	m.Handle(frame.RPCArionRange, s.service.serveRange)
}

// framed is newCall for a request that came over Arion's own RPC protocol instead of gRPC.
func (s *service) framed(req *rpc.Request, op load.Op) *shardRequest {
	c := s.take(req.AppID, req.PartitionIndex, op)
	c.peer, c.request.Who, c.request.Bytes = req.Remote, req.Who(), len(req.Args)
	return c
}

// carry submits c on the calling goroutine, which preserves the order of a connection's requests,
// and waits for the result on a new one. It calls answer on success and fails req otherwise, then
// frees c. It never forwards.
func (s *service) carry(req *rpc.Request, c *shardRequest, answer func()) {
	c.enter()
	go func() {
		<-c.done
		if c.err != nil {
			req.Fail(kvcode.CodeOf(c.err))
		} else {
			answer()
		}
		s.free(c)
	}()
}

// serveUpdate is the receiving side of forwardUpdate.
//
// Arion's own client sends these calls too, so nothing in them is trusted: the gate checks the
// sender's rights, and the partition is taken from the frame header rather than from the update.
func (s *service) serveUpdate(req *rpc.Request) {
	arg, d := arion.NewUpdateRequest(), new(kv.Decoder)
	if !req.DecodeOrFail(arg) {
		return
	}
	w, err := d.Decode(arg.Update)
	u, ok := w.(*kv.Update)
	if err != nil || !ok || !isText(u) {
		req.Fail(code.InvalidParameters)
		return
	}
	c := s.framed(req, opOf(u.Steps))
	c.write, c.request.AuthorizedAs = *u, arg.GetAuthorizedAs()
	c.write.Partition = shardOf(req.AppID, req.PartitionIndex).slot() // clients need not know
	if c.write.Once != (kv.Once{}) && c.write.Once.UntilMS == 0 {
		c.write.Once.UntilMS = s.onceUntil(c) // nor have the right time
	}
	s.carry(req, c, func() {
		s.sessions.note(c)
		req.ReplyWritten(&arion.UpdateResponse{Steps: kv.AppendStepOutcomes([]byte{}, c.out.Steps)})
	})
}

// isText reports whether all keys that an update stores are UTF-8: a list that met another one
// could not be sent to clients of Oxia.
func isText(u *kv.Update) bool {
	var buf []byte
	text := func(ordered []byte) bool {
		buf = key.AppendUnordered(buf[:0], ordered)
		return utf8.Valid(buf)
	}
	for i := range u.Steps {
		s := &u.Steps[i]
		if !text(s.Key) || !text(s.End) || !utf8.Valid(s.Identity) ||
			slices.ContainsFunc(s.Indexes, func(x kv.IndexKey) bool { return !text(x.Key) }) {
			return false
		}
	}
	return true
}

// rangeOp infers the kind of read from the fields that are set: a session heartbeat, a lookup of
// several keys, a get (no upper bound) or a scan. ok is false for a malformed request.
func rangeOp(arg *arion.RangeRequest) (op load.Op, ok bool) {
	switch {
	case len(arg.Lower) < key.RowPrefixLen:
		return 0, false
	case arg.Renew:
		return load.Get, isSession(arg.Lower)
	case len(arg.Keys) > 0:
		return load.BatchGet, true
	case len(arg.Upper) == 0:
		return load.Get, true
	}
	return load.Scan, len(arg.Upper) >= key.RowPrefixLen
}

// serveRange is the receiving side of forwardRange. With arg.Wait it is a long poll: an empty
// result is held back for up to pollTime, and the read is repeated if a write is applied meanwhile.
func (s *service) serveRange(req *rpc.Request) {
	arg := arion.NewRangeRequest()
	if !req.DecodeOrFail(arg) {
		return
	}
	op, ok := rangeOp(arg)
	switch {
	case !ok && s.leaving.Load():
		req.Fail(leavingCode)
		return
	case !ok:
		req.Fail(code.InvalidParameters)
		return
	}
	for _, bound := range [][]byte{arg.Lower, arg.Upper} { // clients need not know the slot
		if len(bound) >= key.RowPrefixLen {
			binary.BigEndian.PutUint16(bound, shardOf(req.AppID, req.PartitionIndex).slot())
		}
	}
	resp := &arion.RangeResponse{Rows: []*arion.RangeRow{}}
	add := func(k []byte, r *kv.Record) {
		resp.Rows = append(resp.Rows, &arion.RangeRow{
			Key: append([]byte{}, k...), Value: append([]byte{}, r.Value...), WriteTimeMs: int64(r.WriteTimeMS),
		})
	}
	c := s.framed(req, op)
	c.key, c.renew, c.request.AuthorizedAs = arg.Lower, arg.Renew, arg.GetAuthorizedAs()
	if req.Who().Node() {
		c.request.Within = arg.Within
	}
	c.found = func(r *kv.Record) { add(nil, r) }
	want := kv.Want{As: collect(add), NoValues: arg.NoValues, MaxRows: max(int(arg.MaxRows), 0), MaxBytes: messageBytes}
	if arg.MaxBytes > 0 {
		want.MaxBytes = min(int(arg.MaxBytes), messageBytes)
	}
	c.query = kv.Range{Span: kv.Span{Lower: arg.Lower, Upper: arg.Upper}, Reverse: arg.Reverse, KeyFrom: key.RowPrefixLen, Want: want}
	c.lookup = kv.Lookup{Prefix: arg.Lower, Keys: arg.Keys, Want: want}
	var applied <-chan struct{}
	if arg.Wait { // before the read, so that no write falls in between
		applied = s.gate.Applied(req.AppID, req.PartitionIndex)
	}
	s.carry(req, c, func() {
		if arg.Wait && len(resp.Rows) == 0 && s.await(applied) && s.runHere(c) != nil {
			req.Fail(kvcode.CodeOf(c.err))
			return
		}
		if s.sessions.note(c); c.status != kv.OK {
			resp.Rows = resp.Rows[:0] // a session that is expiring
		}
		resp.Status, resp.More = int32(c.status), c.more
		req.Reply(resp)
	})
}

func isSession(stored []byte) bool {
	return len(stored) == key.RowPrefixLen+8 && key.Row(stored[key.RowPrefixLen-1]) == key.RowSession
}

// await waits up to pollTime for applied and reports whether it fired. Shutdown ends the wait
// early.
func (s *service) await(applied <-chan struct{}) bool {
	select {
	case <-applied:
		return true
	case <-time.After(pollTime):
	case <-s.closing:
	}
	return false
}
