package auth

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
)

// Roles are stored in the catalog with the names of their rights.
func TestEverySetOfRightsSurvivesTheCatalog(t *testing.T) {
	for rights := range all + 1 {
		stored, err := acl.ParseRules(with(t, acl.Change{Do: acl.DoCreateRole, Role: "app", Rights: rights}).Text())
		require.NoError(t, err)
		require.Equal(t, map[string]acl.Role{"app": {Rights: rights}}, stored.Roles)
	}
	for _, rights := range []string{`"read,"`, `"read,fly"`, `""`, "3"} {
		_, err := acl.ParseRules(`{"roles": {"app": {"rights": ` + rights + `}}}`)
		require.Error(t, err, rights)
	}
}

func TestNoRightImpliesAnother(t *testing.T) {
	for missing := acl.Read; missing <= acl.Script; missing <<= 1 {
		g, ada := guardOf(new(with(t, acl.Change{Do: acl.DoSetRole, Role: "app", Rights: all &^ missing}, grantOf("ada", "app", "*")))), &Caller{name: "ada"}
		for _, table := range []string{"", "t"} {
			require.NoError(t, g.May(ada, all&^missing, table))
			require.ErrorIs(t, g.May(ada, missing, table), acl.ErrRefused, missing)
			require.ErrorIs(t, g.May(ada, all, table), acl.ErrRefused, missing)
		}
		require.False(t, g.MayAnywhere(ada, missing))
	}
}
