package read_test

import (
	"bufio"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/front/pegasus"
	"github.com/arionkv/arion/front/pegasus/reads"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/record"
)

// node answers data requests as a replica server does, without network or raft.
type node struct {
	t        testing.TB
	opener   engine.Opener
	contexts *read.ContextTable
	now      uint32
	time     time.Duration // limit of a read
	limits   reads.Limits
	parts    map[[2]int32]*part
}

type part struct {
	t testing.TB
	*read.Reader
	origin  reads.Origin
	applier *apply.Applier
	engine  engine.Engine
}

func newNode(t testing.TB, o engine.Opener, now uint32) *node {
	return &node{
		t: t, opener: o, now: now, limits: reads.DefaultLimits(),
		contexts: read.NewContextTable(read.ContextOptions{}), parts: map[[2]int32]*part{},
	}
}

func (n *node) part(table, index int32) *part {
	p, ok := n.parts[[2]int32{table, index}]
	if !ok {
		e, err := n.opener.Open(fmt.Sprintf("%s/%d.%d", n.t.TempDir(), table, index), engine.Options{})
		require.NoError(n.t, err)
		n.t.Cleanup(func() { require.NoError(n.t, e.Close()) })
		p = &part{
			t:       n.t,
			Reader:  &read.Reader{Contexts: n.contexts.Shard(1)},
			origin:  reads.Origin{TableID: table, PartitionIndex: index, Server: "s"},
			applier: apply.New(apply.Identity{TableID: table, Shard: index}, apply.State{Slots: key.AllSlots}),
			engine:  e,
		}
		n.parts[[2]int32{table, index}] = p
	}
	return p
}

func (n *node) view(p *part) view {
	return view{read.View{Engine: p.engine, NowSec: n.now, Time: n.time, Slots: key.AllSlots}, n.limits}
}

// write proposes, applies and returns the reply.
func (n *node) write(p *part, call *pegasus.WriteCall, args []byte) frame.Message {
	var w pegasus.Write
	require.NoError(n.t, w.Read(call, args))
	if !w.Op.Valid() {
		return w.Reply(p.origin, kv.Outcome{Status: kv.Invalid})
	}
	h := command.Header{Kind: command.KindWrites, StampMS: (uint64(n.now) + record.EpochUnix) * 1000}
	e, err := command.Decode(command.AppendWrite(command.AppendHeader(nil, h), w.Op, nil))
	require.NoError(n.t, err)
	var b engine.Batch
	out, err := p.applier.Apply(p.engine, e, p.applier.State().AppliedIndex+1, &b, nil)
	require.NoError(n.t, err)
	p.applier.AppendState(&b)
	require.NoError(n.t, p.engine.Apply(&b))
	require.Len(n.t, out, 1)
	return w.Reply(p.origin, out[0])
}

var writes = map[string]*pegasus.WriteCall{
	frame.RPCPut: pegasus.Put, frame.RPCRemove: pegasus.Remove,
	frame.RPCMultiPut: pegasus.MultiPut, frame.RPCMultiRemove: pegasus.MultiRemove,
	frame.RPCIncr: pegasus.Incr, frame.RPCCheckAndSet: pegasus.CheckAndSet, frame.RPCCheckAndMutate: pegasus.CheckAndMutate,
}

// request decodes arguments; the result of reads that take a blob is its bytes.
func request[M frame.Message](t testing.TB, args []byte, m M) M {
	require.NoError(t, frame.Decode(args, m))
	return m
}

func (n *node) answer(name string, p *part, args []byte) (reply frame.Message) {
	if call, ok := writes[name]; ok {
		return n.write(p, call, args)
	}
	var err error
	v := n.view(p)
	switch name {
	case frame.RPCGet:
		reply, err = p.Get(v, request(n.t, args, new(base.Blob)).Data, nil)
	case frame.RPCTTL:
		reply, err = p.TTL(v, request(n.t, args, new(base.Blob)).Data)
	case frame.RPCMultiGet:
		reply, err = p.MultiGet(v, request(n.t, args, new(rrdb.MultiGetRequest)))
	case frame.RPCBatchGet:
		reply, err = p.BatchGet(v, request(n.t, args, new(rrdb.BatchGetRequest)))
	case frame.RPCSortkeyCount:
		reply, err = p.SortKeyCount(v, request(n.t, args, new(base.Blob)).Data)
	case frame.RPCGetScanner:
		reply, err = p.GetScanner(v, request(n.t, args, new(rrdb.GetScannerRequest)))
	case frame.RPCScan:
		reply, err = p.Scan(v, request(n.t, args, new(rrdb.ScanRequest)))
	case frame.RPCClearScanner:
		p.Drop(kv.Resume(request(n.t, args, new(base.Int64)).V))
	default:
		n.t.Fatalf("no data request: %s", name)
	}
	require.NoError(n.t, err)
	return reply
}

type exchange struct {
	N            int
	Name, Note   string
	RequestHex   string                 `json:"request_hex"`
	ReplyHex     string                 `json:"reply_hex"`
	ReplyDecoded struct{ Error string } `json:"reply_decoded"`
}

func exchanges(t testing.TB) (list []exchange) {
	f, err := os.Open("../../test/wire/testdata/exchanges.jsonl")
	require.NoError(t, err)
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		var x exchange
		require.NoError(t, json.Unmarshal(s.Bytes(), &x))
		list = append(list, x)
	}
	return list
}

// recordedNow is when the exchanges were recorded: n 39 asks for the TTL of a
// record that expires at -5 and gets -343658653.
const recordedNow = 343658648

