package acl

import (
	"net/netip"
	"slices"

	"github.com/arionkv/arion/auth/cert"
)

// Effective holds the combined rights and quota of a user under one version of the rules, in a form that is
// fast to check. The zero value has no rights.
type Effective struct {
	User   string
	Quota  Quota
	Fenced bool // a granted role is disabled because it does not allow the caller's address
	grants []grant
}

// Effective combines the grants of a user and of the user's groups. A role that does not allow the caller's
// address contributes no rights, but its quota still applies.
func (r *Rules) Effective(user string, groups []string, from netip.Addr) Effective {
	return r.collect(user, groups, func(role Role) bool { return role.reachableFrom(from) })
}

// ofUser is like Effective, but ignores the address restrictions of roles.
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

// Anywhere reports whether any single grant includes all the wanted rights, regardless of which tables the
// grant covers.
func (s *Effective) Anywhere(want Rights) bool {
	return slices.ContainsFunc(s.grants, func(held grant) bool { return held.rights&want == want })
}

// grant is a Granted with its role resolved to rights and its patterns parsed.
type grant struct {
	tables, part pattern
	rights       Rights
}

// add resolves g and adds it to the grants. Each privilege of the role applies only where the privilege's
// patterns overlap the patterns of g.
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

// The on method returns two sets of rights for a table. The first set applies to the whole table, and the second
// set applies to at least a part of the table. A grant that is restricted to a part of a table gives at most
// tableRights and partRights, regardless of its role. The table name "" stands for the cluster, and a restricted
// grant gives no rights on the cluster.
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

// partRights are the rights that can be restricted to a part of a table. Drop is included because it allows
// truncating a set.
const partRights = Read | Write | Drop

// tableRights are not tied to particular keys, so a grant on any part of a table gives them on the whole
// table. A script still needs Read or Write on each key that it accesses.
const tableRights = List | Script

// Parts returns the parts of the table on which the user has all the wanted rights. If ok is false, there is no
// such part. Even if ok is true, there may be no such part, because the user may have each wanted right on a
// different part. Use Parts.Has to check a particular hash key, set name or key.
func (s *Effective) Parts(want Rights, table string) (_ Parts, ok bool) {
	whole, some := s.on(table)
	if whole&want == want {
		return Parts{}, some != 0
	}
	return Parts{s, table, want}, some&want == want
}

// Gains returns the read and write rights that a user would gain on any part of a table if the table were
// renamed. After the rename, the user could connect from a different address. Gains therefore considers both the
// given address and an address that all roles allow.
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

// May reports whether a user has all the wanted rights on the cluster, on a table, or on one hash key, set or
// key of a table. It ignores the address restrictions of roles.
func (r *Rules) May(user string, want Rights, table, part string) bool {
	parts, ok := r.ofUser(user).Parts(want, table)
	return user == cert.Root || ok && parts.Has([]byte(part))
}

// QuotaOf returns the combined quota of a user's roles.
func (r *Rules) QuotaOf(user string) Quota { return r.ofUser(user).Quota }

// LostOnPart returns the rights in r that have no effect in a grant that is restricted to a part of a table.
func (r Rights) LostOnPart() Rights { return r &^ (partRights | tableRights) }
