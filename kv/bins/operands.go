package bins

import "errors"

// Aerospike refuses an expression that applies an operation to an operand of the wrong declared type. In the raft log
// such an expression is valid and evaluates to unknown, so the check is made before a request is accepted.

var (
	errNotCollection = errors.New("the operand of a list or map operation must be a list or a map")
	errNotBlob       = errors.New("the operand of a bit operation must be a blob")
	errNotSketch     = errors.New("the operand of a HyperLogLog operation must be a HyperLogLog value")
	errInvalidFilter = errors.New("the expression is not valid")
	errNotBoolean    = errors.New("the filter is not a boolean expression")
)

// checkOperand returns an error if no value of type is can be the operand of a call to module.
func checkOperand(module int64, request []byte, is dataType) error {
	_, number := call(request)
	collection := is == typeList || is == typeMap
	switch {
	case is == typeUnknown, is == typeNil: // nil stands for a missing value, which some operations create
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

// NewClientFilter is NewFilter for a filter that a client has just sent. It also checks the types of operands. Every
// error stands for the result Parameter.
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

// CheckOperands returns an error if an expression applies an operation to an operand of the wrong type. It does not
// report other faults.
func CheckOperands(expression []byte) error {
	c, _ := compile(expression, new(maxWork))
	return c.mistyped
}

// CheckOps is CheckOperands for the expressions in the operations of a request. Like Apply, it has one budget for all
// of them.
func CheckOps(ops []Op) error {
	var s *scope // most requests have no expression
	for _, op := range ops {
		if !MayHavePatterns(op) || op.Code == OpTextRead || op.Code == OpTextModify {
			continue
		}
		if s == nil {
			s = &scope{left: maxWork, env: Env{Meter: new(Meter)}}
		}
		if err := s.checkOp(op); err != nil {
			return err
		}
	}
	return nil
}

// checkOp checks an operation that is an expression or a selection.
func (s *scope) checkOp(op Op) error {
	if op.Code == OpExpRead || op.Code == OpExpWrite {
		a := listed(op.Value)
		c, _ := s.compile(a.any())
		return c.mistyped
	}
	x, _ := newSelection(s, op.Value)
	return x.mistyped
}
