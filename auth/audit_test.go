package auth

import (
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

func TestWhatIsAudited(t *testing.T) {
	ada := &Caller{name: "ada"}
	for name, c := range map[string]struct {
		who   *Caller
		event Event
		user  string // empty: no line
	}{
		"a look":            {ada, Event{Want: acl.Read | acl.List}, ""},
		"a look that fails": {ada, Event{Want: acl.List, Err: io.EOF}, ""},
		"a refused look":    {ada, Event{Want: acl.List, Err: fmt.Errorf("wrapped: %w", &acl.Refusal{})}, "ada"},
		"a backup":          {ada, Event{Want: acl.Read | acl.Control}, "ada"},
		"root":              {&Caller{name: "root"}, Event{Want: acl.Drop}, "root"},
		"a server":          {Server, Event{Want: acl.Drop}, ""},
		"a wrong password":  {nil, Event{Err: secrets.ErrUnproven, User: "claimed"}, acl.Anonymous},
	} {
		var got Event
		g := guardOf(new(&acl.Rules{}))
		g.Record = func(e Event) { got = e }
		g.Audit(c.who, c.event)
		require.Equal(t, c.user, got.User, name)
		require.Equal(t, c.who == nil, got.Stranger, name)
	}
}

func TestNoSecretReachesTheAuditLog(t *testing.T) {
	c := acl.Change{Do: acl.DoAll, Steps: []acl.Change{
		{Do: acl.DoAll, Steps: []acl.Change{{Do: acl.DoPassword, User: "ada", Hash: "SECRET"}}},
		{Do: acl.DoAdd, Rules: &acl.Rules{Users: map[string]acl.User{"bob": {Password: "SECRET", Tokens: []string{"SECRET"}}}}},
		{Do: acl.DoProvider, OIDC: acl.Provider{Issuer: "https://id", Authority: "SECRET"}},
	}}
	before, line := c.Text(), c.Redacted()
	require.NotContains(t, line, "SECRET")
	require.Regexp(t, "ada.*bob.*https://id", line)
	require.Equal(t, before, c.Text(), "it is yet to be carried out")
}
