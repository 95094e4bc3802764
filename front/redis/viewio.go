package redis

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	evaluator "github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// A replyError is an error whose text is a complete Redis error reply, including the error code.
type replyError string

func (e replyError) Error() string { return string(e) }

// An unknownOutcome is a replyError for a write that may or may not have been applied.
type unknownOutcome struct{ replyError }

func (e unknownOutcome) Unwrap() error { return e.replyError }

// replyTo returns the error that reports cause to the client with the given text.
func replyTo(cause error, text string) error {
	if errors.Is(kv.Class(cause), kv.ErrTimeout) {
		return unknownOutcome{replyError(text)}
	}
	return replyError(text)
}

func isUnknown(err error) bool {
	_, is := errors.AsType[unknownOutcome](err)
	return is
}

const (
	errKeyTooLarge replyError = "ERR the key is too large to be copied by a script or by a command such as " +
		"RENAME; nothing was applied"
	errDiverged replyError = "PARTIAL one write failed at the leader, but the others were applied"
)

// errConflict means that a key has changed since it was read. Nothing was written.
var errConflict = errors.New("a key has changed")

// errorReply converts an error from a transaction, a view or a script limit to a Redis error reply.
func errorReply(err error) string {
	if reply, ok := errors.AsType[replyError](err); ok {
		return string(reply)
	}
	return "ERR " + err.Error() + "; nothing was applied"
}

// callKey runs ops on key at its leader. It returns errConflict if a guard operation fails.
func (s *session) callKey(op load.Op, stage gate.Stage, key, ops []byte) (object.Results, error) {
	c := &route.Call{Op: op, Stage: stage, Afford: s.batch.onAfford}
	if op.Write() {
		c.Write, c.Combined = &kv.Edit{HashKey: key, Ops: ops, Whole: true}, s.combined
	} else {
		c.Query = &kv.Inspect{Ops: ops, Want: kv.Want{HashKey: key}}
	}
	switch err := s.do(c); {
	case errors.Is(err, kv.ErrIDTaken):
		return nil, errWithdrawn
	case err == nil && c.Status == kv.Invalid && op.Write():
		return nil, errTooMuch
	case err != nil || c.Status != kv.OK:
		return nil, replyTo(c.Err, s.callError(c))
	}
	results := object.Results(c.Outcome.Results)
	if len(c.Rows) == 1 {
		results = c.Rows[0].Value
	}
	return results, failureIn(results, op.Write())
}

// failureIn returns the error for the first failed operation in the results, or nil. The first result must come
// from a guard or a fingerprint operation. The Boolean argument is true if the operations were writes.
func failureIn(results object.Results, wrote bool) error {
	switch fault := results.Next().Fault; fault {
	case object.None:
	case object.Changed:
		return errConflict
	case object.TooMuch:
		return errKeyTooLarge
	default:
		return replyError(faultText(fault))
	}
	for len(results) > 0 {
		switch fault := results.Next().Fault; {
		case fault != object.None && wrote:
			return errDiverged
		case fault != object.None && fault != object.WrongType:
			return errKeyTooLarge
		}
	}
	return nil
}

// readViews reads a local copy of each of the job's keys. The keys are not read from a common snapshot. The
// memory for the copies stays reserved until the session's batch is cleared.
//
// The argument is true if the keys are locked. If a key is too large to copy, a script can use the key only
// while it is locked. For such a key without a lock, readViews returns errConflict, which makes the caller retry
// with locks.
func (j *job) readViews(locked bool) (views, error) {
	vs, errs := make(views, len(j.keys)), make([]error, len(j.keys))
	if j.oversized == nil {
		j.oversized = make([]bool, len(j.keys))
	}
	work := new(int)
	for i, key := range j.keys {
		vs[i] = &view{key: key, work: work, env: object.Env{KeyLen: len(key), MaxValue: j.table.Settings.MaxValueSize, DefaultTTL: j.table.Settings.DefaultTTL}}
	}
	concurrently(len(vs), func(i int) { errs[i] = j.readView(vs[i], i, locked) })
	return vs, cmp.Or(errs...)
}

func (j *job) readView(v *view, i int, locked bool) (err error) {
	oversized, stage := &j.oversized[i], gate.Further
	if i == 0 {
		stage = gate.Fresh
	}
	var base viewBase
	if !*oversized {
		base.Source, err = j.s.copyKey(stage, v)
		*oversized = errors.Is(err, errKeyTooLarge) && j.scripted
	}
	switch {
	case *oversized && !locked:
		return errConflict
	case *oversized:
		base.Source, err = j.s.openRemotely(v)
	}
	v.records = evaluator.NewBuffer(base, v.env.NowMS)
	return err
}

var (
	fingerprintOp = object.AppendOp(nil, object.Fingerprint, 0, 0)
	// headOps reads a key's expiry and its string value.
	headOps = slices.Concat(object.AppendOp(nil, object.ExpiryOf, object.Absolute, 0), object.AppendOp(nil, object.ExpiryOf, 0, 0), object.AppendOp(nil, object.GetString, 0, 0))
	// readOps reads an entire key, except for the expiry times of individual fields.
	readOps = object.AppendOp(slices.Concat(fingerprintOp, headOps), object.AllFields, 0, 0)
)

