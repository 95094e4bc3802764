package auth

import (
	"fmt"

	"github.com/arionkv/arion/auth/acl"
)

// A onebox has no logins, but may listen beyond loopback. It can then tell its callers apart only by their addresses.

// outsideRights are the rights of a caller for whom Guard.IsOutside holds.
const outsideRights = acl.Read | acl.Write | acl.List | acl.Script

// ErrOutside refuses administration to a caller for whom Guard.IsOutside holds.
var ErrOutside = fmt.Errorf("%w: this onebox is administered only from its own machine or container, "+
	"unless it is started with --remote-admin or ARION_ONEBOX_REMOTE_ADMIN=true", acl.ErrRefused)

// Restricts reports whether the guard may refuse anything to the caller.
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
