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
	// abandonAfter is how long a call of an Exchange is left alone, and abandonEvery how often its
	// Receiver is asked from then on whether to wait any longer.
	abandonAfter = time.Second
	abandonEvery = 25 * time.Millisecond
)

// Class chooses the connections of a call. A server stops reading a connection that holds too much of its
// memory, so reads do not share one with writes, which may wait for seconds.
type Class int

// The classes of calls.
const (
	Reads Class = iota
	Writes
	classes
)

// lanesPerClass bounds the connections of a class to one server. A call takes the first that has room. It thus
// reaches the queues of that server, which keep tables apart and know how long it would wait.
const lanesPerClass = 16

// Receiver takes the results of an Exchange. Its methods must not block.
type Receiver interface {
	// Receive is called once for each call, on any goroutine. payload is the encoded result, valid until
	// Receive returns. ErrUnreachable means that the call was not sent, and a *code.Error that it was
	// rejected. After any other error it is unknown whether the server has acted.
	Receive(payload []byte, err error)
	// Abandon reports whether to stop waiting for a slow call before its deadline.
	Abandon() bool
}

// Exchange makes calls one after the other, without a goroutine or an allocation for each. The calls
// of all exchanges to one server share connections, and those made together share a write.
type Exchange struct {
	// Probes makes calls try a server even while its circuit breaker is open. It may be set before the first call.
	Probes bool

	pool     *Pool
	receiver Receiver
	timer    wheel.Timer
	frame    []byte

	mu       sync.Mutex
	conn     *mux.Conn // nil unless a call is pending
	seq      int32
	attempt  uint32 // tells the pending call from earlier ones, whose replies may still come
	checkAt  wheel.Time
	deadline wheel.Time
}

// NewExchange returns an Exchange whose results go to r.
func (p *Pool) NewExchange(r Receiver) *Exchange {
	e := &Exchange{pool: p, receiver: r}
	e.timer.Wake = (*exchangeSink)(e)
	return e
}

// Start sends a call and returns without waiting. arg is encoded by then. The previous call must have
// been received; Receive may start the next.
func (e *Exchange) Start(addr, name string, class Class, arg frame.Message, timeout time.Duration) {
	switch err := e.send(addr, name, class, arg, timeout); {
	case errors.Is(err, mux.ErrBusy):
		e.receiver.Receive(nil,
			code.Errorf(code.Busy, "%d calls to %s are already pending", lanesPerClass*e.pool.opts.maxCalls, addr))
	case err != nil:
		e.receiver.Receive(nil, fmt.Errorf("%w: %s: %w", ErrUnreachable, addr, err))
	}
}

// send holds e.mu throughout, so a reply cannot overtake the bookkeeping.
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
		e.frame = nil // the connection does not copy it
	}
	e.attempt++
	connect := (*mux.Node).Conn
	if e.Probes {
		connect = (*mux.Node).ConnOrProbe
	}
	for lane := range uint64(lanesPerClass) {
		conn, err := connect(node, uint64(class)*lanesPerClass+lane)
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

// finish ends a call, and reports false if it had ended already.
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

// exchangeSink is the Exchange as its connection and its timer see it.
type exchangeSink Exchange

// OnReply implements mux.Sink.
func (s *exchangeSink) OnReply(attempt uint32, r mux.Reply) {
	if (*Exchange)(s).finish(attempt) {
		s.receiver.Receive(r.Body, replyError(r.Error))
	}
	mux.GiveMemory(r.Own)
}

// replyError is frameError without a copy of the name in the usual case.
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

// expire ends the pending call if it is no longer to be waited for, and returns its error.
func (e *Exchange) expire(now wheel.Time) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.conn == nil || now < e.checkAt: // the timer of an earlier call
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
