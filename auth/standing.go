package auth

import (
	"cmp"
	"slices"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/quota"
)

// standing is a caller's effective rights and quota under one version of the rules. It is cached in
// the Caller, so that a check only scans a short list.
type standing struct {
	acl.Effective
	rules  *acl.Rules
	meter  *quota.Meter // nil: no rate is limited
	lapsed bool         // see Guard.Lapsed
}

// standingOf returns the caller's current rights. The cached result is used until the rules are
// replaced, which a pointer comparison detects, the provider's token expires, or the meter is
// retired. Concurrent requests may each recompute it, which is harmless.
func (g *Guard) standingOf(c *Caller) *standing {
	rules := g.rules()
	if s := c.standing.Load(); s != nil && s.rules == rules && (s.lapsed || !c.expired.Load()) && !s.meter.Retired() {
		return s
	}
	g.sweep(time.Now())
	s := c.standingUnder(rules)
	s.meter = g.usage.meter(s.User, s.Quota)
	c.standing.Store(s)
	return s
}

func (c *Caller) standingUnder(r *acl.Rules) *standing {
	s := &standing{rules: r}
	s.User = cmp.Or(c.name, acl.Anonymous)
	if r == nil || c.barred {
		return s
	}
	if c.name == "" {
		s.User = r.Owner(c.from)
	}
	s.lapsed = c.expired.Load() || c.token != "" && !slices.Contains(r.Users[c.name].Tokens, c.token) ||
		c.provider != nil && *c.provider != r.OIDC
	if c.passwordChanged(r.PasswordOf(c.name)) {
		s.lapsed = true
	}
	if number, exists := acl.NumberOf(r, c.name); exists && c.number != nil && *c.number != number {
		s.lapsed = true
	}
	if !s.lapsed {
		s.Effective = r.Effective(s.User, c.groups, c.from)
	}
	return s
}

// MayRename returns a *Refusal if a table's new name would let the caller read or write more of it than the old one.
func (g *Guard) MayRename(c *Caller, oldName, newName string) error {
	if !g.On() || c == nil || c.mayAll() {
		return nil
	}
	if gained := g.rules().Gains(g.Name(c), c.groups, c.from, oldName, newName); gained != 0 {
		return &acl.Refusal{User: g.Name(c), Want: gained, Table: oldName}
	}
	return nil
}
