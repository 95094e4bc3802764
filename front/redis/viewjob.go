package redis

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/route"
)

const errSeveralKeys = "ERR Arion is atomic for one key only, so a script and the transaction around it may name only one"

// job is commands that run atomically on a view: a script, or a transaction that has one. Its session waits until
// it is done, so another goroutine may run it.
type job struct {
	s      *session
	table  *route.Description
	steps  []jobStep
	watch  *watch // may be nil
	key    []byte
	keyed  bool // it has a key, which may be empty
	writes bool // it may

	// The outcome, beside the replies of the steps.
	err     error
	changed bool // the watched key
}

type jobStep struct {
	queued
	eval  *eval  // if the command runs a script
	reply []byte // nil for a command that the session answers itself
}

// newJob checks commands as far as that needs no records. The error is a reply.
func (s *session) newJob(queue []queued, w *watch) (j *job, err string) {
	table, failure := s.findTable(s.database)
	if failure != nil {
		return nil, s.errorText(failure)
	}
	if s.guard.May(s.who, acl.Script, table.Name) != nil {
		return nil, s.scriptRefusal("table "+table.Name, table.Name)
	}
	j = &job{s: s, table: table, watch: w, steps: make([]jobStep, len(queue))}
	var keys [][]byte
	if w != nil {
		keys = append(keys, w.key)
	}
	for i, q := range queue {
		if j.steps[i].queued = q; q.cmd.is(scripted) {
			j.steps[i].eval = s.newEval(q.cmd, q.args)
		} else if q.cmd.name == "script" && is(q.args[1], "load") {
			_, _ = s.front.scripts.add(&s.front.scripts.loaded, q.args[2]) // for the steps behind it; it is answered later
		}
		keys = append(keys, q.cmd.keys(q.args)...)
		j.writes = j.writes || q.cmd.op.Write() || q.cmd.is(scripted) && !q.cmd.is(noWrites)
	}
	switch keys = slices.CompactFunc(keys, bytes.Equal); {
	case len(keys) == 0:
	case len(keys) > 1:
		return nil, errSeveralKeys
	case len(keys[0]) > key.MaxHashKeyLen:
		return nil, errLongKey
	default:
		j.key, j.keyed = keys[0], true
	}
	return j, ""
}

// run carries out the steps. If it sets err or changed, it leaves the view as it was.
func (j *job) run(v *view) (replyBytes int) {
	restore := v.save()
	j.err, j.changed = nil, j.watch != nil && (v.fingerprint != j.watch.fingerprint || len(v.ops) > 0)
	for i := 0; i < len(j.steps) && j.err == nil && !j.changed; i++ {
		step, w := &j.steps[i], resp.Writer{V3: j.s.out.V3}
		switch {
		case step.eval != nil:
			step.eval.run(v, &w)
		case step.cmd.plan != nil:
			j.err = v.execute(j.s, step.cmd, step.args, &w)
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

// execOnView answers an EXEC that has a script among its commands.
func (s *session) execOnView(txn *transaction) {
	if err := s.unfit(txn); err != "" {
		s.out.Error(err)
		return
	}
	j, err := s.newJob(txn.queue, txn.watch)
	if err != "" {
		s.out.Error(errAborted + string(bytes.TrimPrefix([]byte(err), []byte("ERR "))))
		return
	}
	switch s.front.queues.run(j); {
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
