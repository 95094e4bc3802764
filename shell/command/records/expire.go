package records

import (
	"context"
	"errors"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/warn"
)

// ExpiryVerbs returns the commands that change a record's TTL without changing its value.
func ExpiryVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "expire <hash_key> <sort_key> <ttl_in_seconds>",
			Short:   "change the TTL of a record without rewriting its value",
			Example: "expire user1 token 3600\nexpire user1 token 2h",
			Aliases: []string{"touch"},
			Min:     3, Max: 3, Writes: true, Run: runExpire, Related: []string{"persist", "ttl"},
		}, {
			Use:     "persist <hash_key> <sort_key>",
			Short:   "remove the TTL of a record",
			Example: "persist user1 token\npersist user1 token -o json",
			Min:     2, Max: 2, Writes: true, Run: runPersist, Related: []string{"expire", "ttl"},
		},
	}
}

// runExpire sets a record's TTL. It rejects a TTL of 0, which the protocol treats as "never expire" although
// the user probably means "expire now".
func runExpire(ctx context.Context, c *cli.Run) error {
	ttl, err := ttlOf(c, 2)
	if err != nil {
		return err
	}
	if ttl == 0 {
		return cli.Usagef("ttl_in_seconds is 0; use persist to remove a TTL, or del to delete the record")
	}
	return onRecord(ctx, c, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		return c.Acknowledge(t.Expire(ctx, hashKey, sortKey, ttl))
	})
}

// runPersist makes a record permanent. If the servers cannot bypass the table's default TTL, it removes the record's
// own TTL, and warns if the record will still expire.
func runPersist(ctx context.Context, c *cli.Run) error {
	defaultApplies := false
	err := onRecord(ctx, c, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		err := t.Expire(ctx, hashKey, sortKey, client.Permanent)
		if errors.Is(err, client.ErrNotSupported) {
			defaultApplies, err = true, t.Expire(ctx, hashKey, sortKey, client.NoTTL)
		}
		return c.Acknowledge(err)
	})
	if err != nil || !defaultApplies {
		return err
	}
	if ttl := c.Session.DefaultTTLOf(ctx, c.Session.Table); ttl > 0 {
		c.PrintWarnings(warn.DefaultTTLApplies.New(
			"the record is not permanent: it expires in " + ttl.String() + ", which is the table's default_ttl"))
	}
	return nil
}
