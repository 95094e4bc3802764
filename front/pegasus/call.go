package pegasus

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/front/pegasus/reads"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvrpc"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// recordRequest adapts one RPC to gate.Caller. It is pooled together with its pass and scratch
// buffers, and must not be used after End.
type recordRequest struct {
	*rpc.Request
	records *Records
	kind    *kind
	pass    gate.Pass
	terms   kv.Terms

	write  Write
	key    base.Blob
	stored []byte // key in its stored form
	reply  GetReply
	multi  *reads.MultiGet // of a multi_get
	end    int32           // exclusive end slot of a scan that spans partitions

	forwarding *route.Call // while the request is forwarded
}

func (s *Records) newCall(req *rpc.Request, k *kind) *recordRequest {
	c := s.calls.Get().(*recordRequest)
	c.Request, c.kind = req, k
	return c
}

// End implements gate.Caller.
func (c *recordRequest) End() {
	if c.multi != nil {
		c.multi.Release()
		c.multi = nil
	}
	c.Request, c.kind, c.key.Data, c.end, c.terms = nil, nil, nil, 0, kv.Terms{}
	if cap(c.stored) > maxIdleKey {
		c.stored = nil
	}
	c.records.calls.Put(c)
}

// maxIdleKey bounds the memory of keys that is kept for the next request.
const maxIdleKey = 4 << 10

// request translates the frame header for the gate.
func (c *recordRequest) request() gate.Request {
	return gate.Request{
		Op: c.kind.op, Table: c.AppID, Partition: c.PartitionIndex, Stale: c.Backup, Bytes: len(c.Args),
		Hash: c.PartitionHash, Keyed: !c.kind.scan, Onward: c.kind.onward, Who: c.Who(), Repeatable: true, Deadline: c.Deadline(),
		Stage: c.stage(), Terms: c.terms,
	}
}

// stage tells the gate whether the request goes on with a scan. A scan of the table opens its partitions in any
// order, so none of them is taken for its beginning.
func (c *recordRequest) stage() gate.Stage {
	if !c.kind.scan {
		return gate.Fresh
	}
	if req := rrdb.NewGetScannerRequest(); c.kind.op == load.GetScanner && c.Decode(req) == nil {
		if hashKey, _ := reads.ConfinedTo(req, req.StartKey.Bytes(), req.StopKey.Bytes()); hashKey != nil {
			return gate.Fresh
		}
	}
	return gate.Resumed
}

// origin returns the table, partition and server that replies name.
func (c *recordRequest) origin() Origin {
	o := Origin{TableID: c.AppID, PartitionIndex: c.PartitionIndex, Server: c.records.server}
	if c.forwarding != nil && c.forwarding.Leader != "" {
		o.Server = c.forwarding.Leader
	}
	return o
}

// invalid wraps a decoding error in kv.ErrInvalid. nil and errors that already have a kv class pass
// through.
func invalid(err error) error {
	if err == nil || kv.Class(err) != nil {
		return err
	}
	return fmt.Errorf("%w: %w", kv.ErrInvalid, err)
}

// Peer implements gate.Connection; rpc.Request has the rest of it.
func (c *recordRequest) Peer() string { return c.Remote }

// Write implements gate.Caller.
func (c *recordRequest) Write() (kv.Write, error) {
	err := c.write.Read(c.kind.write, c.Args)
	if err == nil && c.Reroutes { // it is Arion's own client
		kv.UseOwnRules(c.write.Op)
	}
	return c.write.Op, invalid(err)
}

// Key implements gate.Caller.
func (c *recordRequest) Key() ([]byte, error) {
	err := c.Decode(&c.key)
	c.stored = key.AppendPlaced(c.stored[:0], c.key.Data)
	return c.stored, invalid(err)
}

// Query implements gate.Caller.
func (c *recordRequest) Query(partition key.Slots) (kv.Query, error) {
	q, err := c.kind.query(c, partition)
	return q, invalid(err)
}

// Written implements gate.Caller.
func (c *recordRequest) Written(out kv.Outcome) { c.ReplyWritten(c.write.Reply(c.origin(), out)) }

// Found implements gate.Caller.
func (c *recordRequest) Found(s kv.Status, r *kv.Record, now uint32) {
	switch {
	case c.kind.op == load.TTL:
		c.Reply(TTLReply(c.origin(), s, r, now))
	case len(r.Value) >= rpc.LargeReply:
		c.Reply(largeGetReply{c.reply.Set(c.origin(), s, r)})
	default:
		c.Reply(c.reply.Set(c.origin(), s, r))
	}
}

// Rows implements gate.Caller.
func (c *recordRequest) Rows(rows kv.Rows) {
	if c.readOn(&rows) {
		rows.Release()
		return
	}
	if c.kind.op == load.SortKeyCount {
		c.Reply(reads.CountReply(c.origin(), rows))
		return
	}
	reply := reads.RowsReply{Origin: c.origin(), Rows: rows, Scan: c.kind.scan, EndSlot: c.end}
	if c.kind.scan && c.Reroutes { // it is Arion's own client
		reply.Extent = string(c.pass.Extent())
	}
	c.Reply(&reply)
	reply.Release()
}

// Refuse implements gate.Caller. A request that the table's settings deny gets no reply, which is
// the meaning of the "timeout" action of replica.deny_client_request. Other refusals become error
// codes unless the request can be forwarded.
func (c *recordRequest) Refuse(err error) {
	switch {
	case errors.Is(err, gate.ErrStandby):
		c.Fail(code.OperationDisabled)
	case errors.Is(err, kv.ErrDenied):
		c.Ignore()
	case !c.reroute(err):
		kvrpc.Refuse(c.Request, err)
	}
}
