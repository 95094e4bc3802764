package client

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/release"
)

// blameLevel amends the error of a request to a cluster that has not been finalized. Its servers reject a request of a
// higher level with the same code as a malformed one. Below the minimum level, the client cannot tell which it was.
func (c *pendingCall) blameLevel(err error) {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Code != code.InvalidParameters || c.snap == nil || c.snap.Level == 0 || c.wrongModel() != nil {
		return
	}
	const advice = "upgrade all servers, then run cluster finalize"
	switch {
	case c.snap.Level < c.level:
		e.Kind = ErrNotSupported
		e.Cause = fmt.Errorf("this operation needs release level %d, but the cluster is at level %d: %s",
			c.level, c.snap.Level, advice)
	case c.op.write && c.snap.Level < release.Minimum:
		e.Cause = fmt.Errorf("the cluster is at release level %d, but this client expects level %d: %s",
			c.snap.Level, release.Minimum, advice)
	}
}
