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

// Some fronts have state of their own that concerns the whole cluster, such as open scans. They exchange
// questions about it over the connections of forwarded calls. Only servers can ask, and the router does not
// read the questions.
//
//	question: questionFormat │ topic, field │ text
//	answer:   0 │ text, or an error as in wire.go

// Answer makes f answer the questions that other servers ask about a topic. It runs on a goroutine of its
// own and may block. The question is valid until it returns.
func (rt *Router) Answer(topic string, f func(question []byte) []byte) { rt.topics.Store(topic, f) }

// Ask sends a question to another server and waits for the answer, for AnswerTimeout unless ctx has a deadline.
// It tries to reach the server even if earlier attempts have just failed.
// The error wraps kv.ErrNotLeader or kv.ErrBusy if the question was not sent, and kv.ErrTimeout if no answer came.
func (rt *Router) Ask(ctx context.Context, address, topic string, question []byte) ([]byte, error) {
	return rt.AskWhile(ctx, address, topic, question, func() bool { return true })
}

// AskWhile is Ask that also stops waiting once worthwhile is false. That is called now and then, and must not block.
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

// asking is the Receiver of one answer.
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
