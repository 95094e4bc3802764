package shard

import (
	"math"

	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/record"
)

// changeExpiries shifts or clears the expiry of each record that is visible at the restored moment. A tombstone
// expires no later than the shard's clock, so it is never visible.
//
// After a crash, the whole replay is repeated over its partial result. The rewritten rows therefore get a version of
// their own, by which the next attempt skips them. That version also exempts them from the deferred rules, whose
// effect they contain.
func (r *replayed) changeExpiries(e setting.RestoredExpiries) error {
	st := &r.state
	st.AppliedIndex += 2 // finishKey has used the next version
	st.Deferred = st.Deferred.Mixed()
	apply.ForgetIndexes(&r.batch, st) // index entries contain their records' expiries
	version, atMS := st.Version(), max(e.MomentMS, st.ClockMS)
	lower, upper := r.slots.Bounds()
	all := engine.IterOptions{Lower: lower, Upper: upper, Bulk: true, Label: "restore"}
	err := scanRecords(r.engine, all, func(k, value []byte, h record.Header) error {
		if h.Index == version || st.Deferred.Resolve(k, &h, st.Wipes()).Removed || h.Expire == 0 {
			return nil
		}
		if h.Exact.Over(atMS) || !eval.Visible(record.SecondsAt(atMS), st.Drops, k, value, h.Expire, h.Index, h.WriteTimeMS) {
			return nil
		}
		old := h.Expiry()
		h.SetExpiry(object.Expiry{OwnMS: shiftedMS(old.OwnMS, e.ShiftSec), KeyMS: shiftedMS(old.KeyMS, e.ShiftSec)})
		h.Index = version
		st.NoteKeyExpiry(&r.batch, h.Exact.KeyMS)
		r.batch.PutHeader(k, h, value)
		return r.endIfFull()
	})
	if err != nil {
		return err
	}
	return r.end()
}

// shiftedMS returns an expiry that is later by the given seconds, up to the last time that a record's header can hold.
// It returns 0, which means never, if either argument is 0.
func shiftedMS(ms uint64, seconds uint32) uint64 {
	if ms == 0 || seconds == 0 {
		return 0
	}
	return max(ms, min(ms+1000*uint64(seconds), record.LastMS(math.MaxUint32)))
}
