package pegasus

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/pegasus/binproto"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
)

// When leadership moves, the clients for Go and Python hand the refusals of the former leader to
// their callers, Python's for up to two seconds. Yet only a refusal makes them ask for routes. So
// the former leader forwards their requests, and refuses a single one in the way that costs
// least: ERR_OBJECT_NOT_FOUND, which all but Python's repeat by themselves.
const (
	// settleTime is how long the meta servers are given to learn of a new leader. A client that was
	// sent to them sooner might get the old route again.
	settleTime = time.Second
	// remindEvery is the interval at which a connection that still uses the old route has one
	// request refused, to make its client refresh the route.
	remindEvery = 5 * time.Second
	// patience is for how long a request waits for a leader; clients wait about as long.
	patience = 2 * time.Second
	// forwardBytes is what a forwarded request costs beside the copy of its argument.
	forwardBytes = 8 << 10
)

// Pool reaches other servers. rpc.Pool is one.
type Pool interface {
	CallPartition(ctx context.Context, addr string, h frame.Header, arg, result frame.Message) error
}

// followLeader handles a refused request whose client connected before leadership moved away from
// this server. If it returns true, the request has been answered or is being forwarded; otherwise
// the caller must answer it. It does not block.
func (c *recordRequest) followLeader(refusal error) bool {
	if !keepsRoutes(c.Request) {
		return false
	}
	hop, moved, ok := c.records.gate.Moved(c.request(), refusal)
	switch {
	case !ok || c.Connected().After(moved):
		return false
	case !c.Afford(forwardBytes + len(c.Args)):
		c.Fail(code.ObjectNotFound)
	default:
		c.records.newCall(c.Request, c.kind).startForward(hop) // c itself ends with its pass
	}
	return true
}

// startForward forwards the request in the background, relays the reply and recycles c. Reads run
// concurrently. Writes queue in their lane, so that pipelined writes to a hash key stay in order.
func (c *recordRequest) startForward(hop gate.Hop) {
	retry := gate.Retry{Until: time.Now().Add(patience), Write: hop.Op.Write()}
	task := func() {
		defer c.End()
		switch reply, err := c.forward(&hop, &retry); {
		case err == nil && retry.Write:
			c.ReplyWritten(&reply)
		case err == nil:
			c.records.gate.Forwarded(hop.Who, len(reply))
			c.Reply(&reply)
		case gate.Elsewhere(err) || errors.Is(err, kv.ErrForbidden): // the leader can judge what this server cannot
			c.Fail(code.ObjectNotFound)
		default:
			c.Fail(kvcode.CodeOf(err))
		}
	}
	if retry.Write {
		c.records.writes.run(lane{c.Remote, c.PartitionHash}, task)
	} else {
		go task()
	}
}

// forward sends the original argument bytes to the leader, for as long as retry allows. The
// arguments are decoded only for the gate's checks. Reroutes is set in the header so that the
// receiver does not forward the request again.
func (c *recordRequest) forward(hop *gate.Hop, retry *gate.Retry) (reply payload, err error) {
	switch {
	case time.Now().After(retry.Until): // in its lane
		return nil, kv.ErrNotLeader
	case hop.Op.Write():
		hop.Write, err = c.Write()
	case hop.Op.Point():
		hop.Key, err = c.Key()
	default:
		if q, malformed := c.Query(key.AllSlots); malformed == nil { // for the audit log; the leader judges it
			hop.Query = q
		}
	}
	if err != nil {
		return nil, err
	}
	hop.Peer, hop.Fallback = c.Remote, c.records.server // this server may be elected again
	hop.Attempts = new(gate.Attempts)
	header := frame.Header{Name: c.Name, AppID: c.AppID, PartitionIndex: c.PartitionIndex, PartitionHash: c.PartitionHash, Reroutes: true}
	send := func(ctx context.Context, leader string, _ auth.Parts) error {
		return kvcode.ErrorOfCall(c.records.pool.CallPartition(ctx, leader, header, new(payload(c.Args)), &reply))
	}
	for ctx := context.Background(); ; {
		if err := c.records.gate.Forward(ctx, hop, send); !retry.Again(ctx, err) {
			return reply, retry.Outcome(err)
		}
	}
}

// payload is an encoded argument or result that is relayed without being decoded. Read takes the
// rest of the frame, including the STOP byte that ends it. Write leaves that byte out, because the
// new frame adds its own.
type payload []byte

func (p *payload) Read(_ context.Context, from thrift.TProtocol) error {
	*p = from.(*binproto.Reader).Rest()
	return nil
}

func (p *payload) Write(_ context.Context, to thrift.TProtocol) error {
	w := to.(*binproto.Writer)
	w.Buf = append(w.Buf, bytes.TrimSuffix(*p, []byte{thrift.STOP})...)
	return nil
}

// EncodedSize implements frame.Sized.
func (p *payload) EncodedSize() int { return len(*p) }

// lane is the forwarded writes of one connection to one hash key, which keep their order among
// themselves. One that is refused, or that this server takes as leader again, does not wait for them.
type lane struct {
	remote string
	hash   uint64
}

// lanes runs the tasks of each lane one after the other. The zero value is ready.
type lanes struct {
	last sync.Map // by lane, a channel that is closed when its last task has ended
}

// run starts task once the previous task of the lane has finished, without blocking the caller. The
// last task of a lane removes its entry, so idle lanes take no memory.
func (l *lanes) run(in lane, task func()) {
	done := make(chan struct{})
	before, busy := l.last.Swap(in, done)
	go func() {
		if busy {
			<-before.(chan struct{})
		}
		task()
		l.last.CompareAndDelete(in, done)
		close(done)
	}()
}
