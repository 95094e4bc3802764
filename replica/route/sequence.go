package route

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
)

// A sequence is consecutive writes to one shard. They reach its leader in one message, and share a log entry. The
// message is a question (ask.go), so a server of a release without sequences rejects it as a whole.
//
//	question: a field for each write, with its request as in wire.go
//	answer:   a field with the reply for each write, up to the last that the leader has looked at
const sequenceTopic = "writes in order"

// maxSequence bounds the writes of a sequence.
const maxSequence = 256

// errOvertaken ends a write that would be retried, if that did not apply it after a later one.
var errOvertaken = fmt.Errorf("%w: the write had to wait while later ones were applied, and has changed nothing", kv.ErrBusy)

// InOrder runs writes so that they take effect in their order, as if Do were called for one after the other. Each
// has its own result. After each step it yields the number of further calls that are done; if the loop is left, the
// others have had no effect.
//
// The calls must have the same Who and Table, and neither a Caller nor a Deadline. Each must write one hash key, and
// their operands and results together must be small enough for one message.
func (rt *Router) InOrder(calls []*Call) iter.Seq[int] {
	return func(yield func(int) bool) {
		for limit := maxSequence; len(calls) > 0; {
			done, sequence := 0, rt.leadingSequence(calls[:min(limit, len(calls))])
			if len(sequence) > 1 {
				done = rt.doSequence(sequence)
			}
			if done == 0 {
				_ = rt.Do(context.Background(), calls[0]) // the call has the error
				done = 1
			}
			// While a leader takes only a few writes at a time, it is not sent many.
			if limit = min(2*limit, maxSequence); done < len(sequence) {
				limit = done
			}
			if calls = calls[done:]; !yield(done) {
				return
			}
		}
	}
}

// leadingSequence prepares and returns the first calls, as far as they are known to be for the same shard.
func (rt *Router) leadingSequence(calls []*Call) []*Call {
	t, _ := rt.knownTable(calls[0].Who, calls[0].Table, time.Now()) // Do will report the error
	if t == nil {
		return nil
	}
	var shard key.Slots
	for i, c := range calls {
		s := &c.state
		if c.reset(context.Background(), rt, true); c.prepare() != nil {
			return calls[:i]
		}
		if i == 0 {
			shard = rt.slotsAround(t, s.slot)
		}
		if !shard.Has(s.slot) {
			return calls[:i]
		}
		s.table, s.leader = t, ""
		s.request.Table, s.request.Slots = t.ID, key.Slots{From: uint32(s.slot), To: uint32(s.slot) + 1}
	}
	return calls
}

// slotsAround returns those of the shard that has a slot, or none if it is not known.
func (rt *Router) slotsAround(t *Description, slot uint16) key.Slots {
	if route := rt.host.Route(t.ID); route != nil && route.At(slot) != nil {
		return route.At(slot).Slots()
	}
	return rt.ShardAt(t.ID, slot).Slots
}

// doSequence makes one attempt at prepared calls, and returns how many of the first it has ended. The others have had
// no effect.
func (rt *Router) doSequence(calls []*Call) (done int) {
	answer, err := rt.sendSequence(calls)
	if errors.Is(err, kv.ErrTimeout) {
		for _, c := range calls {
			c.audit(err)
			c.endInSequence(err)
		}
		return len(calls)
	}
	if err != nil {
		return 0
	}
	errs, applied := make([]error, 0, len(calls)), 0 // no call from applied on has had an effect
	for replies := (cursor{rest: answer}); len(errs) < len(calls) && (len(replies.rest) > 0 || replies.bad); {
		c := calls[len(errs)]
		_, err := c.decode(c.Op, replies.field())
		if errs = append(errs, err); err == nil || errors.Is(err, kv.ErrTimeout) {
			applied = len(errs)
		}
	}
	for i, err := range errs {
		c := calls[i]
		if c.state.retries.covers(err) {
			if i >= applied {
				return i
			}
			err = errOvertaken
			c.audit(err)
		}
		c.state.leader = calls[0].state.leader
		c.endInSequence(err)
	}
	return len(errs)
}

