package auth

import (
	"fmt"

	"github.com/arionkv/arion/auth/acl"
)

// A onebox has no authentication, but may listen on addresses other than loopback. In that case it can
// distinguish callers only by their addresses.

// outsideRights are the rights of a caller whose address Guard.IsOutside reports as external.
const outsideRights = acl.Read | acl.Write | acl.List | acl.Script

// ErrOutside is returned for an administrative request from a caller whose address Guard.IsOutside reports as
// external.
var ErrOutside = fmt.Errorf("%w: this onebox accepts administrative requests only from its own host or container, "+
	"unless it is started with --remote-admin or ARION_ONEBOX_REMOTE_ADMIN=true", acl.ErrRefused)

// Restricts reports whether any access control applies to the caller.
func (g *Guard) Restricts(c *Caller) bool { return g.On() || g.isOutsider(c) }

func (g *Guard) isOutsider(c *Caller) bool {
	return g != nil && !g.on && g.IsOutside != nil && c != nil && c.from.IsValid() && g.IsOutside(c.from)
}

func (g *Guard) checkOutsider(c *Caller, want acl.Rights) error {
	if want&^outsideRights != 0 && g.isOutsider(c) {
		return ErrOutside
	}
	return nil
}
