// Package peer connects a router to the other servers. It sends forwarded calls over internal/rpc, and
// queries the meta servers about tables, so that the router itself does not depend on any protocol.
package peer

import (
	"context"
	"fmt"
	"hash/maphash"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/binproto"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/kvrpc"
	"github.com/arionkv/arion/internal/machine"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
)

// Peers implements route.Peers. It is safe for concurrent use.
type Peers struct {
	// MetaTimeout is the timeout for one call to one meta server. It may be changed before the first use.
	MetaTimeout time.Duration
	// ReadLanes is the number of connections to each server over which forwarded reads are spread. It may be changed
	// before the first use.
	ReadLanes int

	forwards  *rpc.Pool
	questions *rpc.Pool
	call      func(ctx context.Context, addr, name string, arg, result frame.Message) error // replaced in tests
	metas     func() []string
	answering atomic.Int32 // the index of the meta server that answered last
}

// processorsPerLane determines Peers.ReadLanes. A leader serves the cached gets of one connection on one goroutine,
// so a large server needs several connections for each peer. However, fewer calls then share a system call, which
// costs a small server more than it gains.
const processorsPerLane = 4

func readLanesFor(processors int) int { return max(1, processors/processorsPerLane) }

// New returns Peers that make their calls through pool. metas returns the addresses of the meta servers.
func New(pool *rpc.Pool, metas func() []string) *Peers { return NewWithPools(pool, pool, metas) }

// NewWithPools is like New, but has one pool for forwarded reads and writes, which go only to servers with replicas,
// and another for questions, which may go to any server.
func NewWithPools(forwards, questions *rpc.Pool, metas func() []string) *Peers {
	// Without Reroutes, the meta servers would respond as they do to Pegasus tools, and list a table that was
	// swapped or had its partitions doubled under its latest ID.
	call := func(ctx context.Context, addr, name string, arg, result frame.Message) error {
		return questions.CallPartition(ctx, addr, frame.Header{Name: name, Reroutes: true}, arg, result)
	}
	return &Peers{
		MetaTimeout: time.Second, ReadLanes: readLanesFor(machine.Parallelism()),
		forwards: forwards, questions: questions, call: call, metas: metas,
	}
}

// NewLink implements route.Peers.
func (p *Peers) NewLink(r route.Receiver) route.Link {
	l := &link{Receiver: r, readLanes: uint64(p.ReadLanes)}
	// The router retries a forwarded call that could not be sent. Any other request is sent only once, and only
	// one server can answer it.
	_, isCall := r.(route.CallReceiver)
	pool := p.questions
	if isCall {
		pool = p.forwards
	}
	l.exchange = pool.NewExchange(l)
	l.exchange.Probes = !isCall
	return l
}

// Nearest implements route.Distances.
func (p *Peers) Nearest(leader string, followers []string) string {
	return p.forwards.Nearest(leader, followers)
}

var laneSeed = maphash.MakeSeed()

type link struct {
	route.Receiver
	exchange  *rpc.Exchange
	readLanes uint64
	address   string
	arg       message
}

// Send implements route.Link.
func (l *link) Send(address string, request []byte, timeout time.Duration) {
	l.address, l.arg.Data = address, request
	class := rpc.Reads
	l.exchange.Lane = 0
	switch call, isCall := l.Receiver.(route.CallReceiver); {
	case isCall && call.Writes():
		class = rpc.Writes
	case isCall && l.readLanes > 1:
		// The reads of one client connection stay together, so that its pipeline reaches the leader in order.
		l.exchange.Lane = maphash.String(laneSeed, call.Client()) % l.readLanes
	}
	l.exchange.Start(address, frame.RPCArionForward, class, &l.arg, timeout)
}

// Receive implements rpc.Receiver.
func (l *link) Receive(payload []byte, err error) {
	l.arg.Data = nil
	if err != nil {
		l.Receiver.Receive(nil, classify(l.address, err))
		return
	}
	l.Receiver.Receive(bytesOf(payload), nil)
}

// classify converts the error of a forwarded call to one of package kv's error classes. Any error that does
// not prove that the request was not executed becomes kv.ErrTimeout.
func classify(address string, err error) error {
	if err = kvrpc.ErrorOfCall(err); kv.Class(err) == nil {
		return fmt.Errorf("%w: %s: %w", kv.ErrTimeout, address, err)
	}
	return err
}

// A message is the argument or result of a forwarded call, as encoded by the router.
type message struct{ base.Blob }

// EncodedSize implements frame.Sized.
func (m *message) EncodedSize() int { return len(m.Data) }

// bytesOf returns the contents of an encoded message. It returns nil for a malformed message, which the
// router then reports as an error.
func bytesOf(payload []byte) []byte {
	var r binproto.Reader
	r.Reset(payload)
	b, err := r.Blob()
	if err != nil {
		return nil
	}
	return b
}

// Register adds a handler to m through which other servers can forward calls to rt.
func Register(m *rpc.Mux, rt *route.Router) {
	m.HandleBatch(frame.RPCArionForward, func(requests []*rpc.Request) {
		batch := make([]route.Forwarded, 0, 64) // allocated on the stack
		for _, r := range requests {
			batch = append(batch, forwarded{r})
		}
		rt.Serve(batch...)
	})
}

// forwarded implements route.Forwarded.
type forwarded struct{ *rpc.Request }

func (f forwarded) Payload() []byte { return bytesOf(f.Args) }

func (f forwarded) Answer(reply []byte, wrote bool) {
	if m := (&message{base.Blob{Data: reply}}); wrote {
		f.ReplyWritten(m)
	} else {
		f.Reply(m)
	}
}
