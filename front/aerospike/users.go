package aerospike

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/idl/aerospike"
)

// everywhere is the pattern that matches all tables.
const everywhere = "*"

// userChange translates a command about a user into one atomic change.
func (s *session) userChange(m *aerospike.Admin, user string) (c acl.Change, result uint8) {
	c = acl.Change{Do: acl.DoAll, Steps: []acl.Change{{Do: acl.DoNeedUser, User: user}}}
	switch m.Command {
	case aerospike.AdminDropUser:
		c.Steps[0].Do = acl.DoDropUser
	case aerospike.AdminCreateUser:
		c.Steps[0].Do = acl.DoCreateUser
		if !cert.NameForm.MatchString(user) {
			return c, aerospike.InvalidUser
		}
		result = cmp.Or(s.addPassword(&c, user, m.Fields), addRoles(&c, acl.DoGrant, user, m.Fields))
	case aerospike.AdminSetPassword, aerospike.AdminChangePassword:
		result = s.addPassword(&c, user, m.Fields)
	case aerospike.AdminGrantRoles:
		result = addRoles(&c, acl.DoGrant, user, m.Fields)
	case aerospike.AdminRevokeRoles:
		result = addRoles(&c, acl.DoRevoke, user, m.Fields)
	default:
		return c, aerospike.InvalidCommand
	}
	if !cert.NameForm.MatchString(user) && !acl.ValidExternal(user) {
		return c, aerospike.InvalidUser
	}
	return c, result
}

// noPassword is what clients send for a user who is to log in by certificate only. Everybody knows
// it, so it must never become a password.
var noPassword = sync.OnceValue(func() string {
	credential, _ := secrets.Credential("nopassword") // fails for a bad length only
	return credential
})

// addPassword appends the step that sets a user's password. The credential sent by the client is
// hashed here, so that only the hash goes to the meta servers. noPassword yields an empty hash.
func (s *session) addPassword(c *acl.Change, user string, f aerospike.Fields) uint8 {
	credential, hash := string(f.Get(aerospike.AdminPassword)), ""
	if credential == "" {
		return aerospike.InvalidPassword
	}
	if credential != noPassword() {
		hash = s.front.o.Guard.HashCredential(s.who, user, credential)
	}
	c.Steps = append(c.Steps, acl.Change{Do: acl.DoPassword, User: user, Hash: hash})
	return aerospike.OK
}

// addRoles reads names of the form ROLE, ROLE@TABLES or ROLE@TABLES/PART.
func addRoles(c *acl.Change, do, user string, f aerospike.Fields) uint8 {
	field := f.Get(aerospike.AdminRoles)
	roles, ok := aerospike.ParseNames(field)
	if !ok && len(field) > 0 {
		return aerospike.InvalidRole
	}
	for _, name := range roles {
		role, scope, scoped := strings.Cut(name, "@")
		tables, part, narrowed := strings.Cut(scope, "/")
		if scoped && tables == "" || narrowed && part == "" { // it would stand for everything
			return aerospike.InvalidRole
		}
		c.Steps = append(c.Steps, acl.Change{Do: do, User: user, Role: role, Tables: cmp.Or(tables, everywhere), Part: part, Force: do == acl.DoRevoke})
	}
	return aerospike.OK
}

// grantsOf is the reverse of addRoles. The names are sorted.
func grantsOf(u acl.User) (names []string) {
	for _, g := range u.Grants {
		name := g.Role
		if g.Part != "" {
			name += "@" + g.Tables + "/" + g.Part
		} else if g.Tables != everywhere {
			name += "@" + g.Tables
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

func (s *session) listUsers(rules *acl.Rules, wanted string) (out []aerospike.Admin) {
	for _, name := range slices.Sorted(maps.Keys(rules.Users)) {
		if wanted != "" && wanted != name {
			continue
		}
		quota, connections := rules.QuotaOf(name), uint32(s.front.o.Guard.Connections(name))
		fields := aerospike.AppendField(nil, aerospike.AdminUser, []byte(name))
		fields = aerospike.AppendField(fields, aerospike.AdminRoles, aerospike.AppendNames(nil, grantsOf(rules.Users[name])))
		fields = aerospike.AppendField(fields, aerospike.AdminReadFigures, userFigures(quota.Reads))
		fields = aerospike.AppendField(fields, aerospike.AdminWriteFigures, userFigures(quota.Writes))
		fields = aerospike.AppendField(fields, aerospike.AdminConnections, binary.BigEndian.AppendUint32(nil, connections))
		out = append(out, aerospike.Admin{Fields: fields})
	}
	return out
}

// userFigures encodes a user's statistics: a count byte, the quota and three usage figures. Usage
// is not measured per user and is sent as 0.
func userFigures(quota uint32) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{4}, quota), make([]byte, 3*4)...)
}
