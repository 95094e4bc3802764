package aerospike

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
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
		create := func(fields []byte) (*auth.Rules, bool) {
			c, result := roleChange(&aerospike.Admin{Command: aerospike.AdminCreateRole, Fields: fields})
			rules, err := new(auth.Rules).With(c)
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
	c, result := userChange(&aerospike.Admin{Command: aerospike.AdminCreateUser, Fields: fields}, "ada")
	require.Equal(t, aerospike.OK, result)
	rules, err := new(auth.Rules).With(c)
	require.NoError(t, err)
	require.Equal(t, map[string]auth.User{"ada": {}}, rules.Users)
}
