package bins

// Operations on HyperLogLog sketches.

// hllFold is a write flag that lets a union lower the precision (index or minhash bits) of the stored sketch
// to that of a coarser argument.
const hllFold = 8

// callHLL carries out an operation on a sketch.
func callHLL(s *scope, v value, b []byte, changes bool) (after, result value, code uint8) {
	return s.callAtPath(v, s.parse(b), changes, func(v value, q request) (after, result value, code uint8) {
		switch k := readSketch(v.data); {
		case v.particle != ParticleNone && (v.particle != ParticleHLL || k == nil):
			code = BinType
		case !s.left.spend(8*(len(b)+len(v.data)) + 1<<maxIndex):
			code = Parameter
		case changes:
			if k, result, code = changeHLL(k, &q); k != nil {
				v = k.valueAt(s.env.Level0)
			}
		default:
			result, code = readHLL(k, &q)
		}
		return v, result, code
	})
}

// hllReads has the operations that read a sketch, by number from firstHLLRead on.
var hllReads = [...]func(k *sketch, a *arguments) (value, uint8){
	func(k *sketch, a *arguments) (value, uint8) { return integer(k.countFor(a)), OK },
	hllUnion,
	hllUnionCount,
	hllIntersectCount,
	hllSimilarity,
	hllDescribe,
	hllMayContain,
}

const firstHLLRead = 50

func readHLL(k *sketch, q *request) (value, uint8) {
	number := q.number - firstHLLRead
	switch {
	case number < 0 || number >= int64(len(hllReads)):
		return value{}, Parameter
	case k == nil:
		return value{}, OK
	}
	v, code := hllReads[number](k, &q.args)
	if q.args.bad {
		return value{}, Parameter
	}
	return v, code
}

// sketches reads an argument that is a sketch or a list of sketches. If it sets a.bad, the result
// may contain nil entries.
func (a *arguments) sketches() (ks []*sketch) {
	v := a.pattern()
	list := [][]byte{v}
	if next(v).kind == kindList {
		list = open(v).values
	}
	for _, v := range list {
		h := next(v)
		k := readSketch(h.text)
		// Some clients cannot mark a sketch as such, and send it as bytes.
		a.bad = a.bad || k == nil || h.kind != kindHLL && (h.kind != kindBytes || a.level0)
		ks = append(ks, k)
	}
	a.bad = a.bad || len(ks) == 0 && !a.level0
	return ks
}

// with returns k followed by the sketches of the next argument. If that is malformed it returns k
// alone, so that callers can proceed safely and leave the error to readHLL.
func (k *sketch) with(a *arguments) []*sketch {
	ks := append([]*sketch{k}, a.sketches()...)
	switch {
	case a.bad:
		return ks[:1]
	case a.level0:
		return ks
	}
	return alike(ks)
}

// intersect estimates the size of the intersection of k and the sketches of the next argument, and their
// similarity. Of more than maxIntersected sketches all need the same minhash bits.
func (k *sketch) intersect(a *arguments) (common, similarity float64, code uint8) {
	peek := *a
	if others := peek.sketches(); !peek.bad && !a.level0 && len(others) >= maxIntersected {
		switch minhash := alike(others)[0].minhash; {
		case minhash == 0:
			return 0, 0, Parameter
		case minhash != k.minhash:
			return 0, 0, a.cause.fail(NotApplicable, SubMinhashMismatch)
		}
	}
	if a.level13 {
		common, all, code := intersection(k.with(a))
		return common, common / all, code
	}
	others := a.sketches()
	if a.bad {
		return 0, 0, Parameter
	}
	common, similarity = overlap(append(others, k))
	return common, similarity, OK
}

func hllUnion(k *sketch, a *arguments) (value, uint8) {
	all := union(k.with(a))
	if all == nil {
		return value{}, NotApplicable
	}
	return all.valueAt(a.level0), OK
}

func hllUnionCount(k *sketch, a *arguments) (value, uint8) {
	all := union(k.with(a))
	if all == nil {
		return value{}, NotApplicable
	}
	return integer(all.countFor(a)), OK
}

func hllIntersectCount(k *sketch, a *arguments) (value, uint8) {
	common, _, code := k.intersect(a)
	return integer(int64(min(common, maxEstimate))), code
}

// hllSimilarity estimates the Jaccard index: the size of the intersection divided by that of the
// union.
func hllSimilarity(k *sketch, a *arguments) (value, uint8) {
	_, similarity, code := k.intersect(a)
	return float(similarity), code
}

// hllDescribe returns the list [index bits, minhash bits].
func hllDescribe(k *sketch, _ *arguments) (value, uint8) {
	list := appendHead(nil, kindList, 2, 0)
	return value{ParticleList, appendInteger(appendInteger(list, int64(k.index)), int64(k.minhash))}, OK
}

// hllMayContain returns 1 if all values of a list may have been added, else 0.
//
// Adding a value raises its register to a certain height, so a lower register proves that it was
// not added. False positives become more frequent as the sketch fills.
func hllMayContain(k *sketch, a *arguments) (value, uint8) {
	for _, v := range a.patterns() {
		if i, least := k.place(v); k.get(i) < least {
			return integer(0), OK
		}
	}
	return integer(1), OK
}

// hllChanges holds the operations that modify a sketch, by opcode. k is a private copy that they
// may change, or nil if the bin is missing. They return the sketch to store, which must be nil
// after a failure, and the write flags that they have read.
var hllChanges = [...]func(k *sketch, a *arguments) (after *sketch, result value, flags int64, code uint8){
	hllInit,
	hllAdd,
	hllSetUnion,
	hllRefreshCount,
	hllReduce,
}

