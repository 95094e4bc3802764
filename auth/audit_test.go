package auth

import (
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhatIsAudited(t *testing.T) {
	ada := &Caller{name: "ada"}
	for name, c := range map[string]struct {
		who   *Caller
		event Event
		user  string // empty: no line
	}{
		"a look":            {ada, Event{Want: Read | List}, ""},
		"a look that fails": {ada, Event{Want: List, Err: io.EOF}, ""},
		"a refused look":    {ada, Event{Want: List, Err: fmt.Errorf("wrapped: %w", &Refusal{})}, "ada"},
		"a backup":          {ada, Event{Want: Read | Control}, "ada"},
		"root":              {&Caller{name: "root"}, Event{Want: Drop}, "root"},
		"a server":          {Server, Event{Want: Drop}, ""},
		"a wrong password":  {nil, Event{Err: ErrUnproven, User: "claimed"}, Anonymous},
	} {
		var got Event
		g := guardOf(new(&Rules{}))
		g.Record = func(e Event) { got = e }
		g.Audit(c.who, c.event)
		require.Equal(t, c.user, got.User, name)
		require.Equal(t, c.who == nil, got.Stranger, name)
	}
}

func TestNoSecretReachesTheAuditLog(t *testing.T) {
	c := Change{Do: DoAll, Steps: []Change{
		{Do: DoAll, Steps: []Change{{Do: DoPassword, User: "ada", Hash: "SECRET"}}},
		{Do: DoAdd, Rules: &Rules{Users: map[string]User{"bob": {Password: "SECRET", Tokens: []string{"SECRET"}}}}},
		{Do: DoProvider, OIDC: Provider{Issuer: "https://id", Authority: "SECRET"}},
	}}
	before, line := c.Text(), c.Redacted()
	require.NotContains(t, line, "SECRET")
	require.Regexp(t, "ada.*bob.*https://id", line)
	require.Equal(t, before, c.Text(), "it is yet to be carried out")
}
