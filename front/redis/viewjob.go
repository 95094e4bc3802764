package redis

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/route"
)

// job is commands that run atomically on views: a script, a command like RENAME, or a transaction that has one of
// these. Its session waits until it is done, so another goroutine may run it.
type job struct {
	s         *session
	table     *route.Description
	steps     []jobStep
	watches   []watch
	keys      [][]byte // sorted, and each once
	scripted  bool     // a step is
	oversized []bool   // for each key, whether it has turned out too large for a copy

	// The outcome, beside the replies of the steps.
	err     error
	changed bool // a watched key
}

type jobStep struct {
	queued
	eval  *eval  // if the command runs a script
	reply []byte // nil for a command that the session answers itself
}

// newJob checks commands as far as that needs no records. The error is a limitError or a replyError.
func (s *session) newJob(queue []queued, watches []watch) (*job, error) {
	table, err := s.selectedTable()
	if err != nil {
		return nil, replyError(s.errorText(err))
	}
	j := &job{s: s, table: table, watches: watches, steps: make([]jobStep, len(queue))}
	j.scripted = slices.ContainsFunc(queue, func(q queued) bool { return q.cmd.is(scripted) })
	if j.scripted && s.guard.May(s.who, acl.Script, table.Name) != nil {
		return nil, replyError(s.scriptRefusal("table "+table.Name, table.Name))
	}
	for _, w := range watches {
		j.keys = append(j.keys, w.key)
	}
	for i, q := range queue {
		if j.steps[i].queued = q; q.cmd.is(scripted) {
			j.steps[i].eval = s.newEval(q.cmd, q.args)
		} else if j.scripted && q.cmd.name == "script" && is(q.args[1], "load") {
			_, _ = s.front.scripts.add(&s.front.scripts.loaded, q.args[2]) // for the steps behind it; it is answered later
		}
		j.keys = append(j.keys, q.cmd.keys(q.args)...)
	}
	if j.keys = sortedKeys(j.keys); slices.ContainsFunc(j.keys, func(k []byte) bool { return len(k) > key.MaxHashKeyLen }) {
		return nil, replyError(errLongKey)
	}
	return j, s.checkKeyCount(len(j.keys))
}

// run carries out the steps. If it sets err or changed, it leaves the views as they were.
func (j *job) run(vs views) (replyBytes int) {
	for _, v := range vs {
		*v.work = 0
	}
	restore, deadline := vs.save(), j.s.front.jobDeadline()
	j.err, j.changed = nil, slices.ContainsFunc(j.watches, func(w watch) bool {
		v := vs.of(w.key)
		return v.fingerprint != w.fingerprint || len(v.ops) > 0
	})
	for i := 0; i < len(j.steps) && j.err == nil && !j.changed && !j.s.withdrawn; i++ {
		step, w := &j.steps[i], resp.Writer{V3: j.s.out.V3}
		switch {
		case step.eval != nil && time.Now().After(deadline):
			j.err = errSlowScripts
		case step.eval != nil:
			step.eval.run(vs.only(step.eval.keys), &w)
		case step.cmd.plan != nil || step.cmd.compose != nil:
			j.err = vs.execute(j.s, step.cmd, step.args, &w)
		}
		if step.reply, replyBytes = w.Buf, replyBytes+len(w.Buf); len(w.Buf) > idleBuffer && !j.s.batch.onAfford(len(w.Buf)) {
			j.err = replyError(errReplyMemory)
		}
	}
	if j.err != nil || j.changed {
		restore()
	}
	return replyBytes
}

const errSlowScripts limitError = "the transaction's scripts ran for too long"

// noteEndedScripts follows the outcome, so that a script counts once however often it has run.
func (j *job) noteEndedScripts() {
	for _, step := range j.steps {
		e := step.eval
		if e == nil || e.script == nil {
			continue
		}
		for _, name := range e.unknown {
			j.s.noteUnknown(name, e.script.Digest)
		}
		if isLimit(j.err) || errors.Is(j.err, errScriptsBusy) {
			e.ended = j.err
		}
		if e.ended != nil {
			j.s.noteLimit(endedScript, e.script.Digest+": "+e.ended.Error())
		}
	}
}

// serveJob answers a command that runs on views, outside a transaction.
func (s *session) serveJob(c *command, args [][]byte) {
	defer s.batch.clear()
	if err := s.onOneTable(func() string { return s.tryJob(c, args) }); err != "" {
		s.out.Error(err)
	}
}

// tryJob writes the reply of such a command, unless it returns an error.
func (s *session) tryJob(c *command, args [][]byte) (failure string) {
	j, err := s.newJob([]queued{{c, args}}, nil)
	switch {
	case err != nil:
	case j.scripted && j.steps[0].eval.err != "":
		err = replyError(j.steps[0].eval.err)
	case j.scripted && s.front.relay.send(j):
		err = j.err
	default:
		s.front.queues.run(j)
		err = j.err
	}
	if err != nil {
		return errorReply(err)
	}
	s.out.Buf = append(s.out.Buf, j.steps[0].reply...)
	return ""
}

// execOnViews answers an EXEC that has such a command.
func (s *session) execOnViews(txn *transaction) {
	var j *job
	failure := s.onOneTable(func() string {
		var err error
		if j, err = s.newJob(txn.queue, txn.watches.keys); err != nil {
			return err.Error()
		}
		s.front.queues.run(j)
		if errors.Is(j.err, errReplaced) {
			return j.err.Error()
		}
		return ""
	})
	switch {
	case txn.watches.endedBy(replyError(failure)):
		s.out.NullArray()
	case failure != "":
		s.abort(strings.TrimPrefix(failure, "ERR "))
	case isLimit(j.err):
		s.abort(j.err.Error())
	case j.err != nil:
		s.out.Error(errorReply(j.err))
	case j.changed:
		s.out.NullArray()
	default:
		s.out.Array(len(j.steps))
		for _, step := range j.steps {
			if s.out.Buf = append(s.out.Buf, step.reply...); step.reply == nil {
				step.cmd.serve(s, step.args)
			}
			s.flushIfLong()
		}
	}
}
