package thrift

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/thrift/dialect"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// maxPooledBytes is the maximum size of a reply whose encoder buffer is returned to the pool.
const maxPooledBytes = 64 << 10

var errClosing = gateway.Unavailable.Because("the server is closing the connection; reconnect")

var (
	encoders    = sync.Pool{New: func() any { return new(dialect.Encoder) }}
	routerCalls = sync.Pool{New: func() any { return new(route.Call) }}
)

// call is the state of one client call, from the arrival of its first byte until its reply has been sent.
type call struct {
	message
	memory
	request gateway.Request
	hashKey []byte
	ctx     context.Context
	cancel  context.CancelFunc

	encoder *dialect.Encoder
	answer  []byte
	done    chan struct{} // used in a batch; closed when the reply is ready
}

func (s *session) newCall() *call {
	s.openCalls.Add(1)
	c := &call{memory: memory{session: s, stranger: s.needsLogin()}}
	if !c.growLocked(callBytes, s.heldBytes.Load()) { // when memory is low, a connection runs one call at a time
		s.awaitIdle()
		c.resize(callBytes)
	}
	c.request = gateway.Request{Gateway: s.gateway, Who: s.who, Peer: s.peer, Memory: &c.memory}
	return c
}

// prepare stores the decoded message in c, validates the arguments that are common to most methods, and
// starts the call's timeout.
func (c *call) prepare(m message) {
	c.message = m
	c.ctx, c.cancel = gateway.WithRequestTimeout(c.session.ctx)
	if c.session.guard.On() {
		c.ctx = route.WithCallName(c.ctx, m.Method)
	}
	if a, ok := m.args.(interface{ GetTable() string }); ok {
		c.request.Table = a.GetTable()
		if c.request.Table == "" {
			c.refusal = cmp.Or(c.refusal, gateway.Invalid.Because("the table name is missing"))
		}
	}
	if a, ok := m.args.(interface{ GetHashKey() []byte }); ok {
		c.hashKey = a.GetHashKey()
		c.refusal = cmp.Or(c.refusal, checkGiven("hash_key", c.hashKey), gateway.CheckHashKey(c.hashKey))
	}
	if a, ok := m.args.(interface{ GetSortKey() []byte }); ok {
		c.refusal = cmp.Or(c.refusal, checkGiven("sort_key", a.GetSortKey()))
	}
}

// run executes the call and encodes its reply.
func (c *call) run() {
	err := c.refusal
	if err == nil {
		err = c.guarded(c.serve)
	}
	c.finish(err)
}

// guarded calls work and converts a panic into an error, so that only this call fails.
func (c *call) guarded(work func(*call) error) (err error) {
	defer panics.Contain("thrift", func() { err = panics.ErrInternal })
	return work(c)
}

// reply encodes result as the call's reply. It does so immediately, so result may refer to borrowed memory.
func (c *call) reply(result thrift.TStruct) {
	c.encoder = encoders.Get().(*dialect.Encoder)
	c.answer = c.encoder.Encode(c.session.decoder.dialect, c.Header, result)
}

// finish completes the call. If err is nil, reply must already have been called; otherwise finish encodes err
// as the reply. It then releases all of the call's memory except for the reply.
func (c *call) finish(err error) {
	if err != nil {
		c.reply(resultOf(err, c.effect))
	}
	c.cancel()
	c.args = nil
	c.resize(int64(len(c.answer)))
	if c.done != nil {
		close(c.done)
	}
}

// release frees the call's remaining resources after its reply has been buffered or sent.
func (c *call) release() {
	if len(c.answer) <= maxPooledBytes {
		encoders.Put(c.encoder)
	}
	c.encoder, c.answer = nil, nil
	c.resize(0)
	c.session.answered.Store(int64(time.Since(c.session.opened)))
	c.session.openCalls.Add(-1)
}

// operation is a call's request to one shard. Exactly one of key, query and write is set.
type operation struct {
	op    load.Op
	key   []byte
	query kv.Query
	write kv.Write
	id    kv.WriteID
}

// do runs operation o at the shard's leader and passes the result to the callback. The result is valid only
// until the callback returns.
func (c *call) do(o operation, use func(*route.Result) error) error {
	routed := routerCalls.Get().(*route.Call)
	routed.Op, routed.Key = o.op, o.key
	routed.Query = o.query
	routed.Write, routed.ID = o.write, o.id
	err := c.request.Call(c.ctx, routed)
	if err == nil {
		err = use(&routed.Result)
	}
	routed.Query, routed.Write = nil, nil
	routerCalls.Put(routed) // not deferred: after a panic, the router may still be using it
	return err
}
