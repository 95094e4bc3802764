package bins

// arguments is a cursor over the MessagePack arguments of an operation; left counts those that
// remain. Errors are sticky: a missing or mistyped argument sets bad, and later reads return zero
// values. An operation reads all that it needs and checks bad once.
type arguments struct {
	rest []byte
	left int
	bad  bool
	// level0 is Env.Level0, for the operations on lists and sketches.
	level0 bool
	// level1 is Env.Level1, for the operations on lists.
	level1 bool
	// level12 is Env.level12.
	level12 bool
	// level13 is Env.level13.
	level13 bool
	// maxBytes is the size of the largest record, for the operations that make bytes and text.
	maxBytes int
	// cause receives the subcode of a failure. It may be nil.
	cause *Status
}

// listed returns the elements of the list b as arguments.
func listed(b []byte) arguments {
	h := next(b)
	return arguments{rest: b[h.size:], left: h.count, bad: h.kind != kindList}
}

// any returns the encoding of the next argument. Only its framing is checked, so it must not be
// stored or passed to compare; use stored or pattern for that.
func (a *arguments) any() []byte {
	if a.bad = a.bad || a.left == 0; a.bad {
		return nil
	}
	var v []byte
	v, a.rest = cut(a.rest)
	a.left--
	a.bad = v == nil
	return v
}

// pattern returns a validated value for comparisons. Unlike a stored value, it may contain
// wildcards and infinity. It is not sorted either: as recorded, a map whose keys are out of order
// equals no stored map, not even the one that was written with the same bytes.
func (a *arguments) pattern() []byte {
	v := a.any()
	a.bad = a.bad || !argument(v)
	return v
}

// stored returns the next argument validated and normalized for storage.
func (a *arguments) stored() []byte {
	v := stored(a.any())
	a.bad = a.bad || v == nil
	return v
}

func (a *arguments) integer() int64 {
	h := next(a.any())
	a.bad = a.bad || h.kind != kindInteger
	return int64(h.number)
}

// integerOr reads an optional integer. Only trailing arguments can be left out; one of another type
// is an error rather than the default.
func (a *arguments) integerOr(otherwise int64) int64 {
	if a.left == 0 {
		return otherwise
	}
	return a.integer()
}

// farAway is a place that no list or map reaches. Places and counts are cut to it, so
// that sums of them do not overflow.
const farAway = 1 << 40

// place returns an index or rank, or a distance between such.
func (a *arguments) place() int { return int(max(-farAway, min(a.integer(), farAway))) }

// count returns how many elements are wanted: all, if that is not said or below 0.
func (a *arguments) count() int {
	n := a.integerOr(farAway)
	if n < 0 {
		n = farAway
	}
	return int(min(n, farAway))
}

// of returns the elements of a list or map that is the next argument, as stored.
func (a *arguments) of(k kind) *collection {
	return a.collection(k, a.stored())
}

// patterns returns the values of a list that is the next argument.
func (a *arguments) patterns() [][]byte {
	return a.collection(kindList, a.pattern()).values
}

// collection opens v, which must be of kind k. After an error it returns an empty collection, so
// that the caller can go on until it checks a.bad.
func (a *arguments) collection(k kind, v []byte) *collection {
	if a.bad = a.bad || next(v).kind != k; a.bad {
		return &collection{kind: k}
	}
	return open(v)
}
