package records

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// RecordVerbs returns the commands that operate on a single record.
func RecordVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "set <hash_key> <sort_key> <value> [ttl_in_seconds]",
			Short:   "write a record",
			Example: "set user1 name Ada\nset user1 token hex:00FF 3600\nset user1 photo file:ada.jpg",
			Min:     3, Max: 4, Flags: setFlags, Writes: true, Run: runSet,
		}, {
			Use:     "get <hash_key> <sort_key>",
			Short:   "read a record",
			Example: "get user1 name\nget \"user 1\" 'sort key'",
			Min:     2, Max: 2, Flags: detailedFlag, AnyReplica: true, Run: runGet,
		}, {
			Use:     "del <hash_key> <sort_key>",
			Short:   "delete a record",
			Example: "del user1 name\ndel \"user 1\" hex:00FF",
			Min:     2, Max: 2, Flags: versionFlag, Writes: true, Run: runDel,
		}, {
			Use:     "exist <hash_key> <sort_key>",
			Short:   "check whether a record exists",
			Example: "exist user1 name\nexist user1 name -o json",
			Min:     2, Max: 2, AnyReplica: true, Run: runExist,
		}, {
			Use:     "ttl <hash_key> <sort_key>",
			Short:   "show a record's remaining time to live, in seconds",
			Example: "ttl user1 token\nttl user1 name -o json",
			Min:     2, Max: 2, AnyReplica: true, Run: runTTL,
		}, {
			Use:     "incr <hash_key> <sort_key> [increment]",
			Short:   "increment a record that holds a decimal integer",
			Example: "incr user1 visits\nincr user1 visits -5",
			Min:     2, Max: 3, Flags: incrFlags, Writes: true, Run: runIncr,
		},
	}
}

func incrFlags(f *pflag.FlagSet) {
	ttlFlag(f)
	createTTLFlag(f)
}

func setFlags(f *pflag.FlagSet) {
	versionFlag(f)
	ttlFlag(f)
	createTTLFlag(f)
	f.Bool("keep_ttl", false, "keep the expiry of an existing record, even if it has none; requires --if_version")
}

func runSet(ctx context.Context, c *cli.Run) error {
	var hashKey, sortKey, value []byte
	ttl, createTTL, err := ttlsOf(c, 3)
	if err := cmp.Or(c.DecodeArgs(&hashKey, &sortKey, &value), err); err != nil {
		return err
	}
	if c.FlagOn("keep_ttl") && (!c.Flags.Changed("if_version") || c.Flags.Changed("ttl") || len(c.Args) > 3) {
		return cli.Usagef("--keep_ttl requires --if_version, and cannot be combined with a TTL")
	}
	return c.OnTable(ctx, func(ctx context.Context, t *client.Table) error {
		put := client.PutMutation(sortKey, value, ttl)
		if c.FlagOn("keep_ttl") || createTTL != 0 {
			put = put.WithCreateTTL(createTTL)
		}
		if c.Flags.Changed("if_version") {
			return writeIfVersion(ctx, c, t, hashKey, sortKey, put)
		}
		if createTTL != 0 {
			_, err := t.Txn(hashKey).Then(put).Commit(ctx)
			return c.Acknowledge(err)
		}
		err := t.SetTTL(ctx, hashKey, sortKey, value, ttl)
		if err == nil && ttl == client.Permanent {
			return c.Answered(render.Summary{Text: c.Wording("OK, never expires", "OK")})
		}
		// show the TTL, since an unquoted two-word value is easily misparsed as a value and a TTL
		if err == nil && ttl > 0 {
			return c.Answered(render.Summary{Text: c.Wording(fmt.Sprintf("OK, expires in %v", ttl), "OK")})
		}
		return c.Acknowledge(err)
	})
}

// runGet reads a record. Human-readable output and -o raw show only the value. The other formats include the
// keys, so that the output of -o jsonl or -o csv can be imported.
func runGet(ctx context.Context, c *cli.Run) error {
	if c.FlagOn("detailed") {
		return runGetDetailed(ctx, c)
	}
	return onRecord(ctx, c, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		value, err := t.Get(ctx, hashKey, sortKey)
		if err != nil {
			return err
		}
		shape := render.Shape{Verb: c.Verb, Columns: render.Columns("hash_key", "sort_key", "value"), Alone: 3}
		shape.Line = func(p *render.Printer, row []any) string { return p.Indented(row[2]) }
		c.Result = c.Session.Printer.Begin(shape)
		c.Row(render.Bytes(hashKey), render.Bytes(sortKey), render.Bytes(value))
		return c.Answered(render.Summary{})
	})
}