// takeHead consumes the results of headOps and sets the view's current time. It returns the key's expiry time
// and its string value. The latter is nil if the key has no string value.
func (s *session) takeHead(v *view, results *object.Results) (keyMS uint64, str *object.Record) {
	v.env.NowMS = uint64(s.batch.nowMS())
	if atMS, leftMS := results.Next().Int, results.Next().Int; atMS > 0 {
		keyMS, v.env.NowMS = uint64(atMS), uint64(atMS-leftMS) // use the leader's clock
	}
	if r := results.Next(); r.Kind == object.Text {
		str = &object.Record{Value: r.Text, Expiry: object.Expiry{OwnMS: keyMS}}
	}
	return keyMS, str
}

func (s *session) openRemotely(v *view) (object.Source, error) {
	k := &remoteKey{s: s, key: v.key}
	fingerprint, _ := k.call(fingerprintOp) // sent on its own, so that the leader does not copy the hash either
	head, err := k.call(headOps)
	if err != nil {
		return nil, err
	}
	keyMS, str := s.takeHead(v, &head)
	k.keyMS, k.known = keyMS, map[string]*object.Record{"": str}
	v.fingerprint, v.large, v.remote = fingerprint.Next().Int, true, k
	return k, nil
}

func (s *session) copyKey(stage gate.Stage, v *view) (object.Source, error) {
	results, err := s.callKey(reads, stage, v.key, readOps)
	if err != nil {
		return nil, err
	}
	copied := new(object.Copy)
	v.fingerprint = results.Next().Int
	keyMS, str := s.takeHead(v, &results)
	if str != nil {
		copied.Add(nil, *str)
	}
	fields := result{Result: results.Next()}
	if fields.items = results; fields.Int == 0 {
		return copied, nil
	}
	v.large = fields.Int/2 > LargeFields
	const fieldCost = 160
	if !s.batch.onAfford(int(fields.Int) / 2 * fieldCost) {
		return nil, replyError(errReplyMemory)
	}
	return copied, s.addFields(v, copied, fields.fields(fields.Int, 0), keyMS)
}

// addFields reads the expiry times of the given hash fields, and adds the fields to the local copy of the key.
func (s *session) addFields(v *view, copied *object.Copy, fields [][2][]byte, keyMS uint64) error {
	results, err := s.callKey(reads, gate.Further, v.key, expiriesOp(object.AppendOp(nil, object.Guard, 0, v.fingerprint), fields))
	if err != nil {
		return err
	}
	_, _ = results.Next(), results.Next() // skip the guard's result and the array header
	for _, f := range fields {
		r := fieldOf(f[1], results.Next(), keyMS)
		copied.Add(f[0], r)
		if r.OwnMS != 0 {
			v.env.NowMS = min(v.env.NowMS, r.OwnMS) // the field had not expired when the leader read it
		}
	}
	return nil
}

// planViews reads a job's views and applies its commands to them. locked reports whether the keys are locked.
type planViews func(locked bool) (views, error)

// commit calls the given function, which reads a job's keys and applies the job's commands to local copies. It
// then writes the resulting changes. If any key has changed since it was read, commit writes nothing and returns
// errConflict.
func (s *session) commit(plan planViews) error {
	vs, err := plan(false)
	switch {
	case err != nil:
		return err
	case len(vs) > 1 && vs.opBytes() == 0:
		return committed(s.transactAs(s.asClient().Confirming(), &kv.Transaction{Parts: vs.parts()}))
	case len(vs) > 1:
		return committed(s.transact(&kv.Transaction{Parts: vs.parts()}))
	case vs.opBytes() == 0: // nothing to validate: a single view is a consistent snapshot of its key
		return nil
	case vs[0].large:
		if err := committed(s.transact(&kv.Transaction{Parts: vs.parts()})); !isLimit(err) {
			return err
		}
	}
	_, err = s.callKey(load.Txn, gate.Fresh, vs[0].key, vs[0].commitOps())
	if errors.Is(err, replyError(errLargeRequest)) || errors.Is(err, errTooMuch) { // as in batch.conclude
		return committed(s.transact(&kv.Transaction{Parts: vs.parts()}))
	}
	return err
}

// commitLocked is like commit, but first waits for locks on the keys. The given function may be called more than
// once. A conflict is still possible, because locks do not prevent expiry or FLUSHDB.
func (s *session) commitLocked(ctx context.Context, keys [][]byte, plan planViews) error {
	var failure error
	v, err := s.front.o.Router.TransactLocked(ctx, s.asClient(), keys, func() ([]kv.Part, error) {
		var vs views
		if vs, failure = plan(true); failure != nil {
			return nil, failure
		}
		parts := slices.DeleteFunc(slices.Clone(vs), func(v *view) bool { return len(v.ops) == 0 }).parts()
		for _, v := range vs {
			if v.remote != nil {
				failure = cmp.Or(failure, v.remote.err)
			}
		}
		return parts, failure
	})
	if failure != nil {
		return failure
	}
	return committed(v.Results, s.failureOf(v, err))
}

func (vs views) parts() []kv.Part {
	parts := make([]kv.Part, len(vs))
	for i, v := range vs {
		parts[i] = kv.Part{HashKey: v.key, Ops: v.commitOps(), Large: v.large}
	}
	return parts
}

// committed returns the overall error of a transaction that wrote the changes made to views. If err is not nil,
// it returns err. Otherwise it returns the error of the first failed operation in the results, or nil if none
// failed.
func committed(results []kv.PartResult, err error) error {
	for i := 0; i < len(results) && err == nil; i++ {
		err = failureIn(results[i].Results, true)
	}
	return err
}
