package records

import (
	"context"
	"time"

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
			Short:   "remove the TTL of a record; the table's default_ttl then applies, if it has one",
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
	return setExpiry(ctx, c, ttl)
}

// runPersist removes a record's TTL. It warns if the record will still expire because the table has a default
// TTL.
func runPersist(ctx context.Context, c *cli.Run) error {
	if err := setExpiry(ctx, c, 0); err != nil {
		return err
	}
	if ttl := c.Session.DefaultTTLOf(ctx, c.Session.Table); ttl > 0 {
		c.PrintWarnings(warn.DefaultTTLApplies.New(
			"the record is not permanent: it expires in " + ttl.String() + ", which is the table's default_ttl"))
	}
	return nil
}

func setExpiry(ctx context.Context, c *cli.Run, ttl time.Duration) error {
	return onRecord(ctx, c, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		return c.Acknowledge(t.Expire(ctx, hashKey, sortKey, ttl))
	})
}
