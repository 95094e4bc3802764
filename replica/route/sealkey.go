package route

import (
	"context"
	"crypto/rand"
	"sync"
)

// ownSealKey serves until a meta server has told a key. No other server can open what it seals.
var ownSealKey = sync.OnceValue(func() []byte { return []byte(rand.Text()) })

// SealKey returns the key that seals the page tokens of a table. It waits for the meta servers only if it knows no key,
// or if a fresh one is wanted.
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
