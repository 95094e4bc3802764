package object

// field returns the unexpired field with the given name. The empty name is reserved for the object's string
// value, and never matches a field.
func (r *run) field(name []byte) (Record, bool) {
	if len(name) == 0 {
		return Record{}, false
	}
	return r.get(name)
}

// fieldsHead returns the object's expiry, which a new field would inherit. It returns the fault WrongType if the
// object has a string value and no fields. It is called when an operation refers only to fields that do not
// exist.
func (r *run) fieldsHead() (keyMS uint64, f Fault) {
	keyMS = r.defaultMS()
	r.walkToHead(false, func(name []byte, rec Record) bool {
		if len(name) == 0 {
			f = WrongType
			return true
		}
		keyMS, f = rec.KeyMS, None
		return false
	})
	return keyMS, f
}

// survey reads the named fields before an operation changes any of them. It returns how many of them exist,
// and the cost in bytes of rewriting them.
func (r *run) survey(names List) (found, bytes int, f Fault) {
	for name := range names.All() {
		if rec, ok := r.field(name); ok {
			found, bytes = found+1, bytes+r.cost(name, len(rec.Value))
		}
		if bytes > MaxWork {
			return found, bytes, TooMuch
		}
	}
	if found == 0 {
		_, f = r.fieldsHead()
	}
	return found, bytes, f
}

// eachField appends an array to the results, and calls visit to append the element for each name.
func (r *run) eachField(names List, visit func(name []byte, rec Record, found bool)) (anyFound bool) {
	place, n := r.out.beginArray(), 0
	for name := range names.All() {
		rec, found := r.field(name)
		visit(name, rec, found)
		anyFound, n = anyFound || found, n+1
		if r.store == nil && r.out.full() {
			break
		}
	}
	r.out.endArray(place, n)
	return anyFound
}

// readFields is like eachField, for a read-only operation.
func (r *run) readFields(names List, visit func(name []byte, rec Record, found bool)) (f Fault) {
	r.err = r.src.Fetch(names)
	found := r.eachField(names, func(name []byte, rec Record, found bool) {
		if !r.out.full() {
			visit(name, rec, found)
		}
	})
	if !found {
		_, f = r.fieldsHead()
	}
	return f
}

func (r *run) takeFields(op *Op) Fault {
	if op.Code == GetFields {
		return r.readFields(op.Args, func(_ []byte, rec Record, found bool) { r.out.value(op, rec, found) })
	}
	_, bytes, f := r.survey(op.Args)
	if f != None {
		return f
	}
	if !op.has(Lengths) && len(r.out.b)+bytes > r.out.limit || !r.mayWrite(bytes) {
		return TooMuch
	}
	r.eachField(op.Args, func(name []byte, rec Record, found bool) {
		if r.out.value(op, rec, found); found {
			r.alter(op, name, rec)
		}
	})
	return None
}

func (r *run) fieldExpiries(op *Op) Fault {
	return r.readFields(op.Args, func(_ []byte, rec Record, found bool) { r.out.integer(r.report(op, found, rec.OwnMS)) })
}

func (r *run) expireFields(op *Op) Fault {
	const deleted = 2
	_, bytes, f := r.survey(op.Args)
	if f != None {
		return f
	}
	if !r.mayWrite(bytes) {
		return TooMuch
	}
	at := op.at(r.NowMS)
	r.eachField(op.Args, func(name []byte, rec Record, found bool) {
		switch {
		case !found:
			r.out.integer(Missing)
		case at == 0 && rec.OwnMS == 0:
			r.out.integer(NoExpiry)
		case !op.replaces(rec.OwnMS, at):
			r.out.integer(0)
		case r.reached(at):
			r.store.Delete(name)
			r.out.integer(deleted)
		default:
			r.alter(op, name, rec)
			r.out.integer(1)
		}
	})
	return None
}

func (r *run) setFields(op *Op) Fault {
	keyMS, met, f := r.beforeSet(op)
	if f != None || !met {
		r.out.integer(-1)
		return f
	}
	added := int64(0)
	for rest := op.Args; len(rest) > 0; {
		var name, value []byte
		name, value, rest = rest.two()
		old, found := r.field(name)
		if !found {
			added++
		}
		if op.has(KeepExpiry) {
			r.store.Put(name, value, Expiry{old.OwnMS, keyMS})
		} else {
			r.put(name, value, Expiry{op.at(r.NowMS), keyMS})
		}
	}
	r.out.integer(added)
	return None
}

// beforeSet performs all checks for SetFields. It returns the object's expiry, and whether the operation's
// conditions are met.
func (r *run) beforeSet(op *Op) (keyMS uint64, met bool, f Fault) {
	present, absent, bytes := 0, 0, 0
	for rest := op.Args; len(rest) > 0; {
		var name, value []byte
		switch name, value, rest = rest.two(); {
		case len(name) == 0 || r.KeyLen == 0:
			return 0, false, Unnamed
		case len(value) > r.MaxValue:
			return 0, false, TooLarge
		}
		bytes += r.cost(name, len(value))
		if present > 0 && !op.has(IfPresent) { // further lookups cannot change the result
			continue
		}
		if rec, found := r.field(name); found {
			present, keyMS = present+1, rec.KeyMS
		} else {
			absent++
		}
	}
	if present == 0 {
		keyMS, f = r.fieldsHead()
	}
	met = (present == 0 || !op.has(IfAbsent)) && (absent == 0 || !op.has(IfPresent))
	if f == None && met && !r.mayWrite(bytes) {
		f = TooMuch
	}
	return keyMS, met, f
}

// pageBytes is the result size at which a page of ScanFields ends.
const pageBytes = 1 << 20

// Counter is an optional interface for a Source that may be able to count its fields without reading them.
type Counter interface {
	// Count is like a Walk over all live records without their values, but may skip fields. It returns the
	// number of fields that it skipped.
	Count(visit func(name []byte, r Record) bool) (leftOut int, err error)
}

// listFields implements AllFields, CountFields and ScanFields with a single walk.
func (r *run) listFields(op *Op) Fault {
	var (
		from, _, _       = op.Args.two()
		counts, pages    = op.Code == CountFields, op.Code == ScanFields
		names, values    = !counts && !op.has(NoNames), !counts && !op.has(NoValues)
		place            = r.out.beginArray()
		fields, elements int
		hasString, more  bool
	)
	visit := func(name []byte, rec Record) bool {
		if len(name) == 0 {
			hasString = true
			return true
		}
		if more = pages && fields > 0 && (int64(fields) >= op.Number || len(r.out.b)-place >= pageBytes); more || names {
			r.out.text(name)
			elements++
		}
		if fields++; !more && values {
			r.out.text(rec.Value)
			elements++
		}
		return !more && !r.out.full()
	}
	if counter, ok := r.src.(Counter); ok && counts && r.err == nil {
		var leftOut int
		leftOut, r.err = counter.Count(visit)
		fields += leftOut
	} else {
		r.walk(from, values, visit)
	}
	if pages && !more {
		r.out.null()
		elements++
	}
	if r.out.endArray(place, elements); counts {
		r.out.b = r.out.b[:place-1]
		r.out.integer(int64(fields))
	}
	if hasString && fields == 0 {
		return WrongType
	}
	return None
}
