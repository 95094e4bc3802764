package aerospike

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
)

// A role that is taken is listed as it was sent.
func FuzzRole(f *testing.F) {
	f.Add(aerospike.AppendPrivileges(nil, []aerospike.Privilege{{Code: 1}, {Code: 11, Namespace: "test", Set: "a"}}), "10.0.0.1, ::1/64", []byte{0, 0, 0, 9})
	f.Add([]byte{1, 10, 200}, "", []byte{})
	f.Fuzz(func(t *testing.T, privileges []byte, networks string, quota []byte) {
		fields := aerospike.AppendField(nil, aerospike.AdminRole, []byte("app"))
		fields = aerospike.AppendField(fields, aerospike.AdminPrivileges, privileges)
		fields = aerospike.AppendField(fields, aerospike.AdminAllowList, []byte(networks))
		fields = aerospike.AppendField(fields, aerospike.AdminReadQuota, quota)
		create := func(fields []byte) (*acl.Rules, bool) {
			c, result := roleChange(&aerospike.Admin{Command: aerospike.AdminCreateRole, Fields: fields})
			rules, err := new(acl.Rules).With(c)
			return rules, result == aerospike.OK && err == nil
		}
		if rules, ok := create(fields); ok {
			again, ok := create(listRoles(rules, "app")[0].Fields)
			require.True(t, ok)
			require.Equal(t, rules.Text(), again.Text())
		}
	})
}

func TestCertificateUserGetsNoPassword(t *testing.T) {
	fields := aerospike.AppendField(nil, aerospike.AdminPassword, []byte(noPassword()))
	c, result := offline().userChange(&aerospike.Admin{Command: aerospike.AdminCreateUser, Fields: fields}, "ada")
	require.Equal(t, aerospike.OK, result)
	rules, err := new(acl.Rules).With(c)
	require.NoError(t, err)
	require.Equal(t, map[string]acl.User{"ada": {}}, rules.Users)
}

func TestCodesOfPrivileges(t *testing.T) {
	protocol := map[int]string{
		0: "user-admin", 1: "sys-admin", 2: "data-admin", 3: "udf-admin", 4: "sindex-admin",
		10: "read", 11: "read-write", 12: "read-write-udf", 13: "write", 14: "truncate",
	}
	for code := range 256 {
		field := aerospike.AppendPrivileges(nil, []aerospike.Privilege{{Code: uint8(code)}})
		got, ok := readPrivileges(field)
		require.Equal(t, protocol[code] != "", ok, code)
		if ok {
			require.Equal(t, []acl.Privilege{{Name: protocol[code], Tables: "*"}}, got)
			require.Equal(t, field, listRoles(nil, protocol[code])[0].Fields.Get(fPrivileges), "the role of that name")
		}
	}
}

func TestOwnRolesShowThePrivilegesTheyInclude(t *testing.T) {
	for role, want := range map[string][]uint8{"viewer": nil, "reader": {10}, "writer": {10, 11, 12, 13}, "operator": {3, 4}, "admin": {0, 1, 2, 3, 4, 10, 11, 12, 13, 14}} {
		all, ok := aerospike.ParsePrivileges(listRoles(nil, role)[0].Fields.Get(fPrivileges))
		require.True(t, ok)
		var codes []uint8
		for _, p := range all {
			codes = append(codes, p.Code)
		}
		require.Equal(t, want, codes, role)
	}
}

// A quota that is not sent stays as it is, whereas 0 lifts it. Clients read the number as signed.
func TestQuotasOfARole(t *testing.T) {
	change := func(kind aerospike.FieldType, quota string) (acl.QuotaChange, uint8) {
		f := aerospike.AppendField(aerospike.AppendField(nil, fRole, []byte("r")), kind, []byte(quota))
		c, result := roleChange(&aerospike.Admin{Command: aerospike.AdminSetQuotas, Fields: f})
		return c.Quota, result
	}
	got, result := change(aerospike.AdminReadQuota, "\x00\x00\x00\x00")
	require.Zero(t, result)
	require.Equal(t, acl.QuotaChange{Reads: new(uint32(0))}, got)

	got, result = change(aerospike.AdminWriteQuota, "\x7f\xff\xff\xff")
	require.Zero(t, result)
	require.Equal(t, acl.QuotaChange{Writes: new(uint32(1<<31 - 1))}, got)

	for _, negative := range []string{"\xff\xff\xff\xff", "\x80\x00\x00\x00"} {
		got, result = change(aerospike.AdminWriteQuota, negative)
		require.Zero(t, result)
		require.Zero(t, got, "a negative quota leaves the present one unchanged")
	}

	for name, quota := range map[string]string{"short": "\x00\x00\x01", "long": u64(1)} {
		_, result = change(aerospike.AdminReadQuota, quota)
		require.Equal(t, aerospike.InvalidQuota, result, name)
	}
}
