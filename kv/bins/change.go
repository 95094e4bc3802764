package bins

import "math"

// What operations that change values have in common.

// Write flags shared by the operations on maps, bits, sketches and text. In a map the first two
// apply to each key, and elsewhere to the value as a whole. Lists have their own; see listUnique.
const (
	writeCreateOnly = 1
	writeUpdateOnly = 2
	writeNoFail     = 4 // do nothing instead of failing
)

// writable checks the flags writeCreateOnly and writeUpdateOnly against whether the bin exists.
// makes says that the operation is able to create it.
func writable(exists bool, flags int64, makes bool) uint8 {
	switch {
	case exists && flags&writeCreateOnly != 0:
		return BinExists
	case !exists && (!makes || flags&writeUpdateOnly != 0):
		return BinNotFound
	}
	return OK
}

// create is called before something is added to a list or map. If there was none, there
// is now, with this order.
func (c *collection) create(order int64) {
	if c.absent {
		c.absent, c.flags = false, orderFlags(c.kind, order)
	}
}

// setOrder changes the order flags of a collection, and creates an empty one if there is none. A
// list that becomes ordered is sorted; its former order cannot be restored.
func setOrder(c *collection, a *arguments) (value, uint8) {
	order := a.integer()
	if a.bad {
		return value{}, Parameter
	}
	c.absent, c.flags = false, orderFlags(c.kind, order)
	c.sort()
	return value{}, OK
}

func clearAll(c *collection, _ *arguments) (value, uint8) {
	c.keys, c.values, c.ranks = nil, nil, nil
	return value{}, OK
}

var packedOne = []byte{1}

// amount reads the number that an increment adds. Nil means 1.
func (a *arguments) amount() []byte {
	by := a.any()
	if next(by).kind == kindNil && !a.level13 {
		return packedOne
	}
	return by
}

// plus returns a number inside a list or map plus or minus another one. It keeps its
// type: an integer loses the fraction of what is added. Where there was none, a is nil.
func plus(a, b []byte, minus bool) ([]byte, uint8) {
	x, y := next(a), next(b)
	if a == nil {
		x = head{kind: y.kind}
	}
	switch {
	case !x.isNumber() || !y.isNumber():
		return nil, Parameter
	case x.kind == kindFloat && minus:
		return appendFloat(nil, x.float()-y.float()), OK
	case x.kind == kindFloat:
		return appendFloat(nil, x.float()+y.float()), OK
	case minus:
		return appendInteger(nil, x.integer()-y.integer()), OK
	}
	return appendInteger(nil, x.integer()+y.integer()), OK
}

func (h *head) isNumber() bool { return h.kind == kindInteger || h.kind == kindFloat }

// integer returns a number without its fraction.
func (h *head) integer() int64 {
	if h.kind == kindFloat {
		return truncated(math.Float64frombits(h.number))
	}
	return int64(h.number)
}

func (h *head) float() float64 {
	if h.kind == kindFloat {
		return math.Float64frombits(h.number)
	}
	return float64(int64(h.number))
}

// truncated rounds towards zero. NaN and numbers out of range become the least integer, as on x86.
// Go leaves their conversion to the processor, so replicas on ARM would otherwise differ.
func truncated(f float64) int64 {
	if f >= -1<<63 && f < 1<<63 {
		return int64(f)
	}
	return math.MinInt64
}
