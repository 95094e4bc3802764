package row

import (
	"cmp"
	"math"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/release"
)

// Result codes of the protocol that concern the record and not its values.
const (
	Generation   uint8 = 3  // it is not what the request wants
	RecordExists uint8 = 5  // and must not
	KeyMismatch  uint8 = 19 // it is stored with another key of the user
	FilteredOut  uint8 = 27 // the filter does not hold of it
	Outdated     uint8 = 28 // it was written since the version that the request is based on
)

// Now is when a write is applied.
type Now struct {
	MS         uint64 // Unix time in milliseconds
	Sec        uint32 // the same in seconds, as expiry counts
	DefaultTTL uint32 // of the table, in seconds; 0 = none
	Drops      *kv.Drops
	Meter      *bins.Meter // a new one for each write, or nil
	Level      int32       // the release level of the log entry
	// Deleted is the generation that a durable delete has left, or 0. It is only set if there is no record.
	Deleted uint16
}

// After is the record after a write. It is to be stored unless Keep says that nothing
// changes, or Remove that it goes.
type After struct {
	Keep, Remove bool
	Row          Row
	Expire       uint32
}

// Write carries out w on a record; before is nil if there is none. What it returns may
// alias w and before. The error means that the record is damaged.
//
// Write stores nothing itself. A record hidden by now.Drops counts as absent, but expiry is not
// checked here: the caller must pass nil for an expired record. Removing the last bin removes the
// record.
func Write(w *kv.Operate, before *kv.Record, now Now) (After, kv.Operated, error) {
	r := writing{Operate: w, exists: before != nil}
	if r.exists {
		var err error
		if r.old, err = Decode(before.Value); err != nil {
			return After{}, kv.Operated{}, err
		}
		r.rec = *before
		// A duplication can bring the mark to a cluster whose other servers ignore it.
		r.old.ExtraSecond = r.old.ExtraSecond && release.LastSecond.In(now.Level)
	}
	if r.exists && now.Drops.HidesRecord(w.Key, r.old.Set, before.Version, before.WriteTimeMS) {
		r = writing{Operate: w}
	}
	after, out := r.write(now)
	if now.Meter.Exceeded() {
		out.Code, out.Subcode = bins.Parameter, 0
	}
	// A refused write reports the generation and expiry of the record. A refused delete does not.
	if out.Code != bins.OK && w.Mode&kv.RemoveRecord != 0 {
		return After{Keep: true}, kv.Operated{Code: out.Code}, nil
	}
	if out.Code != bins.OK {
		after = After{Keep: true}
		out.Results = nil
		out.Generation, out.Expire = r.old.Generation, r.old.Expiry(r.rec.Expire)
	}
	if !release.Aerospike82.In(now.Level) { // earlier servers cannot decode an outcome with a subcode
		out.Subcode = 0
	}
	return after, out, nil
}

// writing is one call of Write.
type writing struct {
	*kv.Operate
	exists bool
	old    Row // the zero Row if there is none
	rec    kv.Record
	ops    []bins.Op
}

// write checks the preconditions, runs the operations and builds the new row. The After is
// meaningless unless the code is OK.
func (w *writing) write(now Now) (After, kv.Operated) {
	for rest := w.Ops; len(rest) > 0; {
		op, tail, _ := kv.CutOp(rest) // Valid has looked at them
		w.ops, rest = append(w.ops, op), tail
	}
	if code := w.check(now); code != bins.OK {
		return After{}, kv.Operated{Code: code}
	}
	if w.Mode&kv.RemoveRecord != 0 {
		return After{Remove: true}, kv.Operated{}
	}
	stored := w.old.Bins
	if w.Mode&kv.ReplaceBins != 0 {
		stored = nil
	}
	left, results, status := bins.ApplyWithStatus(stored, w.ops, w.env(now))
	switch {
	case status.Code != bins.OK:
		return After{}, kv.Operated{Code: status.Code, Subcode: status.Subcode}
	case len(left) == 0:
		return After{Remove: true}, kv.Operated{Results: results}
	}
	generation := next(cmp.Or(w.old.Generation, now.Deleted))
	after := After{Row: Row{Generation: generation, Set: w.Set, UserKey: w.old.UserKey, Bins: left}}
	after.Expire, after.Row.ExtraSecond = w.expiry(now)
	if w.DropUserKey {
		after.Row.UserKey = nil
	} else if len(w.UserKey) > 0 {
		after.Row.UserKey = w.UserKey
	}
	if w.Mode&kv.SetGeneration != 0 {
		after.Row.Generation = max(w.Operate.Generation, 1)
	}
	return after, kv.Operated{Generation: after.Row.Generation, Expire: after.Row.Expiry(after.Expire), Results: results}
}

