package object

import "encoding/binary"

// Fault says why an operation has changed nothing. The numbers are sent between servers.
type Fault uint8

// The faults.
const (
	None       Fault = iota
	WrongType        // a string operation on fields, or the reverse
	NotInteger       // the stored value is none
	NotFloat         // the stored value, or what is to be added, is no number
	Overflow         // the sum does not fit
	TooLarge         // the value would exceed Env.MaxValue
	TooMuch          // MaxResults or MaxWork would be exceeded
	Unnamed          // a field needs a name and a hash key that are not empty
	Changed          // see Guard
	Malformed        // the encoded results are damaged
)

// Kind is the type of a Result. The numbers are sent between servers.
type Kind uint8

// The kinds. Each is followed by the bytes named here.
const (
	Nil     Kind = iota // none
	Integer             // a varint
	Text                // a length as a uvarint, and the bytes
	Array               // a count as a u32, and that many results that are no arrays
	Failure             // a Fault
)

// Result is the result of an operation, or an element of one.
type Result struct {
	Kind  Kind
	Fault Fault
	Int   int64  // the integer, or the number of elements that follow
	Text  []byte // aliases the encoded results
}

// Results reads encoded results in order.
type Results []byte

// Next takes the next result. The elements of an Array follow it.
func (r *Results) Next() Result {
	if b := *r; len(b) > 0 {
		if res, rest, ok := cutResult(Kind(b[0]), b[1:]); ok {
			*r = rest
			return res
		}
	}
	*r = nil
	return Result{Kind: Failure, Fault: Malformed}
}

// Cut takes the next result together with its elements, and returns them as they are encoded.
func (r *Results) Cut() (encoded []byte, f Fault) {
	before := *r
	first := r.Next()
	for n := first.Int; first.Kind == Array && n > 0; n-- {
		r.Next()
	}
	return before[:len(before)-len(*r)], first.Fault
}

func cutResult(kind Kind, b []byte) (res Result, rest []byte, ok bool) {
	switch res.Kind = kind; {
	case kind == Nil:
		return res, b, true
	case kind == Integer:
		var n int
		res.Int, n = binary.Varint(b)
		return res, b[max(n, 0):], n > 0
	case kind == Text:
		res.Text, rest, ok = cutString(b)
		return res, rest, ok
	case kind == Array && len(b) >= 4:
		res.Int = int64(binary.BigEndian.Uint32(b))
		return res, b[4:], res.Int <= int64(len(b)-4)
	case kind == Failure && len(b) >= 1:
		res.Fault = Fault(b[0])
		return res, b[1:], true
	}
	return res, nil, false
}

// results encodes the results of a Run.
type results struct {
	b     []byte
	limit int
}

func (o *results) full() bool      { return len(o.b) > o.limit }
func (o *results) null()           { o.b = append(o.b, byte(Nil)) }
func (o *results) integer(n int64) { o.b = binary.AppendVarint(append(o.b, byte(Integer)), n) }
func (o *results) text(s []byte)   { o.b = appendString(append(o.b, byte(Text)), s) }
func (o *results) fault(f Fault)   { o.b = append(o.b, byte(Failure), byte(f)) }

func (o *results) truth(yes bool) {
	if yes {
		o.integer(1)
	} else {
		o.integer(0)
	}
}

// value gives a stored value as op asks for it.
func (o *results) value(op *Op, rec Record, found bool) {
	switch {
	case !found:
		o.null()
	case op.has(Lengths):
		o.integer(int64(len(rec.Value)))
	default:
		o.text(rec.Value)
	}
}

// beginArray returns the place that endArray needs.
func (o *results) beginArray() int {
	o.b = append(o.b, byte(Array), 0, 0, 0, 0)
	return len(o.b) - 4
}

func (o *results) endArray(place, count int) { binary.BigEndian.PutUint32(o.b[place:], uint32(count)) }
