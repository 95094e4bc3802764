// Package kvcode maps the errors and outcomes of kv to the codes that frames carry, and back.
// The protocol of Pegasus and the calls between our own servers share those frames.
package kvcode

import (
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv"
)

// codes is what the header of a reply says of each class of errors.
var codes = map[error]code.Code{
	kv.ErrNotLeader: code.InvalidState,
	kv.ErrBusy:      code.Busy,
	kv.ErrTimeout:   code.Timeout,
	kv.ErrForeign:   code.ParentPartitionMisused,
	kv.ErrTooLarge:  code.InvalidData,
	kv.ErrForbidden: code.ACLDeny,
	kv.ErrDenied:    code.OperationDisabled,
	kv.ErrNoSpace:   code.DiskInsufficient,
	kv.ErrInvalid:   code.InvalidParameters,
	kv.ErrUnknown:   code.ObjectNotFound,
	kv.ErrOutdated:  code.InvalidVersion,
}

// ErrorOf is the class of errors that CodeOf gives a code for; nil if there is none.
func ErrorOf(c code.Code) error {
	for class, of := range codes {
		if of == c {
			return class
		}
	}
	return nil
}

// CodeOf is the code that tells a client of an error; code.Unknown if there is none
// that fits. An error may carry one already.
func CodeOf(err error) code.Code {
	if c, ok := codes[kv.Class(err)]; ok {
		return c
	}
	return code.Of(err)
}
