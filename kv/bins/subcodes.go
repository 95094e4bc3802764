package bins

// Subcodes refine a result code, and are numbered by the protocol. A number has a meaning only together with its result
// code. They are part of a write's outcome, so changing where one is reported needs a release level.

// The subcodes of Parameter.
const (
	SubBitOffset     uint8 = 2
	SubBitSize       uint8 = 3
	SubResize        uint8 = 4
	SubBinCount      uint8 = 5
	SubTextArguments uint8 = 6
	SubTextOperation uint8 = 7
	SubTextPath      uint8 = 8
	SubPattern       uint8 = 10
)

// SubNoSketch is the subcode of BinNotFound for an operation that cannot create a sketch.
const SubNoSketch uint8 = 1

// The subcodes of NotApplicable.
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

// SubUTF8 is a subcode of both Parameter, for an argument, and NotApplicable, for a bin.
const SubUTF8 uint8 = 11

// Status is a result code with its subcode, which is 0 if there is none.
type Status struct{ Code, Subcode uint8 }

// fail records the cause of an operation's failure and returns code. The first cause is kept. s may be nil.
func (s *Status) fail(code, subcode uint8) uint8 {
	if s != nil && s.Code == OK {
		*s = Status{code, subcode}
	}
	return code
}

// of returns code with the recorded subcode. A cause that was recorded for another code has been superseded.
func (s *Status) of(code uint8) Status {
	if s.Code == code {
		return *s
	}
	return Status{Code: code}
}

// reject marks the arguments as malformed, for a reason that has a subcode.
func (a *arguments) reject(subcode uint8) {
	if !a.bad {
		a.bad = true
		a.cause.fail(Parameter, subcode)
	}
}
