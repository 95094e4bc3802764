package client

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/code"
)

// blameLevel amends the error of a write that the cluster's release level does not support. Servers reject such a write
// with the same code as a malformed one.
func (c *pendingCall) blameLevel(err error) {
	if c.level == 0 || c.snap == nil || levelOf(c.snap) >= c.level || c.wrongModel() != nil {
		return
	}
	e, ok := errors.AsType[*Error](err)
	if ok && e.Code == code.InvalidParameters {
		e.Kind = ErrNotSupported
		e.Cause = levelTooLow("this write", c.level, levelOf(c.snap))
	}
}

func levelTooLow(what string, needed, actual int32) error {
	return fmt.Errorf("%s needs release level %d, but the cluster is at level %d: "+
		"upgrade all servers, then run cluster finalize", what, needed, actual)
}
