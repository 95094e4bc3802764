package acl

import (
	"net/netip"
	"slices"

	"github.com/arionkv/arion/auth/cert"
)

// Effective is what the grants of a user add up to under one version of the rules, in a form that is
// quick to check. The zero Effective has no rights.
type Effective struct {
	User   string
	Quota  Quota
	Fenced bool // a role gives nothing, because of the caller's address
	grants []grant
}

// Effective collects the grants of a user and its groups. A role that is not allowed from the
// caller's address gives no rights, but its quota still counts.
func (r *Rules) Effective(user string, groups []string, from netip.Addr) Effective {
	return r.collect(user, groups, func(role Role) bool { return role.reachableFrom(from) })
}

// ofUser is Effective for an address that all roles allow.
func (r *Rules) ofUser(name string) *Effective {
	return new(r.collect(name, nil, func(Role) bool { return true }))
}

func (r *Rules) collect(user string, groups []string, allowed func(Role) bool) Effective {
	s := Effective{User: user}
	if r == nil {
		return s
	}
	for _, name := range append([]string{user}, groups...) {
		for _, granted := range r.Users[name].Grants {
			role, _ := r.Role(granted.Role)
			s.Quota = s.Quota.join(role.Quota)
			if allowed(role) {
				s.add(granted, role)
			} else {
				s.Fenced = true
			}
		}
	}
	return s
}

// Anywhere reports whether one grant includes all the wanted rights, whichever tables it covers.
func (s *Effective) Anywhere(want Rights) bool {
	return slices.ContainsFunc(s.grants, func(held grant) bool { return held.rights&want == want })
}

// grant is a Granted with its role resolved to rights and its patterns parsed.
type grant struct {
	tables, part pattern
	rights       Rights
}

// add resolves one grant. A privilege of the role applies only where its own patterns overlap those
// of the grant.
func (s *Effective) add(g Granted, role Role) {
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
// such a grant gives no more than tableRights and partRights, whatever its role.
func (s *Effective) on(table string) (whole, some Rights) {
	for i := range s.grants {
		switch g := &s.grants[i]; {
		case !fits(g.tables, table):
		case g.part.text == "":
			whole |= g.rights
		case table != "":
			some |= g.rights & partRights
			whole |= g.rights & tableRights
		}
	}
	return whole, whole | some
}

// partRights are those that make sense on a part. Drop truncates a set.
const partRights = Read | Write | Drop

// tableRights concern no part, so a grant on any part gives them on the table. A script still needs Read or Write on
// each of its keys.
const tableRights = List | Script

// Parts returns where in the table the wanted rights hold, and false if they are certain to hold
// nowhere. The rights may come from grants on different parts, so Parts.Has has the last word.
func (s *Effective) Parts(want Rights, table string) (_ Parts, ok bool) {
	whole, some := s.on(table)
	if whole&want == want {
		return Parts{}, some != 0
	}
	return Parts{s, table, want}, some&want == want
}

// Gains returns the rights to read and write that a user would newly have, on any part of a table, if the table
// changed its name. The user may go on from this address, or from one that all roles allow.
func (r *Rules) Gains(user string, groups []string, from netip.Addr, oldName, newName string) Rights {
	here := r.Effective(user, groups, from)
	anywhere := r.collect(user, groups, func(Role) bool { return true })
	return here.gains(oldName, newName) | anywhere.gains(oldName, newName)
}

func (s *Effective) gains(oldName, newName string) (gained Rights) {
	for _, g := range s.grants {
		if !fits(g.tables, newName) {
			continue
		}
		rights := g.rights & (Read | Write)
		for _, held := range s.grants {
			if fits(held.tables, oldName) && held.part.covers(g.part) {
				rights &^= held.rights
			}
		}
		gained |= rights
	}
	return gained
}

// May reports whether a user has all these rights on the cluster, on a table, or on one hash key,
// set or key of it. The address lists of roles are taken to be met.
func (r *Rules) May(user string, want Rights, table, part string) bool {
	parts, ok := r.ofUser(user).Parts(want, table)
	return user == cert.Root || ok && parts.Has([]byte(part))
}

// QuotaOf is what the roles of a user add up to.
func (r *Rules) QuotaOf(user string) Quota { return r.ofUser(user).Quota }

// LostOnPart returns those of the rights that a grant on a part of a table does not give.
func (r Rights) LostOnPart() Rights { return r &^ (partRights | tableRights) }
