// Package kvcode maps the errors and outcomes of kv to the codes that frames carry, and back.
// The protocol of Pegasus and the calls between our own servers share those frames.
package kvcode

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/rpc"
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

// ErrorOfCall classifies the error of a call through an rpc.Pool: the other server's refusal,
// kv.ErrNotLeader if it was never sent, and else kv.ErrTimeout, since the outcome is unknown.
func ErrorOfCall(err error) error {
	refused, answered := errors.AsType[*code.Error](err)
	switch {
	case err == nil || answered && ErrorOf(refused.Code) == nil:
		return err
	case answered:
		return ErrorOf(refused.Code)
	case errors.Is(err, rpc.ErrUnreachable):
		return fmt.Errorf("%w: %w", kv.ErrNotLeader, err)
	}
	return fmt.Errorf("%w: %w", kv.ErrTimeout, err)
}
