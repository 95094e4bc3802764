package bins

// budget is how much work one request may still make, in nanoseconds or so. All replicas repeat
// that work while later writes wait, and again after a restart.
//
// Paths run an expression for each element, and variables keep results. So whatever takes more time
// or memory than its own bytes in the request explain must be paid for, also when it fails. The
// prices decide outcomes: changing one changes what a log entry means.
type budget int

// maxWork is the budget of one request. Work is counted rather than timed so that all replicas give
// up at exactly the same point.
const maxWork budget = 1 << 28

// The prices. Copying or comparing a byte costs 1.
const (
	perNewByte      = 4       // by which a value grows
	perCheckedByte  = 8       // of a value that an expression gives to be stored
	perArgumentByte = 16      // of arguments that are read again for each element
	perTextByte     = 32      // of text, which some operations look up in Unicode's tables
	perGeoByte      = 100     // of GeoJSON that is parsed
	perElement      = 128     // that is sorted, made or compiled
	perPower        = 1 << 15 // or logarithm, see float.go
	perWideClass    = 1 << 21 // see wideClass
)

// openingCost is the price of decoding a collection of the given size. A map's keys count as elements.
func openingCost(bytes, elements int) int { return bytes + 16*elements }

// spend charges work and reports whether the budget covered it. An overdrawn budget stays
// overdrawn, so the check can be left to a later call. A nil budget is unlimited.
func (b *budget) spend(work int) bool {
	if b == nil {
		return true
	}
	*b -= budget(work)
	return !b.exhausted()
}

func (b *budget) exhausted() bool { return *b < 0 }

// storable converts the result of an expression to a value for a bin or element. It has to be
// validated like one from a client, since literals may contain wildcards, unsorted maps or invalid
// GeoJSON.
func (s *scope) storable(o operand) (value, uint8) {
	price := perCheckedByte
	if o.is == typeGeo {
		price = perGeoByte
	}
	if !s.left.spend(price * len(o.data)) {
		return value{}, Parameter
	}
	return s.checked(o.value())
}
