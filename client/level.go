package client

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/release"
)

// blameLevel amends the error of a write to a cluster of the last release that has not been finalized. Its servers
// reject a write of a higher level with the same code as a malformed one, and the client cannot tell which it was.
func (c *pendingCall) blameLevel(err error) {
	if !c.op.write || c.snap == nil || c.snap.Level == 0 || c.snap.Level >= release.Minimum || c.wrongModel() != nil {
		return
	}
	e, ok := errors.AsType[*Error](err)
	if ok && e.Code == code.InvalidParameters {
		e.Cause = fmt.Errorf("the cluster is at release level %d, but this client expects level %d: "+
			"upgrade all servers, then run cluster finalize", c.snap.Level, release.Minimum)
	}
}
