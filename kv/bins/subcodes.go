package bins

// A subcode refines a result code. The protocol defines the numbers, and each is only meaningful together
// with its result code. Subcodes are part of a write's outcome, so any change to when one is reported
// requires a new release level.

// The subcodes that give a more specific reason for the result code Parameter.
const (
	SubBitOffset     uint8 = 2
	SubBitSize       uint8 = 3
	SubResize        uint8 = 4
	SubBinCount      uint8 = 5
	SubTextArguments uint8 = 6
	SubTextOperation uint8 = 7
	SubTextPath      uint8 = 8
	SubTextIndex     uint8 = 9
	SubPattern       uint8 = 10
)

// SubNoSketch is the subcode of BinNotFound for a HyperLogLog operation that cannot create a missing sketch.
const SubNoSketch uint8 = 1

// The subcodes that give a more specific reason for the result code NotApplicable.
const (
	SubIndex           uint8 = 1
	SubRank            uint8 = 2
	SubBoundedList     uint8 = 3
	SubNoIndexBits     uint8 = 4
	SubFewerIndexBits  uint8 = 5
	SubFewerMinhash    uint8 = 6
	SubFoldMinhash     uint8 = 7
	SubFoldIndexBits   uint8 = 8
	SubMinhashMismatch uint8 = 9
	SubConversion      uint8 = 10
	SubBase64          uint8 = 13
)

// SubUTF8 is the subcode for invalid UTF-8. It accompanies the result code Parameter if an argument is invalid,
// and the result code NotApplicable if the value of a bin is invalid.
const SubUTF8 uint8 = 11

// Status is a result code with its subcode, which is 0 if there is none.
type Status struct{ Code, Subcode uint8 }

// fail records the cause of an operation's failure, and returns code. Only the first cause is kept. s may be
// nil.
func (s *Status) fail(code, subcode uint8) uint8 {
	if s != nil && s.Code == OK {
		*s = Status{code, subcode}
	}
	return code
}

// The of method returns a Status with the given result code. The Status includes the subcode of s only if s has
// the same result code.
func (s *Status) of(code uint8) Status {
	if s.Code == code {
		return *s
	}
	return Status{Code: code}
}

// reject marks the arguments as malformed, and records subcode as the reason.
func (a *arguments) reject(subcode uint8) {
	if !a.bad {
		a.bad = true
		a.cause.fail(Parameter, subcode)
	}
}
