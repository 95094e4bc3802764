package aerospike

import (
	"errors"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
)

// Requests can take far more memory than they have bytes: a row of a batch repeats the one
// before it with a single flag, and a short operation returns a large bin. Both are taken
// from the budget before they are made.
const (
	// freeBytes for each command are not counted.
	freeBytes = 4 << 10
	// opBytes is about the memory of an operation or a result, beside its value.
	opBytes = 48
	// filterFactor is how many times larger an expression may be once it is compiled.
	filterFactor = 32
	// groupBytes of the budget end a group of rows before there are rowsAtOnce.
	groupBytes = 1 << 20
)

// affordRequest takes the memory for a message with its filter, once they are taken apart.
// Sessions without a connection only repeat requests that were let in.
func (s *session) affordRequest(m *aerospike.Message, filter []byte) error {
	n := opBytes*int(m.OpCount) + filterFactor*len(filter)
	if n <= freeBytes || s.nc == nil || s.afford(n) {
		return nil
	}
	return s.memoryError(0, n)
}

var (
	errNoMemory  = errors.New("not enough memory for the request; retry it")
	errNeverFits = errors.New("the request needs more memory than this server allows for one request; " +
		"use a shorter expression or fewer operations, or raise node.memory")
)

// memoryError explains why a request was denied n bytes, while it held s.owed and reserved bytes.
func (s *session) memoryError(reserved int64, n int) error {
	if s.front.budget.FitsWhenIdle(s.owed.Load()+reserved, int64(n), true) {
		return errNoMemory
	}
	return errNeverFits
}

// affordAnswer reserves memory for the results in o, less the taken bytes that the gate has already
// charged.
func (s *session) affordAnswer(o *kv.Operated, taken int) bool {
	n := -taken
	for i := range o.Results {
		n += opBytes + len(o.Results[i].Value)
	}
	return n <= freeBytes || s.afford(n)
}
