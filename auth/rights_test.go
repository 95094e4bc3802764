package auth

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Roles are stored in the catalog with the names of their rights.
func TestEverySetOfRightsSurvivesTheCatalog(t *testing.T) {
	for rights := range all + 1 {
		stored, err := ParseRules(with(t, Change{Do: DoCreateRole, Role: "app", Rights: rights}).Text())
		require.NoError(t, err)
		require.Equal(t, map[string]Role{"app": {Rights: rights}}, stored.Roles)
	}
	for _, rights := range []string{`"read,"`, `"read,fly"`, `""`, "3"} {
		_, err := ParseRules(`{"roles": {"app": {"rights": ` + rights + `}}}`)
		require.Error(t, err, rights)
	}
}

func TestNoRightImpliesAnother(t *testing.T) {
	for missing := Read; missing <= Grant; missing <<= 1 {
		g, ada := guardOf(new(with(t, Change{Do: DoSetRole, Role: "app", Rights: all &^ missing}, grantOf("ada", "app", "*")))), &Caller{name: "ada"}
		for _, table := range []string{"", "t"} {
			require.NoError(t, g.May(ada, all&^missing, table))
			require.ErrorIs(t, g.May(ada, missing, table), ErrRefused, missing)
			require.ErrorIs(t, g.May(ada, all, table), ErrRefused, missing)
		}
		require.False(t, g.MayAnywhere(ada, missing))
	}
}
