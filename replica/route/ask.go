package route

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
)

// Some fronts have their own cluster-wide state, such as open scans. They query each other about it with
// "questions", which are sent over the connections for forwarded calls. Only servers can send questions, and
// the router treats their contents as opaque.
//
//	question: questionFormat │ topic, field │ text
//	answer:   0 │ text, or an error as in wire.go

// Answer registers f as the handler for other servers' questions about topic. f runs on its own goroutine and
// may block. The question slice is valid only until f returns.
func (rt *Router) Answer(topic string, f func(question []byte) []byte) { rt.topics.Store(topic, f) }

// Ask sends a question to another server and waits for the answer. The timeout is AnswerTimeout, unless ctx
// has a deadline. Ask tries to reach the server even if recent attempts have failed. The error wraps
// kv.ErrNotLeader or kv.ErrBusy if the question was not sent, and kv.ErrTimeout if no answer arrived.
func (rt *Router) Ask(ctx context.Context, address, topic string, question []byte) ([]byte, error) {
	return rt.AskWhile(ctx, address, topic, question, func() bool { return true })
}

// AskWhile is like Ask, but also stops waiting once the given callback returns false. The callback is called
// periodically, and must not block.
func (rt *Router) AskWhile(ctx context.Context, address, topic string, question []byte, worthwhile func() bool) ([]byte, error) {
	timeout := AnswerTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = time.Until(deadline)
	}
	a := &asking{ctx: ctx, worthwhile: worthwhile, done: make(chan struct{})}
	rt.peers.NewLink(a).Send(address, append(appendField([]byte{questionFormat}, topic), question...), timeout)
	select {
	case <-a.done:
		return a.answer, a.err
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", kv.ErrTimeout, ctx.Err())
	}
}

// asking is the Receiver for the answer to one question.
type asking struct {
	ctx        context.Context
	worthwhile func() bool
	done       chan struct{}
	answer     []byte
	err        error
}

func (a *asking) Receive(reply []byte, err error) {
	defer close(a.done)
	c := cursor.New(reply, kv.ErrWire)
	a.err = cmp.Or(err, readFailure(&c))
	if a.err == nil {
		a.answer = bytes.Clone(c.Unread())
	}
}

func (a *asking) Abandon() bool { return a.ctx.Err() != nil || !a.worthwhile() }

func isQuestion(request []byte) bool { return len(request) > 0 && request[0] == questionFormat }

func (rt *Router) answer(from Forwarded) {
	defer panics.Contain("question", func() { from.Answer(appendError(nil, InDoubt(panics.ErrInternal)), true) })
	c := cursor.New(from.Payload()[1:], kv.ErrWire)
	topic := string(c.Field())
	if f, ok := rt.topics.Load(topic); ok {
		from.Answer(append([]byte{0}, f.(func([]byte) []byte)(c.Unread())...), true)
		return
	}
	from.Answer(appendError(nil, fmt.Errorf("%w: no handler is registered for topic %q", kv.ErrInvalid, topic)), false)
}
