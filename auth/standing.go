package auth

import (
	"cmp"
	"slices"
	"time"

	"github.com/arionkv/arion/auth/cert"
)

// standing is a caller's effective rights and quota under one version of the rules. It is cached in
// the Caller, so that a check only scans a short list.
type standing struct {
	rules  *Rules
	name   string
	grants []grant
	quota  Quota
	meter  *Meter // nil: no rate is limited
	lapsed bool   // the caller's token was dropped or has expired
	fenced bool   // a role gives nothing, because of the caller's address
}

// grant is a Granted with its role resolved to rights and its patterns parsed.
type grant struct {
	tables, part pattern
	rights       Rights
}

// standingOf returns the caller's current rights. The cached result is used until the rules are
// replaced, which a pointer comparison detects, the provider's token expires, or the meter is
// retired. Concurrent requests may each recompute it, which is harmless.
func (g *Guard) standingOf(c *Caller) *standing {
	rules := g.rules()
	if s := c.standing.Load(); s != nil && s.rules == rules && (s.lapsed || !c.expired.Load()) && !s.meter.isRetired() {
		return s
	}
	g.sweep(time.Now())
	s := rules.standingOf(c)
	s.meter = g.usage.meter(s.name, s.quota)
	c.standing.Store(s)
	return s
}

// standingOf collects the grants of the caller's user and groups. A role that is not allowed from
// the caller's address gives no rights, but its quota still counts.
func (r *Rules) standingOf(c *Caller) *standing {
	s := &standing{rules: r, name: cmp.Or(c.name, Anonymous)}
	if r == nil || c.barred {
		return s
	}
	if c.name == "" {
		s.name = r.owner(c.from)
	}
	s.lapsed = c.expired.Load() || c.token != "" && !slices.Contains(r.Users[c.name].Tokens, c.token) ||
		c.provider != nil && *c.provider != r.OIDC
	if s.lapsed {
		return s
	}
	for _, name := range append([]string{s.name}, c.groups...) {
		for _, granted := range r.Users[name].Grants {
			role, _ := r.Role(granted.Role)
			s.quota = s.quota.join(role.Quota)
			if role.reachableFrom(c.from) {
				s.add(granted, role)
			} else {
				s.fenced = true
			}
		}
	}
	return s
}

// standingOfUser is that of a user at an address which all roles allow.
func (r *Rules) standingOfUser(name string) *standing {
	s := &standing{name: name}
	if r != nil {
		for _, granted := range r.Users[name].Grants {
			role, _ := r.Role(granted.Role)
			s.quota = s.quota.join(role.Quota)
			s.add(granted, role)
		}
	}
	return s
}

// add resolves one grant. A privilege of the role applies only where its own patterns overlap those
// of the grant.
func (s *standing) add(g Granted, role Role) {
	tables, part := patternOf(g.Tables), patternOf(g.Part)
	if role.Rights != 0 {
		s.grants = append(s.grants, grant{tables, part, role.Rights})
	}
	for _, p := range role.Privileges {
		tables, someTable := tables.intersect(patternOf(p.Tables))
		part, somePart := part.intersect(patternOf(p.Part))
		if someTable && somePart {
			s.grants = append(s.grants, grant{tables, part, AerospikeRoles[p.Name]})
		}
	}
}

// on returns the rights that hold on all of a table, and those that hold on at least a part of it.
// The table "" is the cluster, on which a grant for a part gives nothing. On a table,
// such a grant gives no more than List and partRights, whatever its role.
func (s *standing) on(table string) (whole, some Rights) {
	for i := range s.grants {
		switch g := &s.grants[i]; {
		case !fits(g.tables, table):
		case g.part.text == "":
			whole |= g.rights
		case table != "":
			some |= g.rights & partRights
			whole |= g.rights & List // a table cannot be listed in part
		}
	}
	return whole, whole | some
}

// partRights are those that make sense on a part. Drop truncates a set.
const partRights = Read | Write | Drop

// parts returns where in the table the wanted rights hold, and false if they are certain to hold
// nowhere. The rights may come from grants on different parts, so Parts.Has has the last word.
func (s *standing) parts(want Rights, table string) (_ Parts, ok bool) {
	whole, some := s.on(table)
	if whole&want == want {
		return Parts{}, some != 0
	}
	return Parts{s, table, want}, some&want == want
}

// May reports whether a user has all these rights on the cluster, on a table, or on one hash key,
// set or key of it. The address lists of roles are taken to be met.
func (r *Rules) May(user string, want Rights, table, part string) bool {
	parts, ok := r.standingOfUser(user).parts(want, table)
	return user == cert.Root || ok && parts.Has([]byte(part))
}

// QuotaOf is what the roles of a user add up to.
func (r *Rules) QuotaOf(user string) Quota { return r.standingOfUser(user).quota }
