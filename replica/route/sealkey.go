package route

import (
	"context"
	"crypto/rand"
	"sync"
)

// ownSealKey is a random fallback key, used until a meta server has supplied one. No other server can open
// the tokens that it seals.
var ownSealKey = sync.OnceValue(func() []byte { return []byte(rand.Text()) })

// SealKey returns the key that seals a table's page tokens. It waits for the meta servers only if no key is
// cached, or if fresh is set.
func (rt *Router) SealKey(ctx context.Context, table int32, fresh bool) []byte {
	routes := rt.tables.routesOf(table)
	known, _ := routes.Peek(listLife)
	if (fresh || known.SealKey == nil) && routes.Failure() == nil {
		if r, err := routes.Fresh(ctx, 0); err == nil {
			known = r
		}
	}
	if known.SealKey == nil {
		return ownSealKey()
	}
	return known.SealKey
}