// changeHLL executes a modifying operation; k is nil if the bin is missing. A nil after means that
// nothing is to be stored. writeNoFail excuses only the other flags; at level 0, every failure but
// Parameter.
func changeHLL(k *sketch, q *request) (after *sketch, result value, code uint8) {
	if q.number >= int64(len(hllChanges)) {
		return nil, value{}, Parameter
	}
	after, result, flags, code := hllChanges[q.number](k, &q.args)
	switch {
	case q.args.bad:
		return nil, value{}, Parameter
	case flags&(writeCreateOnly|writeUpdateOnly) == writeCreateOnly|writeUpdateOnly && !q.args.level0:
		return nil, value{}, Parameter
	case flags&writeNoFail != 0 && (code == BinExists || code == BinNotFound || code == NotApplicable && q.args.level0):
		return nil, value{}, OK
	}
	return after, result, code
}

// writable checks the write flags of an operation on k, which may be nil. All operations know
// writeCreateOnly and writeNoFail; others are the further flags that this one knows.
func (k *sketch) writable(flags, others int64) uint8 {
	if flags&^(writeCreateOnly|writeNoFail|others) != 0 {
		return Parameter
	}
	return writable(k != nil, flags, true)
}

// hllInit makes an empty sketch.
func hllInit(k *sketch, a *arguments) (*sketch, value, int64, uint8) {
	index, minhash, flags := a.integerOr(-1), a.integerOr(-1), a.integerOr(0)
	if code := k.writable(flags, writeUpdateOnly); code != OK {
		return nil, value{}, flags, code
	}
	fresh, code := k.like(a, index, minhash)
	return fresh, value{}, flags, code
}

// like returns an empty sketch with the given numbers of bits. A negative number, or an index of 0,
// means that of k. k may be nil, in which case index is required and minhash defaults to 0.
func (k *sketch) like(a *arguments, index, minhash int64) (*sketch, uint8) {
	wrong := Parameter
	if k != nil && (index < 0 || minhash < 0) || k == nil && index == -1 && !a.level0 {
		wrong = NotApplicable // it is not only the request's fault
	}
	switch {
	case k != nil && index <= 0:
		index = int64(k.index)
	case k == nil && minhash < 0:
		minhash = 0
	}
	if minhash < 0 {
		minhash = int64(k.minhash)
	}
	if index > maxIndex || minhash > maxMinhash {
		return nil, Parameter
	}
	fresh := newSketch(int(index), int(minhash))
	switch {
	case fresh == nil && index == -1 && wrong == NotApplicable:
		return nil, a.cause.fail(wrong, SubNoIndexBits)
	case fresh == nil:
		return nil, wrong
	}
	return fresh, OK
}

// hllAdd adds the values of a list, and returns how many registers have changed.
func hllAdd(k *sketch, a *arguments) (*sketch, value, int64, uint8) {
	values, index, minhash, flags := a.patterns(), a.integerOr(-1), a.integerOr(-1), a.integerOr(0)
	if code := k.writable(flags, 0); code != OK {
		return nil, value{}, flags, code
	}
	switch fresh, code := k.like(a, index, minhash); {
	case k != nil && code != Parameter && !a.level0: // the bits are only for a new sketch
	case code != OK:
		return nil, value{}, flags, code
	case k == nil:
		k = fresh
	case k.index != fresh.index || k.minhash != fresh.minhash:
		return nil, value{}, flags, NotApplicable
	}
	raised := int64(0)
	for _, v := range values {
		if k.raise(k.place(v)) {
			raised++
		}
	}
	return k, integer(raised), flags, OK
}

// hllSetUnion makes k the union of itself and others.
func hllSetUnion(k *sketch, a *arguments) (*sketch, value, int64, uint8) {
	ks, flags := a.sketches(), a.integerOr(0)
	if a.bad || len(ks) == 0 {
		return nil, value{}, flags, Parameter
	}
	if code := k.writable(flags, writeUpdateOnly|hllFold); code != OK {
		return nil, value{}, flags, code
	}
	if k != nil {
		ks = append(ks, k)
	}
	if !a.level0 {
		ks = alike(ks)
	}
	all := union(ks)
	switch {
	case all == nil:
		return nil, value{}, flags, NotApplicable
	case k == nil || flags&hllFold != 0:
	case all.index < k.index:
		return nil, value{}, flags, a.cause.fail(NotApplicable, SubFewerIndexBits)
	case all.minhash < k.minhash:
		return nil, value{}, flags, a.cause.fail(NotApplicable, SubFewerMinhash)
	}
	return all, value{}, flags, OK
}

// hllRefreshCount only returns the estimate, since no cached count is used.
func hllRefreshCount(k *sketch, a *arguments) (*sketch, value, int64, uint8) {
	if k == nil {
		return nil, value{}, 0, a.cause.fail(BinNotFound, SubNoSketch)
	}
	return nil, integer(k.countFor(a)), 0, OK
}

// hllReduce folds a sketch to fewer index bits.
func hllReduce(k *sketch, a *arguments) (*sketch, value, int64, uint8) {
	index := a.integer()
	switch {
	case a.bad || index < minIndex || index > maxIndex:
		return nil, value{}, 0, Parameter
	case k == nil:
		return nil, value{}, 0, a.cause.fail(BinNotFound, SubNoSketch)
	case k.minhash > 0:
		return nil, value{}, 0, a.cause.fail(NotApplicable, SubFoldMinhash)
	case index > int64(k.index):
		return nil, value{}, 0, a.cause.fail(NotApplicable, SubFoldIndexBits)
	}
	return k.as(int(index), 0), value{}, 0, OK
}
