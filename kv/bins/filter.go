package bins

import (
	"errors"
	"fmt"
)

// Filter is an expression that decides about records. It can be used by several
// goroutines.
type Filter struct{ when compiled }

// NewFilter compiles an encoded expression, which the Filter may alias. The code is Parameter if it
// is malformed or not boolean, and the request must then be refused before any record is read.
func NewFilter(expression []byte) (*Filter, uint8) { return NewFilterIn(expression, Env{}) }

// NewFilterIn is NewFilter for a write, with the rules and the Meter of env.
func NewFilterIn(expression []byte, env Env) (*Filter, uint8) {
	left := maxWork
	c, valid := compileIn(expression, &left, &env)
	env.Meter.addSpent(&left)
	if !valid || !c.isCondition() {
		return nil, Parameter
	}
	return &Filter{c}, OK
}

// Match reports whether the filter is true for the stored bins. An unknown result or an undecodable
// record does not match. Each call has a full budget of its own.
func (f *Filter) Match(stored []byte, env Env) bool {
	match, _ := f.Decide(stored, env)
	return match
}

var errTooMuchWork = errors.New("it exceeds the limit on work for one record")

// Decide is like Match, but returns an error if the result is unknown and the cause may lie in the filter rather
// than the record: its budget is exhausted, or one of its patterns was rejected.
func (f *Filter) Decide(stored []byte, env Env) (match bool, err error) {
	s := scope{env: env, left: maxWork}
	defer env.Meter.addSpent(&s.left)
	if !s.rec.decode(stored) {
		return false, nil
	}
	o := f.when.run(&s)
	if o.is == typeBool {
		return o.isTrue(), nil
	}
	return false, s.undecided()
}

// undecided returns an error if the evaluation has exhausted its budget or rejected a pattern.
func (s *scope) undecided() error {
	switch {
	case s.left.exhausted():
		return errTooMuchWork
	case s.patterns.rejected != nil:
		return fmt.Errorf("invalid regular expression: %w", s.patterns.rejected)
	}
	return nil
}

// Flags of an expression that is run as an operation, besides writeCreateOnly and writeUpdateOnly.
// None of them excuses a malformed expression or an exhausted budget.
const (
	expNilRemoves = 4  // a result of nil deletes the bin instead of failing
	expNoFail     = 8  // skip a write that the three lower flags do not allow
	expMayFail    = 16 // what is unknown is no error
)

// expRead returns the value of an expression: [expression, flags].
func (r *run) expRead(op *Op) (value, uint8) {
	o, _, code := r.evaluate(op)
	return o.value(), code
}

// evaluate compiles and runs the [expression, flags] of an operation. It sees what earlier
// operations of the request have written. An unknown result is NotApplicable without expMayFail.
func (r *run) evaluate(op *Op) (o operand, flags int64, code uint8) {
	a := listed(op.Value)
	c, valid := r.compile(a.any())
	flags = a.integerOr(0)
	if a.bad || !valid {
		return unknown, 0, Parameter
	}
	o = c.run(&r.scope)
	if o.is == typeUnknown && flags&expMayFail == 0 {
		return unknown, flags, NotApplicable
	}
	return o, flags, OK
}

// expWrite puts the value of an expression into a bin.
func (r *run) expWrite(op *Op) (value, uint8) {
	o, flags, code := r.evaluate(op)
	exists := r.rec.get(op.Name).particle != ParticleNone
	refusal := writable(exists, flags, true)
	if code != OK && (code != NotApplicable || refusal == OK || r.env.Level0) { // the flags come before the value
		return value{}, code
	}
	code = refusal
	if code == OK && o.is == typeNil && flags&expNilRemoves == 0 && (exists || r.env.level13()) {
		code = NotApplicable
	}
	switch {
	case code != OK && flags&expNoFail != 0, code == OK && o.is == typeUnknown:
		return value{}, OK
	case code != OK:
		return value{}, code
	}
	v, code := r.storable(o)
	if code == OK && (exists || v.particle != ParticleNone) {
		r.rec.set(op.Name, v)
	}
	return value{}, code
}
