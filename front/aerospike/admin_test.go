package aerospike

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
)

type fields = map[aerospike.FieldType]string

func (c *client) admin(command uint8, f fields) aerospike.Admin {
	c.t.Helper()
	m := aerospike.Admin{Command: command}
	for kind, value := range f {
		m.Fields = aerospike.AppendField(m.Fields, kind, []byte(value))
	}
	first, _, err := aerospike.CutAdmin(c.exchange(framed(aerospike.TypeAdmin, m.AppendTo(nil))))
	require.NoError(c.t, err)
	if first.Result == aerospike.OK && (command == aerospike.AdminQueryUsers || command == aerospike.AdminQueryRoles) {
		require.Equal(c.t, aerospike.EndOfList, c.exchange(nil)[1], "in a frame of its own")
	}
	return first
}

func names(all ...string) string { return string(aerospike.AppendNames(nil, all)) }

const (
	fUser, fRole, fRoles = aerospike.AdminUser, aerospike.AdminRole, aerospike.AdminRoles
	fPrivileges          = aerospike.AdminPrivileges
	readSetS             = "\x01\x0a\x01t\x01s"
)

func TestRoleTakesEffectOnOpenConnections(t *testing.T) {
	s, c := alone(t)
	role := fields{fRole: "clerk", fPrivileges: readSetS, aerospike.AdminAllowList: "10.0.0.0/8,127.0.0.1", aerospike.AdminReadQuota: "\x00\x00\x10\x00"}
	require.Zero(t, c.admin(aerospike.AdminCreateRole, role).Result)
	shown := c.admin(aerospike.AdminQueryRoles, fields{fRole: "clerk"})
	for kind, value := range role {
		require.Equal(t, value, string(shown.Fields.Get(kind)))
	}
	dan := s.dial("dan")
	for i, step := range []struct {
		command uint8
		fields
	}{ // they give and take in turn
		{aerospike.AdminGrantRoles, fields{fUser: "dan", fRoles: names("clerk")}},
		{aerospike.AdminSetAllowList, fields{fRole: "clerk", aerospike.AdminAllowList: "10.0.0.1"}},
		{aerospike.AdminSetAllowList, fields{fRole: "clerk"}},
		{aerospike.AdminRevokePrivileges, fields{fRole: "clerk", fPrivileges: readSetS}},
		{aerospike.AdminGrantPrivileges, fields{fRole: "clerk", fPrivileges: "\x01\x0a\x00\x00"}},
		{aerospike.AdminDropRole, fields{fRole: "clerk"}},
		{aerospike.AdminGrantRoles, fields{fUser: "dan", fRoles: names("reader@t/s")}},
		{aerospike.AdminRevokeRoles, fields{fUser: "dan", fRoles: names("read", "reader@t/s")}},
		{aerospike.AdminGrantRoles, fields{fUser: "dan", fRoles: names("read")}},
		{aerospike.AdminDropUser, fields{fUser: "dan"}},
	} {
		require.Zero(t, c.admin(step.command, step.fields).Result, step)
		dan.expect([]uint8{aerospike.NotFound, aerospike.RoleViolation}[i%2], get("s", 1), step)
	}
}

func TestRefusedAdminCommandsChangeNothing(t *testing.T) {
	s, c := alone(t)
	before, ada := s.Rules.Load(), s.dial("ada")
	for _, tc := range []struct {
		command, want uint8
		fields
	}{
		{99, aerospike.InvalidCommand, nil},
		{aerospike.AdminCreateUser, aerospike.InvalidUser, fields{fUser: "a b"}},
		{aerospike.AdminDropUser, aerospike.InvalidUser, fields{fUser: "none"}},
		{aerospike.AdminQueryUsers, aerospike.InvalidUser, fields{fUser: "none"}},
		{aerospike.AdminGrantRoles, aerospike.InvalidUser, fields{fUser: "none", fRoles: names("read")}},
		{aerospike.AdminGrantRoles, aerospike.InvalidRole, fields{fUser: "ada", fRoles: names("read", "none")}},
		{aerospike.AdminGrantRoles, aerospike.InvalidRole, fields{fUser: "ada", fRoles: "\x02\x04read"}},
		{aerospike.AdminQueryRoles, aerospike.InvalidRole, fields{fRole: "none"}},
		{aerospike.AdminDropRole, aerospike.InvalidRole, fields{fRole: "read"}},
		{aerospike.AdminCreateRole, aerospike.InvalidRole, nil},
		{aerospike.AdminCreateRole, aerospike.InvalidPrivilege, fields{fRole: "r", fPrivileges: "\x01\x0f\x00\x00"}},
		{aerospike.AdminCreateRole, aerospike.InvalidPrivilege, fields{fRole: "r", fPrivileges: "\x01\x0a\x00\x01s"}},
		{aerospike.AdminCreateRole, aerospike.InvalidPrivilege, fields{fRole: "r", fPrivileges: "\x01\x0a\x02t*\x00"}},
		{aerospike.AdminCreateRole, aerospike.InvalidAllowList, fields{fRole: "r", aerospike.AdminAllowList: "here"}},
		{aerospike.AdminCreateRole, aerospike.InvalidQuota, fields{fRole: "r", aerospike.AdminWriteQuota: "\xff\xff\xff\xff"}},
	} {
		require.Equal(t, tc.want, c.admin(tc.command, tc.fields).Result, tc)
		require.Equal(t, aerospike.RoleViolation, ada.admin(tc.command, tc.fields).Result, tc)
	}
	require.Equal(t, aerospike.RoleViolation, ada.admin(aerospike.AdminSetPassword, fields{fUser: "ada"}).Result, "without the old one")
	require.Equal(t, aerospike.RoleViolation, ada.admin(aerospike.AdminChangePassword, fields{fUser: "bob"}).Result)
	require.EqualValues(t, names("writer@t/s"), ada.admin(aerospike.AdminQueryUsers, fields{fUser: "ada"}).Fields.Get(fRoles))
	s.metasDown.Store(true)
	require.Equal(t, aerospike.Timeout, c.admin(aerospike.AdminDropUser, fields{fUser: "ada"}).Result, "nobody knows")
	require.Same(t, before, s.Rules.Load())
}

func TestLoginByCertificate(t *testing.T) {
	s, _ := alone(t)
	stranger := s.dial("")
	require.Equal(t, aerospike.InvalidCredential, stranger.admin(aerospike.AdminLogin, fields{fUser: "bob"}).Result)
	token := string(s.dial("bob").admin(aerospike.AdminLogin, nil).Fields.Get(aerospike.AdminSession))
	require.Zero(t, s.dial("bob").admin(aerospike.AdminAuthenticate, fields{aerospike.AdminSession: token}).Result)
	for _, forged := range []fields{{fUser: "root", aerospike.AdminSession: token}, {fUser: "bob", aerospike.AdminSession: token[1:]}, {fUser: "bob"}} {
		require.Equal(t, aerospike.SessionExpired, stranger.admin(aerospike.AdminAuthenticate, forged).Result)
	}
	stranger.expect(aerospike.RoleViolation, get("s", 1))
	s.Rules.Store(nil)
	require.Equal(t, aerospike.Timeout, stranger.admin(aerospike.AdminLogin, nil).Result, "no verdict before the rules are known")
}
