package console

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSteps(t *testing.T) {
	for next, want := range map[string][]Step{
		"look at its log; node list -d": {{Text: "look at its log"}, {Text: "node list -d", Command: true}},
		"if they are lost: shard recover 2.2 --dry-run": {
			{Text: "if they are lost:"}, {Text: "shard recover 2.2 --dry-run", Command: true},
		},
		"if it is lost: arion meta recover":       {{Text: "if it is lost:"}, {Text: "arion meta recover", Terminal: true}},
		"backup create file:a users":              {{Text: "backup create file:a users", Terminal: true}},
		"cluster metas, and wait for the new one": {{Text: "cluster metas, and wait for the new one"}},
		"drop index a if it is unused":            {{Text: "drop index a if it is unused"}},
		"add a node: see the manual":              {{Text: "add a node: see the manual"}},
	} {
		require.Equal(t, want, StepsOf(next))
	}
}
