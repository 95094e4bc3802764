package object

import "bytes"

// str returns the object's string and its type. If the object only has fields, it returns the first field
// instead.
func (r *run) str() (Record, Type) {
	if rec, found := r.get(nil); found {
		return rec, String
	}
	if r.store != nil && r.store.Fieldless() {
		return Record{}, Absent
	}
	return r.first()
}

// The first method returns the object's first record and the object's type. It is the slow path of the str
// method, which calls it after finding no string value. The record may nevertheless be a string value, because a
// concurrent write may have replaced the fields with a string in the meantime.
func (r *run) first() (first Record, t Type) {
	r.walkToHead(true, func(name []byte, rec Record) bool {
		if first, t = rec, Fields; len(name) == 0 {
			first.Value, t = bytes.Clone(rec.Value), String
		} else {
			first.Value = nil
		}
		return false
	})
	return first, t
}

func (r *run) takeString(op *Op) Fault {
	rec, t := r.str()
	if t == Fields {
		return WrongType
	}
	if r.out.value(op, rec, t == String); op.Code == GetString || t == Absent {
		return None
	}
	if !r.mayWrite(r.cost(nil, len(rec.Value))) {
		return TooMuch
	}
	r.alter(op, nil, rec)
	return None
}

// alter applies the flags Remove, Persist and Timed of op to a record.
func (r *run) alter(op *Op, name []byte, rec Record) {
	switch {
	case op.has(Remove):
		r.store.Delete(name)
	case op.has(Timed) || op.has(Persist) && rec.OwnMS != 0:
		r.put(name, bytes.Clone(rec.Value), Expiry{op.at(r.NowMS), rec.KeyMS})
	}
}

func (r *run) setString(op *Op) Fault {
	value, with, _ := op.Args.two()
	old, t := Record{}, Absent
	if op.has(IfAbsent|IfPresent|IfEqual|IfNotEqual|Return|KeepExpiry) || !r.store.Fieldless() {
		old, t = r.str()
	}
	switch {
	case t == Fields && op.has(Return|IfEqual|IfNotEqual):
		return WrongType
	case len(value) > r.MaxValue:
		return TooLarge
	}
	equal := t == String && bytes.Equal(old.Value, with)
	unmet := op.has(IfAbsent) && t != Absent || op.has(IfPresent) && t == Absent || op.has(IfEqual) && !equal || op.has(IfNotEqual) && equal
	if op.has(Return) {
		r.out.value(op, old, t == String)
	} else {
		r.out.truth(!unmet)
	}
	if unmet {
		return None
	}
	if !r.mayWrite(r.cost(nil, len(value))) {
		return TooMuch
	}
	expiry := Expiry{OwnMS: op.at(r.NowMS)}
	switch {
	case op.has(KeepExpiry) && t == String:
		expiry.OwnMS = old.OwnMS
	case op.has(KeepExpiry) && t == Fields:
		expiry.OwnMS = old.KeyMS
	case !op.has(Timed):
		expiry.OwnMS = r.defaultMS()
	}
	if t == Fields {
		if _, f := r.clear(); f != None {
			return f
		}
	}
	if op.has(Timed) {
		r.put(nil, value, expiry)
	} else {
		r.store.Put(nil, value, expiry)
	}
	return None
}

func (r *run) overwrite(op *Op) Fault {
	part, _, _ := op.Args.two()
	rec, t := r.str()
	offset := op.Number
	switch {
	case t == Fields:
		return WrongType
	case offset < 0:
		offset = int64(len(rec.Value))
	case len(part) == 0:
		r.out.integer(int64(len(rec.Value)))
		return None
	}
	if offset > int64(r.MaxValue-len(part)) {
		return TooLarge
	}
	size := max(len(rec.Value), int(offset)+len(part))
	if !r.mayWrite(r.cost(nil, size)) {
		return TooMuch
	}
	value := make([]byte, size)
	copy(value, rec.Value)
	copy(value[offset:], part)
	if t == Absent {
		rec.OwnMS = r.defaultMS()
	}
	r.store.Put(nil, value, rec.Expiry)
	r.out.integer(int64(size))
	return None
}
