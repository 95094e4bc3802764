package bins

import "errors"

// Aerospike rejects an expression that applies an operation to an operand of the wrong declared type. In the
// raft log, such an expression is valid and evaluates to unknown, so the check runs before a request is
// accepted.

var (
	errNotCollection = errors.New("the operand of a list or map operation must be a list or a map")
	errNotBlob       = errors.New("the operand of a bit operation must be a blob")
	errNotSketch     = errors.New("the operand of a HyperLogLog operation must be a HyperLogLog value")
	errInvalidFilter = errors.New("the expression is not valid")
	errNotBoolean    = errors.New("the filter is not a boolean expression")
)

// checkOperand returns an error if a call to module cannot take an operand of the given type.
func checkOperand(module int64, request []byte, is dataType) error {
	_, number := call(request)
	collection := is == typeList || is == typeMap
	switch {
	case is == typeUnknown, is == typeNil: // nil represents a missing value, which some operations create
	case collection && (module == moduleCDT || number == inPath):
	case module == moduleCDT:
		return errNotCollection
	case module == moduleBits && is != typeBytes:
		return errNotBlob
	case module == moduleHLL && is != typeHLL:
		return errNotSketch
	}
	return nil
}

// NewClientFilter is like NewFilter, for a filter that was just received from a client. In addition it checks
// the operand types. Every error corresponds to the result code Parameter.
func NewClientFilter(expression []byte) (*Filter, error) {
	c, valid := compile(expression, new(maxWork))
	switch {
	case !valid:
		return nil, errInvalidFilter
	case !c.isCondition():
		return nil, errNotBoolean
	case c.mistyped != nil:
		return nil, c.mistyped
	}
	return &Filter{c}, nil
}

// CheckOperands returns an error if the expression applies an operation to an operand of the wrong type. It
// does not report any other errors in the expression.
func CheckOperands(expression []byte) error {
	c, _ := compile(expression, new(maxWork))
	return c.mistyped
}

// CheckOps runs the check of CheckOperands on the expressions in a request's operations. As in Apply, all of
// them share one work budget.
func CheckOps(ops []Op) error {
	var s *scope // allocated lazily, since most requests have no expression
	for _, op := range ops {
		if !MayHavePatterns(op) || op.Code == OpTextRead || op.Code == OpTextModify {
			continue
		}
		if s == nil {
			s = &scope{left: maxWork, env: Env{Meter: new(Meter), checksConstants: true}}
		}
		if err := s.checkOp(op); err != nil {
			return err
		}
	}
	return nil
}

// checkOp checks the operand types in an expression operation or a path selection.
func (s *scope) checkOp(op Op) error {
	if op.Code == OpExpRead || op.Code == OpExpWrite {
		a := listed(op.Value)
		c, _ := s.compile(a.any())
		return c.mistyped
	}
	x, _ := newSelection(s, op.Value)
	return x.mistyped
}