// check says whether the record is as the request wants it, in the order of the protocol.
//
// The filter applies only to an existing record, so it does not prevent a creation.
func (w *writing) check(now Now) uint8 {
	switch {
	case w.IfVersion != nil && *w.IfVersion != w.rec.Version:
		return Outdated
	case !w.exists && (w.Mode&(kv.MustExist|kv.RemoveRecord) != 0 || w.touches()):
		return bins.NotFound
	case w.exists && w.Mode&kv.MustNotExist != 0:
		return RecordExists
	case w.Mode&kv.GenerationEqual != 0 && w.Operate.Generation != w.old.Generation,
		w.Mode&kv.GenerationGreater != 0 && w.Operate.Generation <= w.old.Generation:
		return Generation
	case !w.exists:
		return bins.OK
	}
	decided := true
	code := w.old.suits(w.Set, w.UserKey, func() (match bool) {
		match, decided = w.filter(now)
		return match
	})
	if !decided && release.UndecidedFilters.In(now.Level) {
		return bins.Parameter
	}
	return code
}

// filter evaluates the request's filter. A filter is not decided if it does not compile or exceeds its limit on work.
// A result that is merely unknown, as for a missing bin, is a decided mismatch.
func (w *writing) filter(now Now) (match, decided bool) {
	if len(w.Filter) == 0 {
		return true, true
	}
	f, code := bins.NewFilterIn(w.Filter, w.env(now))
	if code != bins.OK {
		return false, false
	}
	match, err := f.Decide(w.old.Bins, w.env(now))
	return match, err == nil
}

// env returns the metadata that expressions see, which is that from before the write. A new record
// already has the set and user key of the request.
func (w *writing) env(now Now) bins.Env {
	r := w.old
	if !w.exists {
		r.Set, r.UserKey = w.Set, w.UserKey
	}
	env := r.env(w.Key, &w.rec, now.MS, now.Level)
	env.Writes = true
	env.Level0, env.Level1 = !w.Level1, !w.Level2
	env.MaxBytes, env.Meter = int(w.MaxRecord), now.Meter
	return env
}

func (w *writing) touches() bool {
	return slices.ContainsFunc(w.ops, func(op bins.Op) bool { return op.Code == bins.OpTouch })
}

// expiry returns the record's new expiry on the scale of now.Sec, or 0 for never. TTLKeep on a new
// record falls back to the table's default, and a time that does not fit saturates.
func (w *writing) expiry(now Now) (expire uint32, extraSecond bool) {
	life := w.TTL
	switch {
	case life == kv.TTLNever:
		return 0, false
	case life == kv.TTLKeep && w.exists:
		return w.rec.Expire, w.old.ExtraSecond
	case life == kv.TTLKeep, life == kv.TTLDefault:
		if life = now.DefaultTTL; life == 0 {
			return 0, false
		}
	}
	end := uint64(now.Sec) + uint64(life)
	// Part of the current second has passed, and a record must not expire before its TTL has.
	if release.LastSecond.In(now.Level) && end < math.MaxUint32 {
		return uint32(end + 1), true
	}
	return uint32(min(end, math.MaxUint32)), false
}