// better lists where a recorded answer is a defect and ours differs on purpose.
var better = map[int]string{
	175: "an empty range is finished (-1); context id 0 makes clients ask for a context that is not there",
}

// TestRecordedExchanges replays what a real Pegasus server was asked.
func TestRecordedExchanges(t *testing.T) {
	n := newNode(t, mem.Opener{}, recordedNow)
	ids := map[int64]int64{} // recorded context id to ours
	compared := 0
	for _, x := range exchanges(t) {
		if !(x.N >= 20 && x.N <= 186 || x.N >= 232 && x.N <= 236 || x.N == 238) {
			continue
		}
		t.Run(fmt.Sprintf("%d_%s", x.N, x.Name), func(t *testing.T) {
			raw, err := hex.DecodeString(x.RequestHex)
			require.NoError(t, err)
			h, args, err := frame.ParseRequest(raw)
			require.NoError(t, err)
			p := n.part(h.AppID, h.PartitionIndex)
			got := n.answer(h.Name, p, ownContext(t, h.Name, args, ids))
			if x.ReplyHex == "" {
				learnContext(ids, nil, got)
				return
			}
			want := recordedReply(t, x, h.Proto, got)
			if x.N == 175 {
				want.(*rrdb.ScanResponse).ContextID = -1
			}
			learnContext(ids, want, got)
			require.Equal(t, plain(t, want), plain(t, got), better[x.N])
			compared++
		})
	}
	require.Greater(t, compared, 90)
}

// TestRequestsThatKillPegasus are answered like any malformed request.
func TestRequestsThatKillPegasus(t *testing.T) {
	n := newNode(t, mem.Opener{}, recordedNow)
	for _, x := range exchanges(t) {
		var want int32 = 4
		switch x.Name {
		case "crash.get_scanner.emptybounds":
			want = 0 // the whole shard
		case "crash.get.empty_key", "crash.get.short_key", "x.put.string_tag":
		default:
			continue
		}
		raw, err := hex.DecodeString(x.RequestHex)
		require.NoError(t, err)
		h, args, err := frame.ParseRequest(raw)
		require.NoError(t, err)
		got := n.answer(h.Name, n.part(h.AppID, h.PartitionIndex), args)
		require.Equal(t, want, got.(interface{ GetError() int32 }).GetError(), x.Name)
	}
}

func recordedReply(t *testing.T, x exchange, p frame.Proto, like frame.Message) frame.Message {
	raw, err := hex.DecodeString(x.ReplyHex)
	require.NoError(t, err)
	_, body, err := frame.ParseReply(p, raw)
	require.NoError(t, err)
	want := emptyLike(t, like)
	require.NoError(t, frame.Decode(body, want))
	return want
}

func emptyLike(t *testing.T, m frame.Message) frame.Message {
	switch m.(type) {
	case *rrdb.UpdateResponse:
		return new(rrdb.UpdateResponse)
	case *rrdb.MultiRemoveResponse:
		return new(rrdb.MultiRemoveResponse)
	case *rrdb.IncrResponse:
		return new(rrdb.IncrResponse)
	case *rrdb.CheckAndSetResponse:
		return new(rrdb.CheckAndSetResponse)
	case *rrdb.CheckAndMutateResponse:
		return new(rrdb.CheckAndMutateResponse)
	case *rrdb.ReadResponse:
		return new(rrdb.ReadResponse)
	case *rrdb.TTLResponse:
		return new(rrdb.TTLResponse)
	case *rrdb.MultiGetResponse:
		return new(rrdb.MultiGetResponse)
	case *rrdb.BatchGetResponse:
		return new(rrdb.BatchGetResponse)
	case *rrdb.CountResponse:
		return new(rrdb.CountResponse)
	case *rrdb.ScanResponse:
		return new(rrdb.ScanResponse)
	}
	t.Fatalf("no reply is a %T", m)
	return nil
}

func ownContext(t *testing.T, name string, args []byte, ids map[int64]int64) []byte {
	switch name {
	case frame.RPCScan:
		req := request(t, args, new(rrdb.ScanRequest))
		if own, ok := ids[req.ContextID]; ok {
			req.ContextID = own
		}
		return frame.AppendMessage(nil, req)
	case frame.RPCClearScanner:
		id := request(t, args, new(base.Int64))
		if own, ok := ids[id.V]; ok {
			id.V = own
		}
		return frame.AppendMessage(nil, id)
	}
	return args
}

// learnContext pairs the recorded id of a context with ours. Where the recorded
// reply is not given, it follows from the one before: Pegasus counts up.
func learnContext(ids map[int64]int64, recorded, own frame.Message) {
	r, ok := own.(*rrdb.ScanResponse)
	if !ok || r.ContextID <= 0 {
		return
	}
	id := int64(0)
	if recorded != nil {
		id = recorded.(*rrdb.ScanResponse).ContextID
	} else {
		for known := range ids {
			id = max(id, known+1)
		}
	}
	ids[id] = r.ContextID
}

// plain is a reply as JSON, after a trip over the wire, without what differs
// between servers: addresses, log indexes, the number of a live context.
func plain(t *testing.T, m frame.Message) string {
	wired := emptyLike(t, m)
	require.NoError(t, frame.Decode(frame.AppendMessage(nil, m), wired))
	b, err := json.Marshal(wired)
	require.NoError(t, err)
	var fields map[string]any
	require.NoError(t, json.Unmarshal(b, &fields))
	delete(fields, "server")
	delete(fields, "decree")
	if r, ok := m.(*rrdb.ScanResponse); ok && r.ContextID > 0 {
		fields["context_id"] = "live"
	}
	b, err = json.MarshalIndent(fields, "", " ")
	require.NoError(t, err)
	return string(b)
}
