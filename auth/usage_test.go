package auth

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
)

// Connections log in, change their user and close while the quota changes. A lowered quota ends none.
func TestConnectionsAgainstModel(t *testing.T) {
	r := with(t, acl.Change{Do: acl.DoCreateRole, Role: "app", Rights: acl.Read}, grantOf("ada", "app", "*"), grantOf("bob", "app", "*"))
	g, random, limit := guardOf(&r), rand.New(rand.NewPCG(4, 4)), 0
	callers := []*Caller{{name: "ada"}, {name: "bob"}}
	var slots [6]Slot
	var users [6]string
	held := func(name string) int { return strings.Count(fmt.Sprint(users), name) }
	for range 1000 {
		i, who := random.IntN(len(slots)), callers[random.IntN(2)]
		switch random.IntN(6) {
		case 0:
			limit = random.IntN(4)
			changed(t, &r, acl.Change{Do: acl.DoQuota, Role: "app", Quota: acl.QuotaChange{Connections: new(uint32(limit))}})
		case 1:
			g.Vacate(&slots[i])
			slots[i], users[i] = Slot{}, ""
		default:
			admitted := users[i] == who.name || limit == 0 || held(who.name) < limit
			if require.Equal(t, admitted, g.Occupy(&slots[i], who) == nil); admitted {
				users[i] = who.name
			}
		}
		require.Equal(t, held(who.name), g.Connections(who.name))
	}
	for i := range slots {
		g.Vacate(&slots[i])
	}
	require.Empty(t, g.usage.connections)
}
