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

// A job is a list of commands that run atomically on views: a script, a command such as RENAME, or a MULTI
// transaction that contains either. The job's session blocks until the job is done, so another goroutine can
// safely run it.
type job struct {
	s         *session
	table     *route.Description
	steps     []jobStep
	watches   []watch
	keys      [][]byte // sorted, without duplicates
	scripted  bool     // at least one step runs a script
	oversized []bool   // for each key, whether it was found to be too large to copy

	// The job's outcome, in addition to the replies in steps.
	err     error
	changed bool // a watched key has changed
}

type jobStep struct {
	queued
	eval  *eval  // set if the command runs a script
	reply []byte // nil for a command that the session answers itself
}

// newJob creates a job for the commands in queue, and performs all validation that does not require reading
// records. The error is a limitError or a replyError.
func (s *session) newJob(queue []queued, watches []watch) (*job, error) {
	table, err := s.selectedTable()
	if err != nil {
		return nil, replyTo(err, s.errorText(err))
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
			// load it now for later steps; the reply is written afterwards
			_, _ = s.front.scripts.add(&s.front.scripts.loaded, q.args[2])
		}
		j.keys = append(j.keys, q.cmd.keys(q.args)...)
	}
	if j.keys = sortedKeys(j.keys); slices.ContainsFunc(j.keys, func(k []byte) bool { return len(k) > key.MaxHashKeyLen }) {
		return nil, replyError(errLongKey)
	}
	return j, checkKeyCount(len(j.keys))
}

// run executes the job's steps on vs and returns the total size of the replies. If it sets j.err or
// j.changed, the views are left unchanged.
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
			if step.eval.run(vs.only(step.eval.keys), &w); len(j.steps) > 1 {
				j.err = cancellation(step.eval.ended)
			}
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

// cancellation returns the error of a transaction in which a script was aborted for the given cause, which may be nil.
func cancellation(cause error) error {
	if _, isReply := errors.AsType[replyError](cause); cause == nil || isReply {
		return cause
	}
	return limitError(cause.Error())
}

const errSlowScripts limitError = "the transaction's scripts ran for too long"

// noteEndedScripts reports the job's unsupported commands and aborted scripts as incidents. It is called once
// the outcome is final, so that a script is counted once even if it was retried.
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

// serveJob handles a command that runs on views and is not inside MULTI.
func (s *session) serveJob(c *command, args [][]byte) {
	defer s.batch.clear()
	if err := s.onOneTable(func() string { return s.tryJob(c, args) }); err != "" {
		s.out.Error(err)
	}
}

// tryJob makes one attempt to run a command on views. It either writes the reply or returns an error reply.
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

// execOnViews handles an EXEC whose transaction contains a script or another command that runs on views.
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
