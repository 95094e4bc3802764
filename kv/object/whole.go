package object

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"
)

// Type indicates whether an object is absent, a string, or a set of fields.
type Type uint8

// The object types. An object that has both a string and fields has type String.
const (
	Absent Type = iota
	String
	Fields
)

// head returns the object's type and expiry. It looks for the string first, because a point lookup is cheaper
// than a walk.
func (r *run) head() (t Type, expiryMS uint64) {
	rec, t := r.str()
	if t == Fields {
		return t, rec.KeyMS
	}
	return t, rec.OwnMS
}

// EmptyFingerprint is the fingerprint of an object that does not exist: the FNV-1a hash of empty input.
const EmptyFingerprint int64 = 0xcbf29ce484222325 - 1<<64

// fingerprint returns a hash of the names and versions of all records.
func (r *run) fingerprint() int64 {
	digest := fnv.New64a()
	var b []byte
	r.walk(nil, false, func(name []byte, rec Record) bool {
		b = binary.BigEndian.AppendUint64(appendString(b[:0], name), rec.Version)
		digest.Write(b)
		return true
	})
	return int64(digest.Sum64())
}

// The all method returns copies of the object's records. Pass true for the expiry argument if the caller will
// change the records' expiry. Otherwise the copies omit the values.
//
// If there are too many records to change individually, the second result is true. The method then returns only
// the first few records, including at least one field.
func (r *run) all(expiry bool) (records []named, large bool) {
	limit, size, maxBytes := r.store.EagerLimit(expiry), 0, EagerRemoveBytes
	if expiry {
		maxBytes = eagerExpireBytes
	}
	r.walk(nil, expiry || limit > 0, func(name []byte, rec Record) bool {
		if size += r.cost(name, len(rec.Value)); !expiry {
			rec.Value = nil
		}
		records = append(records, keep(name, rec))
		large = limit > 0 && len(records) > 1 && (len(records) > limit || size > maxBytes)
		return !large
	})
	return records, large
}

// mayChangeAll is like mayWrite, but for an operation that changes the records returned by run.all. It does not
// count those records as work, because run.all has already counted them.
func (r *run) mayChangeAll(large bool) bool {
	if large {
		return r.mayWrite(lazyCost)
	}
	return r.mayWrite(0)
}

// clear deletes all records, or fails without deleting any if that would be too much work. On success, n is 0
// only if there were no records.
func (r *run) clear() (n int, f Fault) {
	records, large := r.all(false)
	if !r.mayChangeAll(large) {
		return 0, TooMuch
	}
	if large {
		r.err = r.store.DeleteFields()
	}
	for i := range records {
		if !large || len(records[i].name) == 0 {
			r.store.Delete(records[i].name)
		}
	}
	return len(records), None
}

func (r *run) delete(op *Op) Fault {
	if op.has(IfEqual | IfNotEqual) {
		rec, t := r.str()
		if t == Fields {
			return WrongType
		}
		if with, _, _ := op.Args.two(); bytes.Equal(rec.Value, with) != op.has(IfEqual) {
			r.out.truth(false)
			return None
		}
	}
	n, f := r.clear()
	r.out.truth(n > 0)
	return f
}

// expire implements the Expire operation. It rewrites every record of the object, because a read of a single
// record only sees the expiry stored in that record.
//
// For a large object, expire calls Store.ExpireFields instead of rewriting each field. That call may leave the
// fields' versions unchanged. In that case expire also rewrites the first two records, so that the object's
// fingerprint still changes.
func (r *run) expire(op *Op) Fault {
	t, current := r.head()
	at := op.at(r.NowMS)
	done := t != Absent && op.replaces(current, at)
	if r.out.truth(done); !done {
		return None
	}
	if r.reached(at) {
		_, f := r.clear()
		return f
	}
	records, large := r.all(true)
	if !r.mayChangeAll(large) {
		return TooMuch
	}
	if large {
		records, r.err = records[:2], r.store.ExpireFields(at)
	}
	for _, rec := range records {
		switch {
		case len(rec.name) == 0:
			rec.OwnMS = at
		case large && r.StampsFields:
			continue
		default:
			rec.KeyMS = at
		}
		r.store.Put(rec.name, rec.Value, rec.Expiry)
	}
	return None
}

// replaces reports whether the conditions of op allow an expiry time to change from the first argument to the
// second. An expiry time of 0 means no expiry.
func (op *Op) replaces(current, next uint64) bool {
	if current == 0 {
		return next != 0 && !op.has(IfPresent|IfLater)
	}
	return !op.has(IfAbsent) && (!op.has(IfLater) || next > current) && (!op.has(IfEarlier) || next < current)
}

// report converts an expiry to the result format that op requests.
func (r *run) report(op *Op, exists bool, ms uint64) int64 {
	switch {
	case !exists:
		return Missing
	case ms == 0:
		return NoExpiry
	case op.has(Absolute):
		return int64(ms)
	}
	return int64(ms - r.NowMS)
}
