package aerospike

import (
	"cmp"
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/idl/aerospike"
)

// privilegeNames are the keys of acl.AerospikeRoles, by their codes in the protocol.
var privilegeNames = []string{
	0: "user-admin", 1: "sys-admin", 2: "data-admin", 3: "udf-admin", 4: "sindex-admin",
	10: "read", 11: "read-write", 12: "read-write-udf", 13: "write", 14: "truncate",
}

// roleCommands maps the admin commands that modify a role to the actions of acl.Change.
// session.change treats any other command as one about a user.
var roleCommands = map[uint8]string{
	aerospike.AdminCreateRole:       acl.DoCreateRole,
	aerospike.AdminDropRole:         acl.DoDropRole,
	aerospike.AdminGrantPrivileges:  acl.DoAddPrivileges,
	aerospike.AdminRevokePrivileges: acl.DoDropPrivileges,
	aerospike.AdminSetAllowList:     acl.DoRoleFrom,
	aerospike.AdminSetQuotas:        acl.DoQuota,
}

// roleChange translates one of roleCommands.
func roleChange(m *aerospike.Admin) (c acl.Change, result uint8) {
	c = acl.Change{Do: roleCommands[m.Command], Role: string(m.Fields.Get(aerospike.AdminRole)), Force: m.Command == aerospike.AdminDropRole}
	if !cert.NameForm.MatchString(c.Role) {
		return c, aerospike.InvalidRole
	}
	var ok bool
	c.Privileges, ok = readPrivileges(m.Fields.Get(aerospike.AdminPrivileges))
	if !ok || len(c.Privileges) == 0 && (c.Do == acl.DoAddPrivileges || c.Do == acl.DoDropPrivileges) {
		return c, aerospike.InvalidPrivilege
	}
	if c.From, ok = readAllowList(string(m.Fields.Get(aerospike.AdminAllowList))); !ok {
		return c, aerospike.InvalidAllowList
	}
	if c.Quota.Reads, ok = readQuota(m.Fields.Get(aerospike.AdminReadQuota)); !ok {
		return c, aerospike.InvalidQuota
	}
	if c.Quota.Writes, ok = readQuota(m.Fields.Get(aerospike.AdminWriteQuota)); !ok {
		return c, aerospike.InvalidQuota
	}
	return c, aerospike.OK
}

// readPrivileges translates a list of privileges. One without a namespace applies to all tables. An
// unknown code, or a set without a namespace, invalidates the whole list.
func readPrivileges(field []byte) (all []acl.Privilege, ok bool) {
	sent, ok := aerospike.ParsePrivileges(field)
	for _, p := range sent {
		// A star would be a pattern here, and is a plain character to the client.
		if int(p.Code) >= len(privilegeNames) || privilegeNames[p.Code] == "" || p.Namespace == "" && p.Set != "" ||
			strings.Contains(p.Namespace+p.Set, everywhere) {
			return nil, false
		}
		all = append(all, acl.Privilege{Name: privilegeNames[p.Code], Tables: cmp.Or(p.Namespace, everywhere), Part: p.Set})
	}
	return all, ok
}

// readAllowList parses a comma-separated list of client addresses and networks.
func readAllowList(text string) (all []netip.Prefix, ok bool) {
	if text == "" {
		return nil, true
	}
	for one := range strings.SplitSeq(text, ",") {
		p, err := acl.ParseNetwork(strings.TrimSpace(one))
		if err != nil {
			return nil, false
		}
		all = append(all, p)
	}
	return all, true
}

// readQuota parses a quota field. It returns nil if the field is absent or negative: the C client sends -1 for a
// quota that the caller has omitted.
func readQuota(field []byte) (perSecond *uint32, ok bool) {
	if len(field) != 4 {
		return nil, len(field) == 0
	}
	n := binary.BigEndian.Uint32(field)
	if int32(n) < 0 {
		return nil, true
	}
	return &n, true
}

// listRoles returns one message per role, Aerospike's predefined roles first. A non-empty wanted
// selects a single role.
func listRoles(rules *acl.Rules, wanted string) (out []aerospike.Admin) {
	for _, name := range append(slices.Sorted(maps.Keys(acl.AerospikeRoles)), rules.RoleNames()...) {
		if role, _ := rules.Role(name); wanted == "" || wanted == name {
			out = append(out, aerospike.Admin{Fields: roleFields(name, role)})
		}
	}
	return out
}

func roleFields(name string, role acl.Role) []byte {
	fields := aerospike.AppendField(nil, aerospike.AdminRole, []byte(name))
	fields = aerospike.AppendField(fields, aerospike.AdminPrivileges, aerospike.AppendPrivileges(nil, privilegesOf(name, role)))
	var networks []string
	for _, p := range role.From {
		if p.IsSingleIP() {
			networks = append(networks, p.Addr().String())
		} else {
			networks = append(networks, p.String())
		}
	}
	if len(networks) > 0 {
		fields = aerospike.AppendField(fields, aerospike.AdminAllowList, []byte(strings.Join(networks, ",")))
	}
	fields = aerospike.AppendField(fields, aerospike.AdminReadQuota, binary.BigEndian.AppendUint32(nil, role.Quota.Reads))
	return aerospike.AppendField(fields, aerospike.AdminWriteQuota, binary.BigEndian.AppendUint32(nil, role.Quota.Writes))
}

// privilegesOf expresses a role in Aerospike's terms. A predefined role is the privilege of the
// same name. Any other gets each privilege that its rights fully cover, followed by the privileges
// that were granted to it explicitly.
func privilegesOf(name string, role acl.Role) (all []aerospike.Privilege) {
	if code := slices.Index(privilegeNames, name); code >= 0 {
		return []aerospike.Privilege{{Code: uint8(code)}}
	}
	for code, name := range privilegeNames {
		if rights := acl.AerospikeRoles[name]; rights != 0 && role.Rights&rights == rights {
			all = append(all, aerospike.Privilege{Code: uint8(code)})
		}
	}
	for _, p := range role.Privileges {
		all = append(all, aerospike.Privilege{Code: uint8(slices.Index(privilegeNames, p.Name)), Namespace: strings.TrimPrefix(p.Tables, everywhere), Set: p.Part})
	}
	return all
}
