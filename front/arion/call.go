package arion

import (
	"errors"
	"fmt"
	"strings"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/kvrpc"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
)

// nativeRequest adapts one RPC to gate.Caller. It is pooled together with its pass and decoder, and
// must not be used after End.
type nativeRequest struct {
	*rpc.Request
	front *Front
	pass  gate.Pass
	kv.Decoder
	wipe    kv.Wipe
	batched bool // the write is a kv.Batch

	selection *kv.Select
	malformed error // why there is no selection
}

// End implements gate.Caller.
func (c *nativeRequest) End() {
	c.Request, c.batched = nil, false
	c.selection, c.malformed = nil, nil
	c.front.calls.Put(c)
}

// Peer implements gate.Connection; rpc.Request has the rest of it.
func (c *nativeRequest) Peer() string { return c.Remote }

// Write implements gate.Caller. The client supplies an encoded kv.Write, so its kind must be
// checked: a transaction call may carry nothing but a Txn or a Batch.
func (c *nativeRequest) Write() (kv.Write, error) {
	if c.Name == frame.RPCArionWipe {
		return c.readWipe()
	}
	arg := arion.NewTxnRequest()
	if err := c.Request.Decode(arg); err != nil {
		return nil, fmt.Errorf("%w: %w", kv.ErrInvalid, err)
	}
	w, err := c.Decoder.Decode(arg.Txn)
	if txn, ok := w.(*kv.Txn); ok && err == nil {
		kv.UseOwnRules(txn)
		return txn, nil
	}
	if batch, ok := w.(*kv.Batch); ok {
		c.batched = true
		return batch, nil
	}
	//nolint:errorlint // an error has one class
	return nil, fmt.Errorf("%w: the request is not a valid txn: %v", kv.ErrInvalid, err)
}

// readWipe decodes the rule of a wipe. The gate fills in the slots, and the reply reports their end
// so that the client can continue with the next shard.
func (c *nativeRequest) readWipe() (kv.Write, error) {
	arg := arion.NewWipeRequest()
	err := c.Request.Decode(arg)
	if err == nil {
		c.wipe.WipeRule, err = kv.DecodeWipeRule(arg.Rule)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", kv.ErrInvalid, err)
	}
	return &c.wipe, nil
}

// Key implements gate.Caller.
func (c *nativeRequest) Key() ([]byte, error) {
	arg := arion.NewGetRequest()
	if err := c.Request.Decode(arg); err != nil {
		return nil, fmt.Errorf("%w: %w", kv.ErrInvalid, err)
	}
	return key.AppendPlaced(nil, arg.Key), nil
}

// Written implements gate.Caller.
func (c *nativeRequest) Written(out kv.Outcome) {
	if c.Name == frame.RPCArionWipe && out.Status == kv.Invalid {
		c.Refuse(kv.ErrTooManyRules)
		return
	}
	if c.Name == frame.RPCArionWipe {
		c.Reply(&arion.WipeResponse{Status: kvcode.StatusOf(out.Status), EndSlot: int32(c.wipe.Slots.To)})
		return
	}
	resp := &arion.TxnResponse{Version: int64(out.Version), Held: out.Status == kv.OK, Got: make([]*arion.VersionedRecord, len(out.Got))}
	if out.Status != kv.OK && out.Status != kv.Unmet {
		resp.Status = kvcode.StatusOf(out.Status)
	}
	if c.batched {
		resp.Results = out.Results
	} else if fault := out.TxnFault(); fault != object.None {
		resp.Fault = new(int32(fault))
	}
	for i := range out.Got {
		resp.Got[i] = versioned(out.Got[i].Exists, &out.Got[i].Record)
	}
	c.ReplyWritten(resp)
}

// Found implements gate.Caller.
func (c *nativeRequest) Found(s kv.Status, r *kv.Record, _ uint32) {
	resp := &arion.GetResponse{Record: versioned(s == kv.OK, r)}
	if s != kv.OK && s != kv.NotFound {
		resp.Status = kvcode.StatusOf(s)
	}
	c.Reply(resp)
}

func versioned(exists bool, r *kv.Record) *arion.VersionedRecord {
	if !exists {
		return &arion.VersionedRecord{Value: []byte{}}
	}
	return &arion.VersionedRecord{Exists: true, Value: r.Value, Version: int64(r.Version), Expire: int32(r.Expire), WriteTimeMs: int64(r.WriteTimeMS)}
}

// Refuse implements gate.Caller.
func (c *nativeRequest) Refuse(err error) {
	// A wipe is busy for reasons that the code does not tell apart. Earlier clients ignore the body.
	if c.Name == frame.RPCArionWipe && errors.Is(err, kv.ErrBusy) {
		c.FailWith(kvcode.CodeOf(err), &base.String{V: strings.TrimPrefix(err.Error(), kv.ErrBusy.Error()+": ")})
		return
	}
	kvrpc.Refuse(c.Request, err)
}
