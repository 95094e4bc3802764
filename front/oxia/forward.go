package oxia

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/load"
)

// A server that does not lead a partition sends its operations to the one that does, and
// goes on when that dies: the client hears nothing of it. A write has a name for it
// (kv.Once), so that it can be repeated without being done twice.

// tryTimeout is after how long somebody else is asked: the leader may be cut off.
const tryTimeout = time.Second

// elsewhere says that another server may carry out what failed here.
func elsewhere(err error) bool {
	switch kv.Class(err) {
	case kv.ErrNotLeader, kv.ErrUnknown, kv.ErrForeign:
		return true
	}
	return false
}

// forward sends the operation to the server that leads its partition and takes the answer.
func (s *service) forward(ctx context.Context, leader string, c *call, parts auth.Parts) error {
	ctx, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	if c.request.Op.Write() {
		return s.forwardUpdate(ctx, leader, c)
	}
	return s.forwardRange(ctx, leader, c, parts)
}

func (s *service) ask(ctx context.Context, leader, name string, c *call, arg, result frame.Message) error {
	place := frame.Header{Name: name, AppID: c.request.Table, PartitionIndex: c.request.Partition}
	err := s.pool.CallPartition(ctx, leader, place, arg, result)
	var refused *code.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &refused):
		if class := kvcode.ErrorOf(refused.Code); class != nil {
			return fmt.Errorf("%w, says %s", class, leader)
		}
		return err
	}
	s.routes.doubt()
	if errors.Is(err, rpc.ErrUnreachable) {
		return fmt.Errorf("%w: %w", kv.ErrNotLeader, err) // it was not sent
	}
	return fmt.Errorf("%w: %w", kv.ErrTimeout, err)
}

func (s *service) forwardUpdate(ctx context.Context, leader string, c *call) error {
	if c.write.Once == (kv.Once{}) {
		c.write.Once = kv.Once{ID: [2]uint64{rand.Uint64(), rand.Uint64()}, UntilMS: s.onceUntil()}
	}
	resp := arion.NewUpdateResponse()
	if err := s.ask(ctx, leader, frame.RPCArionUpdate, c, &arion.UpdateRequest{Update: c.write.AppendTo(nil)}, resp); err != nil {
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

func (s *service) onceUntil() uint64 { return s.clock.UnixMS(time.Now().Add(2 * patience)) }

func (s *service) forwardRange(ctx context.Context, leader string, c *call, parts auth.Parts) error {
	arg := &arion.RangeRequest{Lower: c.key, Upper: []byte{}, Renew: c.renew}
	if !c.request.Op.Point() {
		q := &c.query
		arg = &arion.RangeRequest{
			Lower: q.Lower, Upper: q.Upper, Reverse: q.Reverse, NoValues: q.NoValues, MaxRows: int32(q.MaxRows), MaxBytes: int32(q.MaxBytes),
			Within: parts.Readable(),
		}
	}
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
			c.query.As.AppendRecord(nil, row.Key, &rec)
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

func (s *service) framed(req *rpc.Request, op load.Op) *call {
	c := s.take(shardOf(req.AppID, req.PartitionIndex), op)
	c.peer, c.request.Who, c.request.Bytes = req.Remote, req.Who(), len(req.Args)
	return c
}

// carry begins the request, in the order in which those of a connection come, and calls
// answer when it has ended well.
func (s *service) carry(req *rpc.Request, c *call, answer func()) {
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

func (s *service) serveUpdate(req *rpc.Request) {
	arg, d := arion.NewUpdateRequest(), new(kv.Decoder)
	if !req.DecodeOrFail(arg) {
		return
	}
	w, err := d.Decode(arg.Update)
	u, ok := w.(*kv.Update)
	if err != nil || !ok {
		req.Fail(code.InvalidParameters)
		return
	}
	c := s.framed(req, opOf(u.Steps))
	c.write = *u
	c.write.Partition = shardOf(req.AppID, req.PartitionIndex).slot() // clients need not know
	if c.write.Once != (kv.Once{}) && c.write.Once.UntilMS == 0 {
		c.write.Once.UntilMS = s.onceUntil() // nor have the right time
	}
	s.carry(req, c, func() {
		s.sessions.note(c)
		req.Reply(&arion.UpdateResponse{Steps: kv.AppendStepOutcomes([]byte{}, c.out.Steps)})
	})
}

func (s *service) serveRange(req *rpc.Request) {
	arg := arion.NewRangeRequest()
	if !req.DecodeOrFail(arg) {
		return
	}
	for _, bound := range [][]byte{arg.Lower, arg.Upper} { // clients need not know the slot
		if len(bound) >= key.RowPrefixLen {
			binary.BigEndian.PutUint16(bound, shardOf(req.AppID, req.PartitionIndex).slot())
		} else if len(bound) > 0 || len(arg.Lower) == 0 {
			req.Fail(code.InvalidParameters)
			return
		}
	}
	resp := &arion.RangeResponse{Rows: []*arion.RangeRow{}}
	add := func(k []byte, r *kv.Record) {
		resp.Rows = append(resp.Rows, &arion.RangeRow{
			Key: append([]byte{}, k...), Value: append([]byte{}, r.Value...), WriteTimeMs: int64(r.WriteTimeMS),
		})
	}
	op := load.Scan
	if len(arg.Upper) == 0 {
		op = load.Get
	}
	c := s.framed(req, op)
	c.key, c.renew = arg.Lower, arg.Renew && op == load.Get && isSession(arg.Lower)
	if req.Who().Node() {
		c.request.Within = arg.Within
	}
	c.found = func(r *kv.Record) { add(nil, r) }
	c.query = kv.Range{Span: kv.Span{Lower: arg.Lower, Upper: arg.Upper}, Reverse: arg.Reverse, KeyFrom: key.RowPrefixLen, Want: kv.Want{
		As: collect(add), NoValues: arg.NoValues, MaxRows: int(arg.MaxRows), MaxBytes: min(int(arg.MaxBytes), messageBytes),
	}}
	s.carry(req, c, func() {
		s.sessions.note(c)
		resp.Status, resp.More = int32(c.status), c.more
		req.Reply(resp)
	})
}

func isSession(stored []byte) bool {
	return len(stored) == key.RowPrefixLen+8 && key.Row(stored[key.RowPrefixLen-1]) == key.RowSession
}
