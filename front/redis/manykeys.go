package redis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
)

// This file handles the commands that take any number of keys, such as MGET, MSET and DEL.

// stepCost is the approximate memory that a step uses without its unit.
const stepCost = 64

// hasTooManyKeys reports whether the request has more distinct keys than a transaction may use.
func (q *request) hasTooManyKeys() bool {
	if len(q.steps) <= kv.MaxBatchKeys {
		return false
	}
	var keys keySet
	for i := 0; i < len(q.steps) && len(keys) <= kv.MaxBatchKeys; i++ {
		keys.add(q.steps[i].key)
	}
	return len(keys) > kv.MaxBatchKeys
}

// cost returns the approximate memory that a request on several keys uses until it has been answered.
func (q *request) cost() int {
	units := min(len(q.steps), kv.MaxBatchKeys)
	if q.oversized {
		units = maxInFlight
	}
	return units*unitCost + (len(q.steps)-units)*stepCost
}

// mustBeAtomic reports whether the request is refused if it exceeds the limits of a transaction. The other commands
// then run key by key, so that a cache can always be read and emptied.
func (q *request) mustBeAtomic() bool { return q.cmd.name == "mset" && q.session.atomicAcrossKeys() }

// refuse rejects a request that exceeds a limit of a transaction, and reports it as an incident.
func (q *request) refuse(limit error) {
	q.err = errorReply(limit) + keyByKeyHint
	q.session.noteLimit(rejectedTransaction, "MSET: "+limit.Error()+keyByKeyHint)
}

// runOversized runs and answers a request that has too many keys for a transaction. It creates units for one group
// of keys at a time, so that their memory does not grow with the request. The batch must be empty.
func (b *batch) runOversized(q *request) {
	defer b.clear()
	w := &b.s.out
	if q.mustBeAtomic() {
		q.refuse(errManyKeys)
		q.answer(w)
		return
	}
	reply := q.beginReply(w)
	empty := reply
	failure := b.s.onOneTable(func() string {
		reply, w.Buf = empty, w.Buf[:empty.elements]
		for steps := range slices.Chunk(q.steps, maxInFlight) {
			b.runSteps(q, steps, &reply)
			if reply.failure != "" && (reply.done+reply.unknown == 0 || !q.op.Write()) {
				return reply.failure
			}
		}
		return ""
	})
	reply.failure = cmp.Or(failure, reply.failure)
	reply.end()
}

// runSteps runs some steps of a request key by key, and adds their results to the reply.
func (b *batch) runSteps(q *request, steps []step, reply *manyReply) {
	reserved, written := b.replyBytes.Load(), len(reply.w.Buf)
	b.addSteps(q, steps)
	b.run()
	reply.add(steps)
	for i := range steps {
		steps[i].unit = nil
	}
	b.clearUnits()
	b.releaseDownTo(reserved)
	q.stage = max(q.stage, gate.Further) // a throttle counts the command once
	if grown := len(reply.w.Buf) - written; grown > 0 && !b.onAfford(grown) {
		reply.failure = errReplyMemory
	}
}

// manyReply builds the reply to a command that takes any number of keys.
type manyReply struct {
	q               *request
	w               *resp.Writer
	begin, elements int // offsets in w of the reply and of its first element

	found, done, unknown int64
	failure              string
}

func (q *request) beginReply(w *resp.Writer) manyReply {
	m := manyReply{q: q, w: w, begin: len(w.Buf)}
	if q.cmd.name == "mget" {
		w.Array(len(q.steps))
	}
	m.elements = len(w.Buf)
	return m
}

// add consumes the results of the steps, whose units must have finished.
func (m *manyReply) add(steps []step) {
	for i := range steps {
		s := &steps[i]
		if s.unit.err != "" {
			if s.unit.unknown {
				m.unknown++
			}
			if m.failure == "" || s.unit.unknown {
				m.failure = s.unit.err
			}
			continue
		}
		switch r := s.next(); {
		case r.Kind == object.Failure && r.Fault != object.WrongType: // MGET returns nil for a hash
			m.failure = cmp.Or(m.failure, m.q.cmd.faultText(r.Fault))
		case m.q.cmd.name == "mget":
			writeResult(m.w, r.Result)
		default:
			m.done, m.found = m.done+1, m.found+min(r.Int, 1)
		}
	}
}

// end completes the reply. If a write failed for only some of the keys, the error reports how many were applied.
func (m *manyReply) end() {
	switch {
	case m.failure != "":
		m.w.Buf = m.w.Buf[:m.begin]
		m.w.Error(m.q.partly(m.failure, m.done, m.unknown))
	case m.q.cmd.name == "mset":
		m.w.OK()
	case m.q.cmd.name != "mget":
		m.w.Int(m.found)
	}
}

// partly returns the error reply for a failed multi-key command. If the command is a write that was applied to
// some keys, the given error is wrapped in a PARTIAL error.
func (q *request) partly(failure string, done, unknown int64) string {
	if !q.op.Write() || done == 0 {
		return failure
	}
	_, cause, _ := strings.Cut(failure, " ")
	return fmt.Sprintf("PARTIAL the command was applied to %d of %d keys, and possibly to %d more; cause: %s",
		done, len(q.steps), unknown, cause)
}
