package acl

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/arionkv/arion/auth/cert"
)

// Role is a set of rights that can be granted to users, optionally restricted to some networks and
// limited by a quota.
type Role struct {
	// Rights apply to all the tables on which the role is granted.
	Rights Rights `json:"rights,omitempty"`
	// Privileges each name their own tables, and apply only to those that the grant also covers.
	Privileges []Privilege `json:"privileges,omitempty"`
	// From restricts the role to callers in these networks. If it is empty, the role applies to all addresses.
	From  []netip.Prefix `json:"from,omitempty"`
	Quota Quota          `json:"quota,omitzero"`
}

// Privilege is an Aerospike privilege within a role. It gives the rights that AerospikeRoles lists for Name, on
// the tables that match a pattern. Tables and Part have the same meaning as in Granted.
type Privilege struct {
	Name   string `json:"name"`
	Tables string `json:"tables"`
	Part   string `json:"part,omitempty"`
}

func (p Privilege) String() string { return Granted{p.Name, p.Tables, p.Part}.String() }

// AerospikeRoles maps each privilege of the Aerospike admin protocol to Arion's rights. Aerospike clients also
// expect a built-in role with the same name as each privilege.
var AerospikeRoles = map[string]Rights{
	"user-admin":     Grant,
	"sys-admin":      List | Metadata | Drop | Control,
	"data-admin":     List | Metadata | Drop,
	"udf-admin":      List | Metadata,
	"sindex-admin":   List | Metadata,
	"read":           Read,
	"read-write":     Read | Write,
	"read-write-udf": Read | Write,
	"write":          Write,
	"truncate":       Drop,
}

// Errors for rejected changes to users and roles. They allow a protocol front end to return the matching error
// code of its own protocol.
var (
	ErrNoUser     = errors.New("there is no user")
	ErrUserExists = errors.New("there is already a user")
	ErrNoRole     = errors.New("there is no role")
	ErrRoleExists = errors.New("there is already a role")
	ErrBuiltIn    = errors.New("is built in")
)

func builtIn(role string) Rights { return BuiltIn[role] | AerospikeRoles[role] }

// Role looks up a built-in or custom role by name.
func (r *Rules) Role(name string) (role Role, found bool) {
	if rights := builtIn(name); rights != 0 || r == nil {
		return Role{Rights: rights}, rights != 0
	}
	role, found = r.Roles[name]
	return role, found
}

// RoleNames returns the sorted names of the roles in BuiltIn and of the custom roles.
func (r *Rules) RoleNames() []string {
	names := slices.Collect(maps.Keys(BuiltIn))
	if r != nil {
		names = slices.AppendSeq(names, maps.Keys(r.Roles))
	}
	slices.Sort(names)
	return names
}

func (r Role) reachableFrom(a netip.Addr) bool {
	return len(r.From) == 0 || slices.ContainsFunc(r.From, func(p netip.Prefix) bool { return p.Contains(a) })
}

// ParseNetwork parses a network in CIDR notation, or a single IP address.
func ParseNetwork(text string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()), nil
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		return p,
			fmt.Errorf("invalid network %q; use CIDR notation such as 10.1.0.0/16, or a single address such as 10.1.2.3", text)
	}
	p = p.Masked()
	if p.Addr().Is4In6() { // callers' addresses are unmapped, so an IPv4-mapped prefix would never match
		p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
	}
	return p, nil
}

// changeRole applies a change to a custom role. Like apply, it may modify r before it fails.
func (r *Rules) changeRole(c Change) error {
	role, known := r.Role(c.Role)
	switch {
	case known && c.Do == DoCreateRole:
		return fmt.Errorf("%w %q", ErrRoleExists, c.Role)
	case builtIn(c.Role) != 0:
		return fmt.Errorf("the role %s %w and cannot be changed; create a custom role with `role set`", c.Role, ErrBuiltIn)
	case !cert.NameForm.MatchString(c.Role):
		return fmt.Errorf("invalid role name %q", c.Role)
	case !known && c.Do != DoSetRole && c.Do != DoCreateRole:
		return fmt.Errorf("%w %q", ErrNoRole, c.Role)
	case c.Do == DoSetRole && c.Rights == 0:
		return errors.New("a role must have at least one right")
	case c.Do == DoDropRole:
		return r.dropRole(c.Role, c.Force)
	}
	role.change(c)
	if r.Roles[c.Role] = role; len(r.Roles) > MaxRoles {
		return fmt.Errorf("the limit of %d roles has been reached; remove one with role drop", MaxRoles)
	}
	return role.validate()
}

// change applies c to the role. It never modifies the role's slices in place, because older versions of the
// rules share them.
func (r *Role) change(c Change) {
	switch c.Do {
	case DoCreateRole:
		*r = Role{Rights: c.Rights, Privileges: c.Privileges, From: c.From, Quota: c.Quota.applyTo(Quota{})}
	case DoSetRole:
		r.Rights = c.Rights
	case DoRoleFrom:
		r.From = c.From
	case DoQuota:
		r.Quota = c.Quota.applyTo(r.Quota)
	case DoAddPrivileges:
		for _, p := range c.Privileges {
			r.Privileges = including(r.Privileges, p)
		}
	case DoDropPrivileges:
		r.Privileges = slices.DeleteFunc(slices.Clone(r.Privileges), func(p Privilege) bool { return slices.Contains(c.Privileges, p) })
	}
}

func (r *Role) validate() error {
	if max(len(r.Privileges), len(r.From)) > maxOfUser {
		return fmt.Errorf("a role can have at most %d privileges, and the same limit applies to networks", maxOfUser)
	}
	for _, p := range r.Privileges {
		if AerospikeRoles[p.Name] == 0 || p.Tables == "" || !validPattern(p.Tables) || !validPattern(p.Part) {
			return fmt.Errorf("invalid privilege %q", p)
		}
	}
	return nil
}

// dropRole deletes a role. If the role is still granted to users, dropRole revokes those grants when revoke
// is set, and fails otherwise.
func (r *Rules) dropRole(role string, revoke bool) error {
	grants := func(g Granted) bool { return g.Role == role }
	for _, name := range slices.Sorted(maps.Keys(r.Users)) {
		u := r.Users[name]
		if !slices.ContainsFunc(u.Grants, grants) {
			continue
		}
		if !revoke {
			return fmt.Errorf("%s still has the role %s: revoke it first", name, role)
		}
		u.Grants = slices.DeleteFunc(slices.Clone(u.Grants), grants)
		r.Users[name] = u
	}
	delete(r.Roles, role)
	return nil
}
