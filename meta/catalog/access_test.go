package catalog

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/arion/fault"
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
