package aerospike

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/test/gatetest"
)

func TestGrantsAreListedAsTheyAreNamed(t *testing.T) {
	for name, want := range map[string]acl.Granted{
		"read":              {Role: "read", Tables: "*"},
		"writer@shop*":      {Role: "writer", Tables: "shop*"},
		"writer@*/users":    {Role: "writer", Tables: "*", Part: "users"},
		"writer@shop/a/b@c": {Role: "writer", Tables: "shop", Part: "a/b@c"},
	} {
		s, _ := guarded(t, "root", acl.Change{Do: acl.DoCreateUser, User: "fay"})
		require.Zero(t, s.adminCall(aerospike.AdminGrantRoles, fields{fUser: "fay", fRoles: names(name)})[0].Result, name)
		require.Equal(t, []acl.Granted{want}, s.front.o.Guard.Rules().Users["fay"].Grants)
		require.EqualValues(t, names(name), s.adminCall(aerospike.AdminQueryUsers, fields{fUser: "fay"})[0].Fields.Get(fRoles))
	}
}

// As from a script whose variable is not set.
func TestEmptyScopeDoesNotGrantEverything(t *testing.T) {
	s, _ := guarded(t, "root")
	for _, name := range []string{"owner@", "owner@/s", "owner@t/"} {
		require.Equal(t, aerospike.InvalidRole, s.adminCall(aerospike.AdminGrantRoles, fields{fUser: "ada", fRoles: names(name)})[0].Result, name)
	}
}

func TestUserIsCreatedWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	s, _ := guarded(t, "root")
	before := s.front.o.Guard.Rules()
	for want, f := range map[uint8]fields{
		aerospike.UserExists:      {fUser: "ada", aerospike.AdminPassword: noPassword(), fRoles: names("read")},
		aerospike.InvalidRole:     {fUser: "fay", aerospike.AdminPassword: noPassword(), fRoles: names("read", "none")},
		aerospike.InvalidPassword: {fUser: "fay", fRoles: names("read")},
	} {
		require.Equal(t, want, s.adminCall(aerospike.AdminCreateUser, f)[0].Result)
	}
	require.Same(t, before, s.front.o.Guard.Rules())
}

func TestUsersAreListedWithQuotasAndConnections(t *testing.T) {
	s, _ := guarded(t, "root",
		acl.Change{Do: acl.DoCreateRole, Role: "few", Rights: acl.Read, Quota: acl.QuotaChange{Reads: new(uint32(5)), Writes: new(uint32(6))}},
		acl.Change{Do: acl.DoGrant, User: "fay", Role: "few", Tables: "t"})
	require.Zero(t, s.adminCall(aerospike.AdminSetQuotas, fields{fRole: "few", aerospike.AdminWriteQuota: "\x7f\xff\xff\xff"})[0].Result)
	require.NoError(t, s.front.o.Guard.Occupy(new(auth.Slot), gatetest.User("fay")))
	all, rates := s.adminCall(aerospike.AdminQueryUsers, nil), strings.Repeat("\x00", 12)
	require.Len(t, all, 6)
	for field, want := range (fields{0: "fay", 16: "\x04\x00\x00\x00\x05" + rates, 17: "\x04\x7f\xff\xff\xff" + rates, 18: "\x00\x00\x00\x01"}) {
		require.Equal(t, want, string(all[4].Fields.Get(field)), field)
	}
	for _, user := range []string{"", "bob"} {
		s.who = gatetest.User(user)
		for _, f := range []fields{nil, {fUser: "fay"}, {fUser: acl.Anonymous}} {
			require.Equal(t, []aerospike.Admin{{Result: aerospike.RoleViolation}}, s.adminCall(aerospike.AdminQueryUsers, f))
		}
	}
}

func TestPasswordIsHashedBeforeItLeavesTheServer(t *testing.T) {
	set := func(credential string) (acl.Change, uint8) {
		password := aerospike.AppendField(nil, aerospike.AdminPassword, []byte(credential))
		return offline().userChange(&aerospike.Admin{Command: aerospike.AdminSetPassword, Fields: password}, "ada")
	}
	_, result := set("")
	require.Equal(t, aerospike.InvalidPassword, result)
	change, result := set("the credential")
	require.Zero(t, result)
	require.NotContains(t, change.Text(), "the credential")
	require.Contains(t, change.Text(), "$argon2id$")
	_, err := new(acl.Rules).With(change)
	require.ErrorIs(t, err, acl.ErrNoUser, "a mistyped name makes no new user")
}