// runDel deletes a record. It succeeds whether or not the record existed, because the server's reply does not
// distinguish the two cases.
func runDel(ctx context.Context, c *cli.Run) error {
	return onRecord(ctx, c, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		if c.Flags.Changed("if_version") {
			return writeIfVersion(ctx, c, t, hashKey, sortKey, client.DeleteMutation(sortKey))
		}
		return c.Acknowledge(t.Del(ctx, hashKey, sortKey))
	})
}

func runExist(ctx context.Context, c *cli.Run) error {
	return onRecord(ctx, c, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		there, err := t.Exist(ctx, hashKey, sortKey)
		if err != nil {
			return err
		}
		return existence(c, there)
	})
}

// existence prints the result of the exist command. If the record is missing, the exit status is "not found",
// so that scripts can test it.
func existence(c *cli.Run, there bool) error {
	if !there {
		return c.Negative(cli.CodeNotFound, cli.SummaryWith("False", "exist", false))
	}
	return c.Answered(cli.SummaryWith("True", "exist", true))
}

// runTTL prints a record's remaining TTL in seconds. For a record without an expiry it prints "Infinite", or
// null in machine-readable output.
func runTTL(ctx context.Context, c *cli.Run) error {
	return onRecord(ctx, c, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		ttl, err := t.TTL(ctx, hashKey, sortKey)
		switch {
		case err != nil:
			return err
		case ttl == client.NoTTL:
			return c.Answered(cli.SummaryWith("Infinite", "ttl_seconds", nil))
		}
		left := int64(ttl.Seconds())
		return c.Answered(cli.SummaryWith(strconv.FormatInt(left, 10), "ttl_seconds", left))
	})
}

// runIncr increments a record and prints the new value. A missing record counts as 0. The client does not
// retry an increment whose reply was lost; the command then exits with ExitInDoubt.
func runIncr(ctx context.Context, c *cli.Run) error {
	by, err := strconv.ParseInt(c.Optional(2, "1"), 10, 64)
	if err != nil {
		return cli.Usagef(fmt.Sprintf("increment is %q, which is not a 64-bit integer", c.Text(2)))
	}
	ttl, createTTL, err := ttlsOf(c, len(c.Args))
	if err != nil {
		return err
	}
	return onRecord(ctx, c, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		var sum int64
		if createTTL == 0 {
			sum, err = t.IncrTTL(ctx, hashKey, sortKey, by, ttl)
		} else {
			sum, err = commitIncr(ctx, t, hashKey, client.IncrMutation(sortKey, by).WithCreateTTL(createTTL))
		}
		if err != nil {
			return err
		}
		return c.Answered(cli.SummaryWith(strconv.FormatInt(sum, 10), "value", sum))
	})
}

func commitIncr(ctx context.Context, t *client.Table, hashKey []byte, incr client.Mutation) (sum int64, _ error) {
	r, err := t.Txn(hashKey).Then(incr).Commit(ctx)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(r.Records[0].Value), 10, 64)
}

// onRecord is like cli.Run.OnTable, but also passes f the hash key and sort key from the first two arguments.
// If f returns client.ErrNotFound or client.ErrVersion, the command reports a negative result instead of an
// error.
func onRecord(ctx context.Context, c *cli.Run, f func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error) error {
	var hashKey, sortKey []byte
	if err := c.DecodeArgs(&hashKey, &sortKey); err != nil {
		return err
	}
	return c.OnTable(ctx, func(ctx context.Context, t *client.Table) error {
		return unmet(c, f(ctx, t, hashKey, sortKey))
	})
}

// onHashKey is like cli.Run.OnTable, but also passes f the hash key from the first argument.
func onHashKey(ctx context.Context, c *cli.Run, f func(ctx context.Context, t *client.Table, hashKey []byte) error) error {
	hashKey, err := c.Bytes(0)
	if err != nil {
		return err
	}
	return c.OnTable(ctx, func(ctx context.Context, t *client.Table) error { return f(ctx, t, hashKey) })
}
