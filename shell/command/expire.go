package command

import (
	"context"
	"time"

	"github.com/arionkv/arion/client"
)

// expiryVerbs change the TTL of a record and not its value.
func expiryVerbs() []verb {
	return []verb{
		{
			use:     "expire <hash_key> <sort_key> <ttl_in_seconds>",
			short:   "give a record another TTL, its value stays",
			example: "expire user1 token 3600\nexpire user1 token 2h",
			aliases: []string{"touch"},
			min:     3, max: 3, run: runExpire, related: []string{"persist", "ttl"},
		}, {
			use:     "persist <hash_key> <sort_key>",
			short:   "take the TTL of a record away, or put the table's default in its place; its value stays",
			example: "persist user1 token\npersist user1 token -o json",
			min:     2, max: 2, run: runPersist, related: []string{"expire", "ttl"},
		},
	}
}

// runExpire refuses a TTL of 0. The protocol reads it as "no expiry", the opposite of what the
// command would seem to say.
func runExpire(ctx context.Context, c *verbRun) error {
	ttl, err := c.ttl(2)
	if err != nil {
		return err
	}
	if ttl == 0 {
		return usagef("ttl_in_seconds is 0; persist takes a TTL away, del deletes the record")
	}
	return c.expire(ctx, ttl)
}

func runPersist(ctx context.Context, c *verbRun) error { return c.expire(ctx, 0) }

func (c *verbRun) expire(ctx context.Context, ttl time.Duration) error {
	return c.onRecord(ctx, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		return c.acknowledge(t.Expire(ctx, hashKey, sortKey, ttl))
	})
}
