package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/query"
)

// This file has the calls with which exports and copies preserve the expiries that a Row does not show.

func (tool toolTable) ExpiryRules(ctx context.Context) (found toolapi.ExpiryRules, _ error) {
	t := tool.Pinned()
	for from := uint32(0); from < key.SlotCount; {
		p := t.selectPage(&opOpenScan, &kv.Select{
			Mode: kv.SelectPlan, Slots: key.Slots{From: from, To: key.SlotCount},
			Choice: kv.Choice{MayScan: true, Settled: true},
		})
		var ofShard wire.Rows
		if p.err == nil {
			p.op.decode = func(c *pendingCall, body []byte) (query.Answer, error) {
				ofShard = wire.BehindBlob(body)
				return decodeSelected(c, body)
			}
		}
		a, err := p.wait(ctx)
		if errors.Is(err, ErrNotSupported) {
			return found, nil
		}
		if err != nil {
			return found, err
		}
		found.HashKeys, found.Default = found.HashKeys || ofShard.HashKeysExpire, found.Default || ofShard.DefaultTTL
		from = max(a.Shard.To, from+1)
	}
	return found, nil
}

func (t toolTable) HashExpiry(ctx context.Context, hashKey []byte, fields [][]byte) (e toolapi.HashExpiry, _ error) {
	ops := object.AppendOp(object.AppendOp(nil, object.TypeOf, 0, 0), object.ExpiryOf, object.Absolute, 0)
	if len(fields) > 0 {
		ops = object.AppendOp(ops, object.FieldExpiries, object.Absolute, 0, fields...)
	}
	results, err := t.runOps(ctx, kv.Part{HashKey: hashKey, Ops: ops})
	if errors.Is(err, ErrNotSupported) {
		return toolapi.HashExpiry{Unsupported: true}, nil
	}
	if err != nil {
		return e, err
	}
	kind, at := object.Type(results.Next().Int), results.Next().Int
	if e.Exists = kind != object.Absent; kind != object.Fields || at <= 0 {
		return e, nil
	}
	e.Key, e.Fields = time.UnixMilli(at), map[string]time.Time{}
	results.Next() // the length of the list
	for _, name := range fields {
		switch own := results.Next().Int; {
		case own > 0:
			e.Fields[string(name)] = time.UnixMilli(own)
		case own == object.NoExpiry:
			e.Fields[string(name)] = time.Time{}
		}
	}
	return e, nil
}

func (t toolTable) ExpireHash(ctx context.Context, hashKey []byte, at time.Time, ifNone bool) error {
	flags := object.Timed | object.Absolute
	if ifNone {
		flags |= object.IfAbsent
	}
	ops := object.AppendOp(nil, object.Expire, flags, at.UnixMilli())
	_, err := t.runOps(ctx, kv.Part{HashKey: hashKey, Ops: ops})
	return err
}

// runOps sends a transaction that consists of the object operations in part.
func (t *Table) runOps(ctx context.Context, part kv.Part) (object.Results, error) {
	spec, sent := &opReadTransaction, kv.Transaction{Parts: []kv.Part{part}}
	if part.Writes() {
		spec, sent.ID = &opTransaction, kv.NewTransactionID(sent.Parts)
	}
	decode := func(c *pendingCall, body []byte) (object.Results, error) {
		v, err := decodeVerdict(c, body)
		if err != nil {
			return nil, err
		}
		if v.Status != kv.OK || len(v.Results) != 1 {
			return nil, c.badDecode(fmt.Errorf("unexpected transaction status %v", v.Status))
		}
		return clone(v.Results[0].Results), nil
	}
	request := &arion.TransactRequest{Table: t.name, Transaction: sent.AppendTo(nil)}
	return prepare(t, spec, key.HashIn(part.Slot()), frame.RPCArionTransact, request, decode).wait(ctx)
}