func (c *Call) endInSequence(err error) {
	c.finish(err)
	<-c.state.done
}

// sendSequence has the leader of their shard run the calls, and returns its answer. Only kv.ErrTimeout leaves open
// whether it has done so.
func (rt *Router) sendSequence(calls []*Call) (answer []byte, err error) {
	first, size := &calls[0].state, 0
	for _, c := range calls {
		const head = 128 // a guess
		size += head + c.state.request.Bytes
	}
	message := appendField(append(make([]byte, 0, size), questionFormat), sequenceTopic)
	questionAt := len(message)
	for _, c := range calls {
		first.buf = c.appendRequest(first.buf[:0], AnswerTimeout)
		message = appendField(message, first.buf)
	}
	if rt.serves(first.table, calls[0].Table, first.slot) {
		return rt.runSequence(message[questionAt:], true), nil
	}
	first.known = rt.ShardAt(first.table.ID, first.slot).Leader
	if first.leader = first.known; first.leader == "" {
		first.leader = rt.tables.leader(first.table.ID, first.slot)
	}
	if first.leader == "" {
		return nil, kv.ErrNotLeader
	}
	rt.forwarded.Add(float64(len(calls)))
	r := &sequenceReceiver{asking{done: make(chan struct{})}, (*receiver)(calls[0])}
	rt.peers.NewLink(r).Send(first.leader, message, AnswerTimeout)
	<-r.done
	return r.answer, r.err
}

// sequenceReceiver waits for an answer for as long as the first call would wait for its reply.
type sequenceReceiver struct {
	asking
	first *receiver
}

func (r *sequenceReceiver) Abandon() bool { return r.first.Abandon() }

func (rt *Router) answerSequence(question []byte) []byte { return rt.runSequence(question, false) }

// runSequence takes the writes of a question through the gate, and waits for their replies. It stops at the first that
// has to be sent again. Local calls have no deadline.
func (rt *Router) runSequence(question []byte, local bool) (answer []byte) {
	var (
		members  []*member
		sequence gate.Sequence
		pending  sync.WaitGroup
	)
	now := time.Now()
	for requests := (cursor{rest: question}); len(requests.rest) > 0 && len(members) < maxSequence; {
		m := &member{request: requests.field(), pending: &pending}
		members = append(members, m)
		pending.Add(1)
		rt.newRemote(m).join(&sequence, now, local)
		if refusal := (cursor{rest: m.reply}); m.reply != nil && gate.Elsewhere(refusal.failure()) {
			break
		}
	}
	sequence.Submit()
	pending.Wait()
	for _, m := range members {
		answer = appendField(answer, m.reply)
	}
	return answer
}

// join is serve for a write of a sequence.
func (r *remote) join(sequence *gate.Sequence, now time.Time, local bool) {
	err := r.decode(now)
	if err == nil && (r.write == nil || r.write.Place().Scope != kv.OneHashKey) {
		err = errOperand
	}
	if err != nil {
		r.err, r.operands = err, operands{}
		r.executed()
		return
	}
	request := r.head.Request
	if local {
		request.Deadline = time.Time{}
	}
	if route := r.router.host.Route(request.Table); route != nil {
		request.Partition = key.PartitionAt(uint16(request.Slots.From), route.Partitions)
	}
	r.from.client, r.reply, r.err = r.head.peer, reuse(r.reply), nil
	sequence.Enter(&r.pass, request, now)
}

// member is a write of a sequence as a Forwarded.
type member struct {
	request, reply []byte
	pending        *sync.WaitGroup
}

func (*member) Overdrawn() bool   { return false }
func (*member) Afford(int) bool   { return true }
func (*member) Queue(task func()) { go task() }
func (m *member) Payload() []byte { return m.request }

func (m *member) Answer(reply []byte, _ bool) {
	m.reply = append([]byte{}, reply...)
	m.pending.Done()
}
