package oxia

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestWhereClientsAreSent: to the leader, but for those to whom its death would be an error.
func TestWhereClientsAreSent(t *testing.T) {
	three := namespace{table: 1, leaders: []string{"a"}, others: [][]string{{"b", "c"}}}
	alone := namespace{table: 1, leaders: []string{"a"}, others: [][]string{nil}}
	for name, tc := range map[string]struct {
		to     audience
		now    namespace
		before string
		want   string
	}{
		"to the leader":                    {audience{self: "a"}, three, "", "a"},
		"the server asked leads":           {audience{self: "a", bound: true}, three, "", "b"},
		"and another replica was told":     {audience{self: "a", bound: true}, three, "c", "c"},
		"the server asked follows":         {audience{self: "b", bound: true}, three, "", "a"},
		"never to the leader":              {audience{self: "a", noRetry: true}, three, "", "b"},
		"nor to the server asked":          {audience{self: "b", noRetry: true}, three, "", "c"},
		"unless it was told before it led": {audience{self: "b", noRetry: true}, three, "a", "a"},
		"the one that was told has died":   {audience{self: "b", noRetry: true}, three, "d", "c"},
		"there is no other":                {audience{self: "a", noRetry: true, bound: true}, alone, "", "a"},
	} {
		t.Run(name, func(t *testing.T) {
			told := namespace{table: 1, leaders: []string{tc.before}}
			require.Equal(t, []string{tc.want}, tc.to.servers(tc.now, told))
		})
	}
}

func TestNamesOneServer(t *testing.T) {
	for authority, want := range map[string]bool{"10.0.0.1:34801": true, "10.0.0.1:6648": true, "localhost:6648": true, "oxia.svc:6648": false, "": false} {
		require.Equal(t, want, namesOneServer(authority, "10.0.0.1:34801"), authority)
	}
}
