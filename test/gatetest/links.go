package gatetest

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/arionkv/arion/internal/kvrpc"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/peer"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/replica/table"
)

// Links are the connections of a Node to others, as Options.Peers. As its meta servers they list the node's
// table, also after a Drain, and know no leaders.
type Links struct {
	*peer.Peers
	// Sent counts the calls and questions.
	Sent atomic.Int32
	// Intercept, if set, stands between the router and the other server. send makes the call and waits for its
	// reply. An error of Intercept replaces the reply; it is one of package kv or of an rpc.Pool.
	// send may be called after Intercept has returned, for a request that arrives late.
	Intercept atomic.Pointer[func(send func() error) error]

	node *Node
}

// NewLinks returns links that close with the test.
func NewLinks(t testing.TB) *Links {
	pool := rpc.NewPool(rpc.PoolOptions{})
	t.Cleanup(pool.Close)
	return &Links{Peers: peer.New(pool, nil)}
}

// Mux returns the calls by which other nodes forward to this one.
func (n *Node) Mux() *rpc.Mux {
	mux := rpc.NewMux()
	peer.Register(mux, n.Router)
	return mux
}

// Tables implements route.Peers.
func (l *Links) Tables() ([]*route.Description, error) {
	l.node.mu.Lock()
	defer l.node.mu.Unlock()
	t, err := table.New(new(l.node.config))
	return []*route.Description{t}, err
}

// Routes implements route.Peers.
func (l *Links) Routes(string) (route.Routes, error) { return route.Routes{RouteID: Table}, nil }

// NewLink implements route.Peers.
func (l *Links) NewLink(r route.Receiver) route.Link { return link{l, r} }

type link struct {
	links *Links
	to    route.Receiver
}

func (l link) Send(address string, request []byte, timeout time.Duration) {
	l.links.Sent.Add(1)
	intercept := l.links.Intercept.Load()
	if intercept == nil {
		l.links.Peers.NewLink(l.to).Send(address, request, timeout)
		return
	}
	request = slices.Clone(request)
	go func() {
		held := &heldReply{to: l.to, err: make(chan error, 1)}
		err := (*intercept)(func() error {
			l.links.Peers.NewLink(held).Send(address, request, timeout)
			return <-held.err
		})
		if kv.Class(err) == nil {
			err = kvrpc.ErrorOfCall(err)
		}
		l.to.Receive(held.release(), err)
	}()
}

// heldReply keeps a reply from its Receiver.
type heldReply struct {
	err chan error

	mu    sync.Mutex
	to    route.Receiver // nil after release
	reply []byte
}

func (h *heldReply) Receive(reply []byte, err error) {
	h.mu.Lock()
	h.reply = slices.Clone(reply)
	h.mu.Unlock()
	h.err <- err
}

func (h *heldReply) Abandon() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.to != nil && h.to.Abandon()
}

// release returns the reply, if one has come. A late request no longer touches the Receiver, which is reused.
func (h *heldReply) release() []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.to = nil
	return h.reply
}
