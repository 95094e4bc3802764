package rpc

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/mux/wheel"
)

const (
	// abandonAfter is how long an Exchange waits for a reply before it first calls Receiver.Abandon.
	// abandonEvery is the interval between later calls.
	abandonAfter = time.Second
	abandonEvery = 25 * time.Millisecond
)

// Class selects the set of connections that a call uses. A server stops reading from a connection that holds
// too much of its memory, so reads are kept apart from writes, which may block for seconds.
type Class int

// The classes of calls.
const (
	Reads Class = iota
	Writes
	classes
)

// lanesPerClass is the maximum number of connections to one server for each Class of calls. A call uses the
// first connection that has spare capacity, so that calls queue in the server rather than in the client. The
// server's queues are preferable because they isolate tables from each other and can estimate the waiting time.
const lanesPerClass = 16

// Receiver receives the results of an Exchange. Its methods must not block.
type Receiver interface {
	// Receive is called exactly once per call, on an arbitrary goroutine. payload is the encoded result, and is
	// valid only until Receive returns. ErrUnreachable means that the call was not sent, and a *code.Error
	// means that the server rejected it. After any other error, it is unknown whether the server executed the
	// call.
	Receive(payload []byte, err error)
	// Abandon reports whether to stop waiting for a slow call before its deadline.
	Abandon() bool
}

// Exchange makes a sequence of asynchronous calls, without a goroutine or an allocation per call. All
// exchanges share the connections to a server, and concurrent calls are combined into one socket write.
type Exchange struct {
	// Probes makes calls try a server even while its circuit breaker is open. Set it before the first call.
	Probes bool
	// Lane selects the connection that the next call tries first. Calls with the same Lane share a connection as long
	// as it has spare capacity.
	Lane uint64

	pool     *Pool
	receiver Receiver
	timer    wheel.Timer
	frame    []byte

	mu       sync.Mutex
	conn     *mux.Conn // nil unless a call is pending
	seq      int32
	attempt  uint32 // distinguishes the pending call from earlier calls, whose replies may still arrive
	checkAt  wheel.Time
	deadline wheel.Time
}

// NewExchange returns an Exchange that delivers its results to r.
func (p *Pool) NewExchange(r Receiver) *Exchange {
	e := &Exchange{pool: p, receiver: r}
	e.timer.Wake = (*exchangeSink)(e)
	return e
}

// Start encodes arg, sends the call and returns without waiting for the reply. The previous call's result
// must already have been delivered; Receive itself may start the next call.
func (e *Exchange) Start(addr, name string, class Class, arg frame.Message, timeout time.Duration) {
	switch err := e.send(addr, name, class, arg, timeout); {
	case errors.Is(err, mux.ErrBusy):
		e.receiver.Receive(nil,
			code.Errorf(code.Busy, "%d calls to %s are already pending", lanesPerClass*e.pool.opts.maxCalls, addr))
	case err != nil:
		e.receiver.Receive(nil, fmt.Errorf("%w: %s: %w", ErrUnreachable, addr, err))
	}
}

// send encodes and sends a call. It holds e.mu throughout, so that a reply cannot be processed before the
// call is recorded.
func (e *Exchange) send(addr, name string, class Class, arg frame.Message, timeout time.Duration) error {
	node := e.pool.conns.Node(addr)
	e.mu.Lock()
	defer e.mu.Unlock()
	now := e.pool.wheel.Now()
	h := frame.Header{
		Name: name, TimeoutMS: int32(min(max(timeout.Milliseconds(), 1), math.MaxInt32)),
		Reroutes: true, ThreadHash: int32(frame.Stamp(time.Duration(now))),
	}
	request := frame.AppendRequest(e.frame[:0], &h, arg)
	if e.frame = request; len(request) >= mux.BulkFrame {
		e.frame = nil // the connection keeps the buffer instead of copying it
	}
	e.attempt++
	connect := (*mux.Node).Conn
	if e.Probes {
		connect = (*mux.Node).ConnOrProbe
	}
	for i := range uint64(lanesPerClass) {
		conn, err := connect(node, uint64(class)*lanesPerClass+(e.Lane+i)%lanesPerClass)
		if err != nil {
			return err
		}
		switch e.seq, err = conn.Send(request, (*exchangeSink)(e), e.attempt, now); {
		case err == nil:
			e.conn, e.deadline = conn, now+wheel.Time(timeout)
			e.armLocked(now + wheel.Time(abandonAfter))
			return nil
		case !errors.Is(err, mux.ErrBusy):
			return err
		}
	}
	return mux.ErrBusy
}

func (e *Exchange) armLocked(at wheel.Time) {
	e.checkAt = min(at, e.deadline)
	e.pool.wheel.Arm(&e.timer, e.checkAt)
}

// finish marks a call as complete. It returns false if the call had already completed.
func (e *Exchange) finish(attempt uint32) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.conn == nil || attempt != e.attempt {
		return false
	}
	e.conn = nil
	e.pool.wheel.Disarm(&e.timer)
	return true
}

// exchangeSink adapts an Exchange to the callback interfaces of its connection and its timer.
type exchangeSink Exchange

// OnReply implements mux.Sink.
func (s *exchangeSink) OnReply(attempt uint32, r mux.Reply) {
	if (*Exchange)(s).finish(attempt) {
		s.receiver.Receive(r.Body, replyError(r.Error))
	}
	mux.GiveMemory(r.Own)
}

// replyError is like frameError, but avoids copying the name in the common case of success.
func replyError(name []byte) error {
	if string(name) == code.OK.String() {
		return nil
	}
	return frameError(string(name))
}

// OnLost implements mux.Sink.
func (s *exchangeSink) OnLost(attempt uint32, sent bool, err error) {
	if (*Exchange)(s).finish(attempt) {
		s.receiver.Receive(nil, lost(sent, err))
	}
}

func lost(sent bool, err error) error {
	if sent {
		return fmt.Errorf("%w: %w", ErrConnectionLost, err)
	}
	return fmt.Errorf("%w: %w", ErrUnreachable, err)
}

// Wake implements wheel.Waker.
func (s *exchangeSink) Wake(now wheel.Time) {
	if err := (*Exchange)(s).expire(now); err != nil {
		s.receiver.Receive(nil, err)
	}
}

// expire cancels the pending call if its deadline has passed or the Receiver no longer wants the reply. It
// returns the error for the cancelled call, or nil if no call was cancelled.
func (e *Exchange) expire(now wheel.Time) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.conn == nil || now < e.checkAt: // stale timer of an earlier call
		return nil
	case now < e.deadline && !e.receiver.Abandon():
		e.armLocked(now + wheel.Time(abandonEvery))
		return nil
	}
	sent := e.conn.Forget(e.seq)
	if e.conn = nil; !sent {
		return lost(false, context.DeadlineExceeded)
	}
	return fmt.Errorf("no reply: %w", context.DeadlineExceeded)
}
