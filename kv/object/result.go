package object

import "encoding/binary"

// Fault is the reason why an operation failed without changing anything. The values are sent between servers
// and must not change.
type Fault uint8

// The values of Fault.
const (
	None       Fault = iota
	WrongType        // a string operation on fields, or vice versa
	NotInteger       // the stored value is not an integer
	NotFloat         // the stored value or the increment is not a number
	Overflow         // the sum is out of range
	TooLarge         // the value would exceed Env.MaxValue
	TooMuch          // MaxResults or MaxWork would be exceeded
	Unnamed          // a field needs a non-empty name and a non-empty hash key
	Changed          // see Guard
	Malformed        // the encoded results are corrupt
)

// IsLimit reports whether f comes from a limit of Arion, so that Redis would have carried out the operation.
func (f Fault) IsLimit() bool { return f == TooLarge || f == TooMuch || f == Unnamed }

// Kind is the type of a Result. The values are sent between servers and must not change.
type Kind uint8

// The kinds of Result. Each comment describes the bytes that follow the kind in the encoding.
const (
	Nil     Kind = iota // nothing
	Integer             // a varint
	Text                // a uvarint length, then the bytes
	Array               // a u32 count, then that many non-array results
	Failure             // a Fault
)

// Result is the result of an operation, or one element of an array result.
type Result struct {
	Kind  Kind
	Fault Fault
	Int   int64  // the integer, or the number of elements that follow
	Text  []byte // shares memory with the encoded results
}

// Results is a sequence of encoded results, which its methods consume in order.
type Results []byte

// Next consumes and returns the next result. After an Array, the following calls return its elements.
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

// Cut consumes the next result, including the elements of an array, and returns it in encoded form.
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

// value appends a stored value, or its length if op has the flag Lengths. It appends nil if found is false.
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

// beginArray starts an array, and returns the offset of its count, which must be passed to endArray.
func (o *results) beginArray() int {
	o.b = append(o.b, byte(Array), 0, 0, 0, 0)
	return len(o.b) - 4
}

func (o *results) endArray(place, count int) { binary.BigEndian.PutUint32(o.b[place:], uint32(count)) }
