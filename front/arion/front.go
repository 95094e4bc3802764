// Package arion serves what Arion's own clients can do beyond the protocol of Pegasus, in
// the same frames: records with their versions, several operations as one step, ordered tables
// (ordered.go), and the changes of a table.
//
// Gets, queries, transactions and wipes pass through the gate as a nativeRequest (call.go). Writes arrive in
// the encoding of package kv and need no translation. The change feed and incoming cross-cluster
// replication (duplicate.go) go to the packages changefeed and inbound. Only transactions across
// hash keys (transaction.go) go through the router. With any other call, a client that reaches a
// follower refreshes its routes and retries.
package arion

import (
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/kvrpc"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/inbound"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/load"
)

// Front handles the calls. Make it with New, add it to a mux with Register.
type Front struct {
	gate      *gate.Gate
	inventory *inventory.Inventory
	inbound   *inbound.Receiver
	calls     sync.Pool // of *nativeRequest
}

// New makes a Front.
func New(g *gate.Gate, local *inventory.Inventory, in *inbound.Receiver) *Front {
	f := &Front{gate: g, inventory: local, inbound: in}
	f.calls.New = func() any {
		c := &nativeRequest{front: f}
		c.pass.Bind(g, c)
		return c
	}
	return f
}

// Register adds the calls to m.
func (f *Front) Register(m *rpc.Mux) {
	m.Handle(frame.RPCArionGet, f.enter(load.Get))
	m.Handle(frame.RPCArionTxn, f.enter(load.Txn))
	m.Handle(frame.RPCArionSelect, f.enter(load.Scan))
	m.Handle(frame.RPCArionWipe, f.enter(load.MultiRemove))
	m.Handle(frame.RPCArionUpdate, rpc.Decoding(arion.NewUpdateRequest, f.update))
	m.Handle(frame.RPCArionRange, rpc.Decoding(arion.NewRangeRequest, f.readRange))
	m.Handle(frame.RPCArionChanges, rpc.Decoding(arion.NewChangesRequest, f.changes))
	m.Handle(frame.RPCArionConsumers, rpc.Decoding(arion.NewConsumersRequest, f.consumers))
	m.Handle(frame.RPCArionDuplicate, rpc.Decoding(arion.NewDuplicateRequest, f.duplicate))
}

// enter returns the handler that submits requests to the gate as op. load.MultiRemove stands for a
// wipe, which addresses a range of slots rather than a key.
func (f *Front) enter(op load.Op) rpc.Handler {
	return func(req *rpc.Request) {
		if f.gate.Outdated(req.Who(), req.AppID) && req.FirstOf(req.AppID) {
			req.Fail(code.ObjectNotFound) // the client asks a meta server, then repeats it
			return
		}
		terms, ok := kvrpc.TermsOf(req)
		if !ok {
			return
		}
		c := f.calls.Get().(*nativeRequest)
		c.Request = req
		r := gate.Request{
			Op: op, Table: req.AppID, Partition: req.PartitionIndex, Hash: req.PartitionHash, Keyed: op != load.MultiRemove, Onward: op == load.MultiRemove, Bytes: len(req.Args), Who: req.Who(),
			Deadline: req.Deadline(), Terms: terms, Repeatable: true,
		}
		if op == load.Scan {
			c.decodeSelect(&r)
		}
		c.pass.Enter(r, time.Now())
	}
}
