package apply

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/test/skip"
)

// transact commits random operations at once, or locks with them and rolls after some time, in which passes are tried.
// It reports whether the roll has revived fields.
func (w *lazyTwins) transact() (revived bool) {
	hashKey, ops := twinKeys[w.rnd.IntN(len(twinKeys))], w.op(nil)
	for w.rnd.IntN(3) > 0 {
		ops = w.op(ops)
	}
	if w.rnd.IntN(4) == 0 {
		w.both(commitOf(partOf(hashKey, ops))...)
		return false
	}
	w.both(keyStepOf(kv.KeyLock, partOf(hashKey, ops)))
	for range w.rnd.IntN(5) {
		w.ms += 1000 * w.rnd.Uint64N(40)
		w.step(&deferred.Rule{Span: fieldsOf([]byte(hashKey))})
		if w.stamps() { // a wipe ignores the lock
			w.both(w.write())
		}
		w.compare()
	}
	roll := kv.KeyRollForward
	if w.rnd.IntN(5) == 0 {
		roll = kv.KeyRollBack
	}
	first, _ := w.lazy.State().Deferred.Oldest(enc(hashKey, ""))
	w.both(keyStepOf(roll, kv.Part{HashKey: []byte(hashKey)}), w.write())
	return roll == kv.KeyRollForward && first != nil && first.Reserves() && first.HoldMS < w.ms
}

func TestLazyStepsDoWhatEagerOnesDo(t *testing.T) {
	skip.IfShort(t)
	revivals := 0
	for seed := range uint64(twinSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newLazyTwins(t, rand.New(rand.NewPCG(seed, 1)), levelOfSeed(seed))
			w.lazy.limits.Records /= 2
			if seed%3 == 0 { // the table is duplicated, but all fields of a hash key keep one expiry
				w.duplicated, w.isolated, w.follow, w.mirror = true, true, true, map[string]shown{}
				w.both(w.foreign(), editOf("a", bareOp(object.Delete))[0], editOf("b", bareOp(object.Delete))[0])
			}
			for range 150 {
				w.next()
				w.next()
				if w.ms += 100; w.transact() {
					revivals++
				}
				w.compare()
			}
			w.finish()
		})
	}
	require.Greater(t, revivals, 10)
}

func TestAReservationEndsWithItsLockOrWithTheSplitThatTakesIt(t *testing.T) {
	reserved := func() *replica {
		r := newReplica(t)
		r.fill("h", 3*EagerLimits.Records)
		r.do(&kv.Edit{HashKey: []byte("h"), Ops: object.AppendOp(nil, object.Expire, object.Timed, 1000)})
		lock := keyStepOf(kv.KeyLock, partOf("h", object.AppendOp(nil, object.Expire, object.Persist, 0)))
		lock.Lazy = true
		r.do(lock)
		return r
	}
	const later = now + 100
	pass := func(r *replica, forget bool) uint32 {
		r.run(other(command.KindRewrite, later, command.Rewrite{Forget: forget, Prefix: enc("h", "")}.AppendTo(nil)))
		return r.State().PurgeSec()
	}

	r := reserved()
	require.EqualValues(t, now+1, pass(r, false))
	r.at(later, keyStepOf(kv.KeyRollBack, kv.Part{HashKey: []byte("h")}))
	require.Nil(t, r.State().Deferred)

	r = reserved()
	r.run(other(command.KindSplit, later, command.Split{At: 1, Attempt: 1}.AppendTo(nil)))
	require.EqualValues(t, now+1, pass(r, false), "the split may be tried again")
	require.EqualValues(t, later, pass(r, true))
}

func TestALazyStepTakesAsManyExpiriesAsAnEagerOne(t *testing.T) {
	for _, fields := range []int{EagerLimits.Records + 1, 2*EagerLimits.Records + 1} {
		r := newReplica(t)
		r.fill("h", fields)
		step := keyStepOf(kv.KeyCommit, partOf("h", bytes.Repeat(object.AppendOp(nil, object.Expire, object.Timed, 1000), eval.MaxEffects/fields)))
		step.Lazy = true
		v, err := kv.DecodeVerdict(r.do(step).Results)
		require.NoError(t, err)
		require.Equal(t, kv.OK, v.Status, "%d fields", fields)
	}
}
