package bins

// A series is a sequence of operations that each write one entry of the same map, such as the increments of many
// counters. Decoding and encoding the map for each of them would take quadratic time, so the map stays decoded until
// the series ends. The results and the charges to the budget must equal those of callCDT, because they decide the
// outcome of log entries.
type series struct {
	*collection // nil unless a series is in progress
	bin         string
	size        int // of the encoded map
}

// writesOneEntry reports whether q adds, puts, replaces, increments or decrements one entry of a bin's own map.
func (q *request) writesOneEntry() bool {
	switch q.number {
	case 65, 67, 69, 73, 74:
		return !q.args.bad && len(q.path) == 0
	}
	return false
}

// execute runs op, as part of a series if possible. follows says that the previous operation has modified a
// collection in the same bin.
func (r *run) execute(op *Op, follows bool) (value, uint8) {
	if follows && op.Code == OpCDTModify {
		if q := r.parse(op.Value); q.writesOneEntry() && r.rec.get(op.Name).particle == ParticleMap {
			return r.continueSeries(op.Name, &q)
		}
	}
	r.endSeries()
	return operations[op.Code](r, op)
}

// continueSeries runs q on the map in a bin, and begins a series if none is in progress.
func (r *run) continueSeries(bin string, q *request) (result value, code uint8) {
	s := &r.series
	if s.collection == nil {
		v := r.rec.get(bin)
		s.collection, code = r.open(v, kindMap)
		if code != OK {
			return value{}, code
		}
		s.bin, s.size = bin, len(v.data)
	} else if !r.left.spend(openingCost(s.size, 2*len(s.keys))) {
		return value{}, Parameter
	}
	result, code = cdtOps[q.number].run(s.collection, &q.args)
	if code != OK {
		return value{}, code
	}
	var head [maxHead]byte
	size := len(appendHead(head[:0], kindMap, len(s.keys), s.flags)) + s.elementBytes
	r.left.spend(perNewByte * max(0, size-s.size))
	r.rec.live += size - s.size
	s.size = size
	return result, OK
}

// endSeries stores the map of the series in progress, if any, in its bin.
func (r *run) endSeries() {
	if s := r.series; s.collection != nil {
		live := r.rec.live // already counts the map's new size
		r.rec.set(s.bin, s.value())
		r.rec.live, r.series = live, series{}
	}
}
