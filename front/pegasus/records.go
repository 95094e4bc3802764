package pegasus

import (
	"sync"
	"time"

	"github.com/arionkv/arion/front/pegasus/reads"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvrpc"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/inbound"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// Records serves the calls that read and write records, through a gate.
type Records struct {
	// Peers returns the addresses of the other replica servers that are alive, with which this one exchanges
	// open scans. It may be set before the first use; there are none to begin with.
	Peers func() []string

	departure departure

	gate      *gate.Gate
	router    *route.Router
	inventory *inventory.Inventory
	inbound   *inbound.Receiver
	writes    wait.Queues[lane] // keeps forwarded writes in order
	server    string            // ip:port, for replies
	limits    reads.Limits
	calls     sync.Pool // of *recordRequest
}

// Options of Records. All fields are needed.
type Options struct {
	Gate      *gate.Gate
	Router    *route.Router
	Inventory *inventory.Inventory
	Inbound   *inbound.Receiver
	Server    string // the address that replies name
}

// NewRecords returns the handlers.
func NewRecords(o Options) *Records {
	s := &Records{
		gate: o.Gate, router: o.Router, inventory: o.Inventory, inbound: o.Inbound, server: o.Server,
		limits: reads.DefaultLimits(), Peers: func() []string { return nil },
	}
	s.calls.New = func() any {
		c := &recordRequest{records: s}
		c.pass.Bind(o.Gate, c)
		return c
	}
	return s
}

// kind describes how an RPC is served. A kind with neither write nor query is a point read.
type kind struct {
	op    load.Op
	write *WriteCall // of a write

	// Of a read of several records.
	query func(c *recordRequest, partition key.Slots) (kv.Query, error)
	scan  bool // the answer goes on with a context; the hash may be the partition's index
	wide  bool // it is about a partition, or records of several hash keys
	// onward: the scan continues past the partition, and its answer says how far.
	onward bool
}

// Register adds the calls to m.
func (s *Records) Register(m *rpc.Mux) {
	for name, k := range map[string]kind{
		frame.RPCPut:            {op: load.Put, write: Put},
		frame.RPCMultiPut:       {op: load.MultiPut, write: MultiPut},
		frame.RPCRemove:         {op: load.Remove, write: Remove},
		frame.RPCMultiRemove:    {op: load.MultiRemove, write: MultiRemove},
		frame.RPCIncr:           {op: load.Incr, write: Incr},
		frame.RPCCheckAndSet:    {op: load.CheckAndSet, write: CheckAndSet},
		frame.RPCCheckAndMutate: {op: load.CheckAndMutate, write: CheckAndMutate},
		frame.RPCTTL:            {op: load.TTL},
		frame.RPCBatchGet:       {op: load.BatchGet, query: batchGet, wide: true},
		frame.RPCMultiGet:       {op: load.MultiGet, query: multiGet},
		frame.RPCSortkeyCount:   {op: load.SortKeyCount, query: sortKeyCount},
		frame.RPCGetScanner:     {op: load.GetScanner, query: getScanner, scan: true, wide: true},
		frame.RPCArionScan:      {op: load.GetScanner, query: getScanner, scan: true, wide: true, onward: true},
		frame.RPCScan:           {op: load.Scan, query: scan, scan: true, wide: true},
	} {
		m.Handle(name, func(req *rpc.Request) { s.serve(req, &k) })
	}
	m.HandleBatch(frame.RPCGet, s.gets)
	m.Handle(frame.RPCClearScanner, s.clearScanner)
	m.Handle(frame.RPCDuplicate, s.duplicate)
	s.router.Answer(findCursorTopic, s.findCursor)
	s.router.Answer(keepCursorTopic, s.keepCursor)
}

func (s *Records) serve(req *rpc.Request, k *kind) {
	if terms, ok := kvrpc.TermsOf(req); ok && (k.wide || !s.outdated(req)) {
		supplyHash(req, k)
		c, now := s.newCall(req, k), time.Now()
		c.terms = terms
		s.departure.note(req, now)
		r := c.request()
		r.Alone = k == &get // gets that come together form a burst
		c.pass.Enter(r, now)
	}
}

// outdated reports whether it has refused req because the client may be using an old partition
// count. Only a connection's first such request for a table is refused, which prompts the client to
// refresh its routes; clients that do not refresh are served afterwards.
//
// Requests that cover a whole partition must not be refused this way. The client would retry with
// the same partition index, which after a doubling covers only half of the intended records.
func (s *Records) outdated(req *rpc.Request) bool {
	if !s.gate.Outdated(req.Who(), req.AppID) || !req.FirstOf(req.AppID) {
		return false
	}
	req.Fail(code.ObjectNotFound)
	return true
}

// gets serves the gets that were read from a connection together. They pass the gate individually,
// but a gate.Burst batches their lookups.
func (s *Records) gets(reqs []*rpc.Request) {
	if len(reqs) == 1 {
		s.serve(reqs[0], &get)
		return
	}
	now := time.Now()
	s.departure.note(reqs[0], now)
	b := gate.NewBurst(now)
	defer b.Answer()
	for _, req := range reqs {
		if terms, ok := kvrpc.TermsOf(req); ok && !s.outdated(req) {
			supplyHash(req, &get)
			c := s.newCall(req, &get)
			c.terms = terms
			b.Enter(&c.pass, c.request())
		}
	}
}

var get = kind{op: load.Get}

// clearScanner releases the server's state of a scan. The call is one-way: clients break on a reply
// that they do not expect, so not even errors are answered.
func (s *Records) clearScanner(req *rpc.Request) {
	defer req.Ignore()
	var id base.Int64
	if req.Decode(&id) != nil || s.gate.Allows(req.Who(), load.Scan, req.AppID) != nil {
		return
	}
	s.inventory.Drop(req.AppID, req.PartitionIndex, kv.Resume(id.V))
	if t, ok := s.router.Addressed(req.Who(), req.AppID); ok { // a relayed scan needs no replica here
		s.inventory.Scans().Forget(t.Table.ID, kv.Resume(id.V))
	}
}

func batchGet(c *recordRequest, partition key.Slots) (kv.Query, error) {
	req := rrdb.NewBatchGetRequest()
	if err := c.Decode(req); err != nil {
		return nil, err
	}
	return reads.BatchGetQuery(req, c.records.limits, partition), nil
}

func multiGet(c *recordRequest, partition key.Slots) (kv.Query, error) {
	q, err := multiGetOf(c, partition)
	if r, ok := q.(*kv.Range); ok && r.Unhashed != nil {
		return nothing(), nil
	}
	return q, err
}

func multiGetOf(c *recordRequest, partition key.Slots) (kv.Query, error) {
	c.multi = reads.NewMultiGet()
	if err := c.Decode(c.multi); err != nil {
		return nil, err
	}
	return c.multi.Query(c.multiGetLimits(), partition), nil
}

func sortKeyCount(c *recordRequest, partition key.Slots) (kv.Query, error) {
	if err := c.Decode(&c.key); err != nil || len(c.key.Data) == 0 {
		return nothing(), err
	}
	return reads.SortKeyCountQuery(c.key.Data, partition), nil
}

func getScanner(c *recordRequest, partition key.Slots) (kv.Query, error) {
	req := rrdb.NewGetScannerRequest()
	if err := c.Decode(req); err != nil {
		return nil, err
	}
	limits := c.records.limits
	if c.kind.onward {
		partition.To = min(partition.To, uint32(max(req.GetEndSlot(), 1)))
		c.end, limits = int32(partition.To), limits.ForLongScan(req.BatchSize)
	}
	return reads.GetScannerQuery(req, limits, partition)
}

func scan(c *recordRequest, _ key.Slots) (kv.Query, error) {
	req := rrdb.NewScanRequest()
	err := c.Decode(req)
	return kv.Resume(req.ContextID), err
}
