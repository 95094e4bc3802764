// Package object treats the records of one hash key as a single value, called an object, which has its own
// expiry. The record with the empty sort key is the object's string, and every other record is one of its
// fields.
//
// [Run] executes a list of operations ([Op]) on an object and encodes their results. It is a pure function of
// its arguments, so every replica can run it when it applies a log entry. Read-only operations run only on
// the leader.
//
// These operations never give an object both a string and fields, but writes to individual records can. In
// that case string operations see the string, and field operations see the fields.
package object

import (
	"bytes"
	"errors"
	"sync"
)

// Expiry specifies when a record expires. Each time is the last Unix millisecond in which the record is
// alive, or 0 for no expiry. The earlier of the two applies.
type Expiry struct {
	// OwnMS is the expiry of the string, or of one field.
	OwnMS uint64
	// KeyMS is the expiry of the whole object. Every field stores a copy of it. It is not used for the string.
	KeyMS uint64
}

// LastMS returns the last millisecond in which the record is alive, or 0 if it does not expire.
func (e Expiry) LastMS() uint64 {
	if e.OwnMS == 0 || e.KeyMS == 0 {
		return e.OwnMS | e.KeyMS
	}
	return min(e.OwnMS, e.KeyMS)
}

// Over reports whether the record has expired at nowMS.
func (e Expiry) Over(nowMS uint64) bool {
	last := e.LastMS()
	return last != 0 && last < nowMS
}

// Record is an object's string or one of its fields.
type Record struct {
	Value []byte
	Expiry
	Version uint64
	// WriteTimeMS is not used by the operations of this package.
	WriteTimeMS uint64
}

// Source reads the records of one hash key by sort key. This package calls sort keys names. A Source may
// return records that expired less than a second ago. Returned data is only valid until the next call.
type Source interface {
	Get(name []byte) (r Record, found bool, err error)
	// Fetch makes subsequent calls to Get read the given names from a single snapshot.
	Fetch(names List) error
	// Walk calls visit for each record in order, starting at the name from, until visit returns false. It reads
	// from a single snapshot. If values is false, it may omit the values.
	Walk(from []byte, values bool, visit func(name []byte, r Record) bool) error
}

// Store is a writable Source. Its reads reflect its own writes.
type Store interface {
	Source
	// Put stores a record. It retains value, but not name.
	Put(name, value []byte, e Expiry)
	Delete(name []byte)
	// Fieldless returns true only if the object definitely has no fields, which saves reads. It may return
	// false even if there are none.
	Fieldless() bool
	// EagerLimit returns the number of records above which the caller should use DeleteFields, or ExpireFields
	// if expiry is true, instead of changing records individually. If it returns 0, that method must not be
	// used.
	EagerLimit(expiry bool) int
	// DeleteFields deletes all fields, at constant cost.
	DeleteFields() error
	// ExpireFields sets Expiry.KeyMS on all live fields, at constant cost. See Env.StampsFields for the effect
	// on their versions.
	ExpireFields(keyMS uint64) error
}

// ErrTooMuch may be returned by a Source that aborts a read because it is too large. The operation then fails
// with TooMuch.
var ErrTooMuch = errors.New("too many records for one operation")

// Limits on one call to Run. The outcome of logged writes depends on them, so they must never change.
const (
	// MaxResults is the maximum size in bytes of the encoded results. It is large enough for the largest value.
	MaxResults = 16<<20 + 64<<10
	// MaxWork is the maximum number of bytes that one Run on a Store may iterate over, write and delete.
	MaxWork = 64 << 20
	// recordCost is the approximate memory overhead of a record, in addition to its key and value.
	recordCost = 64
	// EagerRemoveBytes and eagerExpireBytes are thresholds like Store.EagerLimit, but for the total size of the
	// records.
	EagerRemoveBytes = 4 << 20
	eagerExpireBytes = 1 << 20
	// lazyCost is the work that is charged for a call to DeleteFields or ExpireFields. It limits the number of
	// such calls in one Run.
	lazyCost = 1 << 20
)

// Env holds all inputs of the operations other than the records.
type Env struct {
	NowMS uint64
	// KeyLen is the length of the hash key. If it is 0, the object cannot have fields, because records without
	// a hash key are distributed by their sort keys.
	KeyLen int
	// MaxValue is the maximum length of a stored value.
	MaxValue int
	// DefaultTTL is the TTL in seconds for an object that is created without an expiry. 0 means no expiry.
	DefaultTTL uint32
	// StampsFields is true if Store.ExpireFields gives the fields a new version.
	StampsFields bool
	// SkipsValues is true if finding the object's type or expiry is not charged for the value of its first field.
	SkipsValues bool
}

