package catalog

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/release"
)

func TestRulesSurviveLogAndSnapshot(t *testing.T) {
	grant := func(user, role string) Command {
		return &ChangeAccess{acl.Change{Do: acl.DoGrant, User: user, Role: role, Tables: "*"}}
	}
	logged, err := Decode(Encode(grant("ann", "reader")))
	require.NoError(t, err)
	first, err := Restore(after(t, New(), logged).Snapshot())
	require.NoError(t, err)
	second := after(t, first, grant("bob", "reader"))
	require.Regexp(t, "ann.*bob", second.Rules().Text())
	require.NotContains(t, first.Rules().Text(), "bob")
	refused(t, second, grant("eve", "no-such-role"), fault.Invalid)
	require.Same(t, second.Rules(), after(t, second, NewEra()).Rules(), "guards cache by this pointer")

	_, err = Restore(bytes.Replace(second.Snapshot(), []byte(`"bob"`), []byte(`"bob?`), 1))
	require.ErrorIs(t, err, ErrMalformed)
}

// Earlier servers and clients refuse rules with a member that they do not know.
func TestUsersGetNumbersOnlyAtTheirLevel(t *testing.T) {
	create := &ChangeAccess{acl.Change{Do: acl.DoCreateUser, User: "ann"}}
	s := after(t, after(t, New(), &RaiseRelease{Level: release.UserNumbers.Level() - 1}), create)
	const unnumbered = `{"users":{"ann":{}}}`
	require.Equal(t, unnumbered, s.Rules().Text())

	s = after(t, s, &RaiseRelease{Level: release.UserNumbers.Level()})
	s = after(t, after(t, s, &ChangeAccess{acl.Change{Do: acl.DoDropUser, User: "ann"}}), create)
	restored, err := Restore(s.Snapshot())
	require.NoError(t, err)
	number, _ := acl.NumberOf(restored.Rules(), "ann")
	require.Equal(t, s.Index, number)
	require.Equal(t, unnumbered, s.Rules().Shown().Text())
	require.Contains(t, acl.Change{Do: acl.DoAdd, Rules: s.Rules()}.Text(), unnumbered)
}
