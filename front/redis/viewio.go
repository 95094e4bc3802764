package redis

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	evaluator "github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// replyError is an error whose text is a whole error reply, with its code.
type replyError string

func (e replyError) Error() string { return string(e) }

const (
	errKeyTooLarge replyError = "ERR the key is too large for a script or a command like RENAME, which need to copy " +
		"it; nothing was applied"
	errDiverged replyError = "PARTIAL a write has failed at the leader, and the others were applied"
)

// errConflict says that a key has changed since it was read, and that nothing was written.
var errConflict = errors.New("a key has changed")

// errorReply words an error of a transaction, of a view or of a script's limits.
func errorReply(err error) string {
	if reply, ok := errors.AsType[replyError](err); ok {
		return string(reply)
	}
	return "ERR " + err.Error() + "; nothing was applied"
}

// callKey runs operations at the leader of a key. The error is errConflict if a guard fails.
func (s *session) callKey(op load.Op, stage gate.Stage, key, ops []byte) (object.Results, error) {
	c := &route.Call{Op: op, Stage: stage, Afford: s.batch.onAfford}
	if op.Write() {
		c.Write, c.Riders = &kv.Edit{HashKey: key, Ops: ops}, s.riders
	} else {
		c.Query = &kv.Inspect{Ops: ops, Want: kv.Want{HashKey: key}}
	}
	switch err := s.do(c); {
	case errors.Is(err, kv.ErrIDTaken):
		return nil, errWithdrawn
	case err != nil || c.Status != kv.OK:
		return nil, replyError(s.callError(c))
	}
	results := object.Results(c.Outcome.Results)
	if len(c.Rows) == 1 {
		results = c.Rows[0].Value
	}
	return results, failureIn(results, op.Write())
}

// failureIn returns the error for results that begin with a guard or a fingerprint.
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

// readViews copies the keys of a job, each at its own moment. The memory that they take is held until the session's
// batch is cleared. A script reads a key that is too large for that under its lock, which errConflict asks for.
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
	base := viewBase{lazy: release.LazyWrites.In(j.s.front.o.Gate.ReleaseLevel())}
	if !*oversized {
		base.Source, err = j.s.copyKey(stage, v)
		*oversized = errors.Is(err, errKeyTooLarge) && j.scripted && j.s.front.o.Router.Transacts()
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
	// headOps read the expiry and the string.
	headOps = slices.Concat(object.AppendOp(nil, object.ExpiryOf, object.Absolute, 0), object.AppendOp(nil, object.ExpiryOf, 0, 0), object.AppendOp(nil, object.GetString, 0, 0))
	// readOps read all of a key but the expiries of single fields.
	readOps = object.AppendOp(slices.Concat(fingerprintOp, headOps), object.AllFields, 0, 0)
)

// takeHead takes the results of headOps, and sets the view's time. str is nil if there is no string.
func (s *session) takeHead(v *view, results *object.Results) (keyMS uint64, str *object.Record) {
	v.env.NowMS = uint64(s.batch.nowMS())
	if atMS, leftMS := results.Next().Int, results.Next().Int; atMS > 0 {
		keyMS, v.env.NowMS = uint64(atMS), uint64(atMS-leftMS) // the leader's time
	}
	if r := results.Next(); r.Kind == object.Text {
		str = &object.Record{Value: r.Text, Expiry: object.Expiry{OwnMS: keyMS}}
	}
	return keyMS, str
}

func (s *session) openRemotely(v *view) (object.Source, error) {
	k := &remoteKey{s: s, key: v.key}
	fingerprint, _ := k.call(fingerprintOp) // alone, so that the leader makes no copy either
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

// addFields reads the expiries of fields, and puts them into the copy.
func (s *session) addFields(v *view, copied *object.Copy, fields [][2][]byte, keyMS uint64) error {
	results, err := s.callKey(reads, gate.Further, v.key, expiriesOp(object.AppendOp(nil, object.Guard, 0, v.fingerprint), fields))
	if err != nil {
		return err
	}
	_, _ = results.Next(), results.Next() // of the guard, and the head of the array
	for _, f := range fields {
		r := fieldOf(f[1], results.Next(), keyMS)
		copied.Add(f[0], r)
		if r.OwnMS != 0 {
			v.env.NowMS = min(v.env.NowMS, r.OwnMS) // the leader has seen it alive
		}
	}
	return nil
}

// planViews reads views and changes them.
type planViews func(locked bool) (views, error)

// commit makes the changes of views, if all their keys are as they were read.
func (s *session) commit(plan planViews) error {
	vs, err := plan(false)
	switch {
	case err != nil:
		return err
	case len(vs) > 1 && vs.opBytes() == 0:
		return committed(s.transactAs(s.asClient().Confirming(), &kv.Transaction{Parts: vs.parts()}))
	case len(vs) > 1:
		return committed(s.transact(&kv.Transaction{Parts: vs.parts()}))
	case vs.opBytes() == 0: // there is nothing to confirm, since one view is its key at one moment
		return nil
	case vs[0].large && s.mayLockFor(vs[0].ops):
		if err := committed(s.transact(&kv.Transaction{Parts: vs.parts()})); !isLimit(err) {
			return err
		}
	}
	_, err = s.callKey(load.Txn, gate.Fresh, vs[0].key, vs[0].commitOps())
	if errors.Is(err, replyError(errLargeRequest)) && s.front.o.Router.Transacts() { // as in batch.conclude
		return committed(s.transact(&kv.Transaction{Parts: vs.parts()}))
	}
	return err
}

// commitLocked is commit with locks on the keys, for which it waits its turn. plan may be called more than once.
// A conflict is still possible, since locks do not stop an expiry or FLUSHDB.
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

// committed returns the error of a transaction whose parts are those of views.
func committed(results []kv.PartResult, err error) error {
	for i := 0; i < len(results) && err == nil; i++ {
		err = failureIn(results[i].Results, true)
	}
	return err
}