// run is the state of one call of Run.
type run struct {
	Env
	src   Source
	store Store // nil if src is read-only
	op    Op    // the current operation
	out   results
	work  int
	err   error // the first error from src; later reads then find nothing
}

// runs is a pool of run structs, which saves one allocation per call to Run. The struct cannot stay on the
// stack, because the callbacks that iterate over records refer to it.
var runs = sync.Pool{New: func() any { return new(run) }}

func (r *run) release() {
	*r = run{}
	runs.Put(r)
}

// Run executes ops in order, and appends one result per operation to dst. The operations must have passed
// Check, and src must be a Store unless they are read-only. A failed operation changes nothing, and the
// remaining operations still run. The exception is Guard: if it fails, its result is the last.
//
// work is the approximate amount of memory that the changes use. Any error comes from src.
func Run(dst []byte, src Source, ops []byte, env Env) (encoded []byte, work int, err error) {
	r := runs.Get().(*run)
	defer r.release()
	*r = run{Env: env, src: src, out: results{b: dst, limit: len(dst) + MaxResults}}
	r.store, _ = src.(Store)
	for len(ops) > 0 {
		r.op, ops, _ = cutOp(ops)
		begin := len(r.out.b)
		fault := r.do(&r.op)
		if errors.Is(r.err, ErrTooMuch) {
			fault, r.err = TooMuch, nil
		}
		if r.err != nil {
			return dst, r.work, r.err
		}
		if fault != None {
			r.out.b = r.out.b[:begin]
			r.out.fault(fault)
			if r.op.Code == Guard {
				break
			}
		}
	}
	return r.out.b, r.work, nil
}

// get returns the record with the given name, unless it has expired.
func (r *run) get(name []byte) (Record, bool) {
	if r.err != nil || r.KeyLen == 0 && len(name) > 0 {
		return Record{}, false
	}
	rec, found, err := r.src.Get(name)
	if r.err = err; err != nil || !found || rec.Over(r.NowMS) {
		return Record{}, false
	}
	return rec, true
}

// walk visits the unexpired records, starting at the given name. If the source is a Store, each record counts
// towards MaxWork.
func (r *run) walk(from []byte, values bool, visit func(name []byte, rec Record) bool) {
	r.walkCharging(from, values, true, visit)
}

// walkToHead is like walk, for a visit function that stops at the first field and ignores that field's value.
func (r *run) walkToHead(values bool, visit func(name []byte, rec Record) bool) {
	r.walkCharging(nil, values, !r.SkipsValues, visit)
}

func (r *run) walkCharging(from []byte, values, chargesValues bool, visit func(name []byte, rec Record) bool) {
	if r.err != nil {
		return
	}
	fits := true
	r.err = r.src.Walk(from, values, func(name []byte, rec Record) bool {
		if rec.Over(r.NowMS) {
			return true
		}
		if !chargesValues && len(name) > 0 {
			rec.Value = nil
		}
		if r.store != nil {
			fits = r.chargeWork(r.cost(name, len(rec.Value)))
		}
		return fits && visit(name, rec)
	})
	if r.err == nil && !fits {
		r.err = ErrTooMuch
	}
}

func (r *run) cost(name []byte, valueLen int) int {
	return recordCost + r.KeyLen + len(name) + valueLen
}

// chargeWork charges the given number of bytes as work, and reports whether the total is still within MaxWork.
func (r *run) chargeWork(bytes int) bool {
	r.work += bytes
	return r.work <= MaxWork
}

// mayWrite charges the given number of bytes as work, and reports whether the operation may make its changes.
// Changes cannot be undone, so mayWrite must be the last check before the operation's first change. It also
// checks the size of the results. The operation must therefore append its result beforehand, unless that result
// is only a few bytes long.
func (r *run) mayWrite(bytes int) bool { return r.err == nil && !r.out.full() && r.chargeWork(bytes) }

// put stores a record, or deletes it if its own expiry is not in the future.
func (r *run) put(name, value []byte, e Expiry) {
	if r.reached(e.OwnMS) {
		r.store.Delete(name)
	} else {
		r.store.Put(name, value, e)
	}
}

// reached reports whether an expiry time, given in Unix milliseconds, is now or in the past. Setting such an
// expiry deletes the record immediately. The value 0 means no expiry.
func (r *run) reached(ms uint64) bool { return ms != 0 && ms <= r.NowMS }

// defaultMS returns the expiry for an object that is created without one.
func (r *run) defaultMS() uint64 {
	if r.DefaultTTL == 0 {
		return 0
	}
	return r.NowMS + 1000*uint64(r.DefaultTTL)
}

// named is a copy of a record and its name, which remains valid after further calls to the Source.
type named struct {
	name []byte
	Record
}

func keep(name []byte, rec Record) named {
	rec.Value = bytes.Clone(rec.Value)
	return named{bytes.Clone(name), rec}
}
