package command

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
)

// recordVerbs work on one record.
func recordVerbs() []verb {
	return []verb{
		{
			use:     "set <hash_key> <sort_key> <value> [ttl_in_seconds]",
			short:   "write a record",
			example: "set user1 name Ada\nset user1 token hex:00FF 3600\nset user1 photo file:ada.jpg",
			min:     3, max: 4, flags: versionFlag, run: runSet,
		}, {
			use:     "get <hash_key> <sort_key>",
			short:   "read a record",
			example: "get user1 name\nget \"user 1\" 'sort key'",
			min:     2, max: 2, flags: detailedFlag, run: runGet,
		}, {
			use:     "del <hash_key> <sort_key>",
			short:   "delete a record",
			example: "del user1 name\ndel \"user 1\" hex:00FF",
			min:     2, max: 2, flags: versionFlag, run: runDel,
		}, {
			use:     "exist <hash_key> <sort_key>",
			short:   "tell whether a record exists",
			example: "exist user1 name\nexist user1 name -o json",
			min:     2, max: 2, run: runExist,
		}, {
			use:     "ttl <hash_key> <sort_key>",
			short:   "show the seconds a record has left",
			example: "ttl user1 token\nttl user1 name -o json",
			min:     2, max: 2, run: runTTL,
		}, {
			use:     "incr <hash_key> <sort_key> [increment]",
			short:   "add to a record that holds a decimal number",
			example: "incr user1 visits\nincr user1 visits -5",
			min:     2, max: 3, run: runIncr,
		},
	}
}

func runSet(ctx context.Context, c *verbRun) error {
	var hashKey, sortKey, value []byte
	ttl, err := c.ttl(3)
	if err := cmp.Or(c.decodeArgs(&hashKey, &sortKey, &value), err); err != nil {
		return err
	}
	return c.onTable(ctx, func(ctx context.Context, t *client.Table) error {
		if c.flags.Changed("if_version") {
			return c.writeIfVersion(ctx, t, hashKey, sortKey, client.PutMutation(sortKey, value, ttl))
		}
		err := t.SetTTL(ctx, hashKey, sortKey, value, ttl)
		if err == nil && ttl > 0 { // a value of two words without quotes is easily taken for one with a TTL
			return c.answered(render.Summary{Text: c.wording(fmt.Sprintf("OK, expires in %v", ttl), "OK")})
		}
		return c.acknowledge(err)
	})
}

// runGet prints only the value for people and for -o raw. The other formats include the keys, so
// that a line of -o jsonl or -o csv can be imported.
func runGet(ctx context.Context, c *verbRun) error {
	if c.flagOn("detailed") {
		return runGetDetailed(ctx, c)
	}
	return c.onRecord(ctx, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		value, err := t.Get(ctx, hashKey, sortKey)
		if err != nil {
			return err
		}
		shape := render.Shape{Verb: c.verb, Columns: render.Columns("hash_key", "sort_key", "value"), Alone: 3}
		shape.Line = func(p *render.Printer, row []any) string { return p.Text(row[2]) }
		c.result = c.session.Printer.Begin(shape)
		c.row(render.Bytes(hashKey), render.Bytes(sortKey), render.Bytes(value))
		return c.answered(render.Summary{})
	})
}

// runDel succeeds whether or not the record existed, since the reply to a delete does not tell.
func runDel(ctx context.Context, c *verbRun) error {
	return c.onRecord(ctx, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		if c.flags.Changed("if_version") {
			return c.writeIfVersion(ctx, t, hashKey, sortKey, client.DeleteMutation(sortKey))
		}
		return c.acknowledge(t.Del(ctx, hashKey, sortKey))
	})
}

func runExist(ctx context.Context, c *verbRun) error {
	return c.onRecord(ctx, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		there, err := t.Exist(ctx, hashKey, sortKey)
		if err != nil {
			return err
		}
		return c.existence(there)
	})
}

// existence ends the result of exist. False has the status of "not found", for scripts to test.
func (c *verbRun) existence(there bool) error {
	if !there {
		return c.negative(codeNotFound, summaryWith("False", "exist", false))
	}
	return c.answered(summaryWith("True", "exist", true))
}

// runTTL prints "Infinite", or null for programs, for a record without expiry.
func runTTL(ctx context.Context, c *verbRun) error {
	return c.onRecord(ctx, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		ttl, err := t.TTL(ctx, hashKey, sortKey)
		switch {
		case err != nil:
			return err
		case ttl == client.NoTTL:
			return c.answered(summaryWith("Infinite", "ttl_seconds", nil))
		}
		left := int64(ttl.Seconds())
		return c.answered(summaryWith(strconv.FormatInt(left, 10), "ttl_seconds", left))
	})
}

// runIncr prints the new sum. A missing record counts as 0. The client does not repeat an increment
// whose answer was lost, and the command then ends with ExitInDoubt.
func runIncr(ctx context.Context, c *verbRun) error {
	by, err := strconv.ParseInt(c.optional(2, "1"), 10, 64)
	if err != nil {
		return usagef(fmt.Sprintf("increment is %q, not a whole number of 64 bits", c.text(2)))
	}
	return c.onRecord(ctx, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		sum, err := t.Incr(ctx, hashKey, sortKey, by)
		if err != nil {
			return err
		}
		return c.answered(summaryWith(strconv.FormatInt(sum, 10), "value", sum))
	})
}

// onTable runs f on the current table. One session timeout covers connecting, routing and all
// retries. Verbs decode their arguments first, so that a usage error sends no write and time spent
// on standard input does not count.
func (c *verbRun) onTable(ctx context.Context, f func(context.Context, *client.Table) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.session.Timeout)
	defer cancel()
	t, err := c.session.table(ctx)
	if err != nil {
		return err
	}
	return f(ctx, t)
}

// onRecord is onTable for the record that the first two arguments name. If f returns
// client.ErrNotFound or client.ErrVersion, the command ends with a negative answer instead of an
// error.
func (c *verbRun) onRecord(ctx context.Context, f func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error) error {
	var hashKey, sortKey []byte
	if err := c.decodeArgs(&hashKey, &sortKey); err != nil {
		return err
	}
	return c.onTable(ctx, func(ctx context.Context, t *client.Table) error {
		return c.unmet(f(ctx, t, hashKey, sortKey))
	})
}

// onHashKey is onTable for the hash key that the first argument names.
func (c *verbRun) onHashKey(ctx context.Context, f func(ctx context.Context, t *client.Table, hashKey []byte) error) error {
	hashKey, err := c.bytes(0)
	if err != nil {
		return err
	}
	return c.onTable(ctx, func(ctx context.Context, t *client.Table) error { return f(ctx, t, hashKey) })
}
