package resolver

import (
	"context"
	"net/netip"
	"slices"
)

// A Choice is the IP address that Cache.Dial has used for a host name. It is the zero value if no name was resolved.
type Choice struct {
	// Unconfirmed is set if the address came from the cache because the latest lookup had failed or was still
	// pending. The address may then belong to an unrelated machine.
	Unconfirmed bool

	ip    netip.Addr
	host  string
	cache *Cache
}

type choiceKey struct{}

// WithChoice returns a context in which Cache.Dial stores its choice in c. If c already holds a choice for the same
// host, Dial repeats that choice without a lookup. The context carries c through any function that wraps Dial.
func WithChoice(ctx context.Context, c *Choice) context.Context {
	return context.WithValue(ctx, choiceKey{}, c)
}

func choiceOf(ctx context.Context) *Choice {
	if c, ok := ctx.Value(choiceKey{}).(*Choice); ok {
		return c
	}
	return new(Choice)
}

// IP returns the chosen address, which is invalid if no name was resolved.
func (c *Choice) IP() netip.Addr { return c.ip }

// Confirm waits for a lookup of an unconfirmed choice. If the host still has the address, Confirm clears
// c.Unconfirmed and returns true.
func (c *Choice) Confirm(ctx context.Context) bool {
	answer := c.cache.Lookup(ctx, "ip", c.host)
	c.Unconfirmed = answer.Err != nil || !slices.Contains(answer.IPs, c.ip)
	return !c.Unconfirmed
}
