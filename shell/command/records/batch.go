package records

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// BatchVerbs returns the commands that operate on records with different hash keys. The client sends a batch
// as several concurrent requests, so a batch is not atomic and may partially fail.
func BatchVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "batch_get <hash_key> <sort_key> [hash_key sort_key ...]",
			Short:   "read records with different hash keys in one batch",
			Example: "batch_get user1 name user2 name\nbatch_get user1 name user2 name -o jsonl",
			Min:     2, Max: cli.Unlimited, AnyReplica: true, Run: runBatchGet,
		}, {
			Use:     "batch_set <hash_key> <sort_key> <value> [hash_key sort_key value ...]",
			Short:   "write records with different hash keys in one batch",
			Example: "batch_set user1 name Ada user2 name Bob\nbatch_set user1 seen now user2 seen now --ttl 60",
			Min:     3, Max: cli.Unlimited, Flags: batchSetFlags, Writes: true, Run: runBatchSet,
		}, {
			Use:     "batch_del <hash_key> <sort_key> [hash_key sort_key ...]",
			Short:   "delete records with different hash keys in one batch",
			Example: "batch_del user1 seen user2 seen\nbatch_del user1 seen",
			Min:     2, Max: cli.Unlimited, Writes: true, Run: runBatchDel,
		}, {
			Use:     "compare_exchange <hash_key> <sort_key> <expected> <desired> [ttl_in_seconds]",
			Short:   "replace a value only if it equals the expected value",
			Example: "compare_exchange user1 state new active\ncompare_exchange user1 state active idle 3600",
			Min:     4, Max: 5, Flags: ttlFlag, Writes: true, Run: runExchange, Related: []string{"check_and_set"},
		},
	}
}

// tuples decodes all arguments, and checks that they form complete groups of the given size.
func tuples(c *cli.Run, each int) ([][]byte, error) {
	if len(c.Args)%each != 0 {
		return nil,
			&cli.UsageError{Text: "the arguments for the last record are incomplete", Try: "usage: " + cli.Usage(c.Verb)}
	}
	return c.Keys(0)
}

// batchKeys parses the arguments as pairs of hash key and sort key.
func batchKeys(c *cli.Run) (keys []client.Key, err error) {
	words, err := tuples(c, 2)
	for pair := range slices.Chunk(words, 2) {
		keys = append(keys, client.Key{HashKey: pair[0], SortKey: pair[1]})
	}
	return keys, err
}

// runBatchGet prints the records that exist, in argument order. Missing records are counted and do not affect
// the exit status. After any other failure, no records are printed.
func runBatchGet(ctx context.Context, c *cli.Run) error {
	keys, err := batchKeys(c)
	if err != nil {
		return err
	}
	return c.OnTable(ctx, func(ctx context.Context, t *client.Table) error {
		got, err := t.BatchGet(ctx, keys)
		if err != nil {
			return err
		}
		show, found := openRecords(c, false), 0
		for i, r := range got {
			if errors.Is(r.Err, client.ErrNotFound) {
				continue
			}
			found++
			if err := show(client.Row{HashKey: keys[i].HashKey, SortKey: keys[i].SortKey, Value: r.Value}); err != nil {
				return err
			}
		}
		text := fmt.Sprintf("%s, %d not found", plural.Count(c.Shown(found), "record"), len(keys)-found)
		return c.Done(cli.SummaryWith(text, "not_found", len(keys)-found))
	})
}

// batchError combines the per-record errors of a batch into one error that also reports how many records were
// written. It modifies errs.
func batchError(errs []error, err error) error {
	err = cli.FirstOf(errs, err)
	done := len(slices.DeleteFunc(errs, func(e error) bool { return e != nil }))
	return cli.AfterRecords(int64(done), err)
}

func batchSetFlags(f *pflag.FlagSet) {
	f.String("ttl", "0", "time to live, such as 3600, 12h or 7d; 0 = none")
}

func runBatchSet(ctx context.Context, c *cli.Run) error {
	words, err := tuples(c, 3)
	if err != nil {
		return err
	}
	ttl, err := cli.TTL("--ttl", c.FlagText("ttl"))
	if err != nil {
		return err
	}
	var entries []client.Entry
	values := make(map[[2]string][]byte)
	for i := 0; i < len(words); i += 3 {
		record := [2]string{string(words[i]), string(words[i+1])}
		if first, given := values[record]; given && !bytes.Equal(first, words[i+2]) {
			return cli.Usagef(fmt.Sprintf("the record %s : %s is given twice, with different values",
				cli.Quoted(record[0]), cli.Quoted(record[1])))
		}
		values[record] = words[i+2]
		entries = append(entries, client.Entry{HashKey: words[i], SortKey: words[i+1], Value: words[i+2], TTL: ttl})
	}
	return c.OnTable(ctx, func(ctx context.Context, t *client.Table) error {
		if err := batchError(t.BatchSet(ctx, entries)); err != nil {
			return err
		}
		return c.Done(cli.SummaryWith("OK", "written", len(entries)))
	})
}

func runBatchDel(ctx context.Context, c *cli.Run) error {
	keys, err := batchKeys(c)
	if err != nil {
		return err
	}
	return c.OnTable(ctx, func(ctx context.Context, t *client.Table) error {
		if err := batchError(t.BatchDel(ctx, keys)); err != nil {
			return err
		}
		return c.Done(cli.SummaryWith(deletedIfPresent(len(keys)), "deleted", len(keys)))
	})
}

// runExchange performs an atomic compare-and-swap. A mismatch is reported as a negative result that includes
// the actual value, so that a script can retry without another read.
func runExchange(ctx context.Context, c *cli.Run) error {
	words, err := c.Keys(2)
	if err != nil {
		return err
	}
	ttl, err := ttlOf(c, 4)
	if err != nil {
		return err
	}
	return onRecord(ctx, c, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		r, err := t.CompareExchange(ctx, hashKey, sortKey, words[0], words[1], ttl)
		if err != nil {
			return err
		}
		s := cli.SummaryWith("Exchanged.", "exchanged", r.Exchanged)
		if r.Exchanged {
			return c.Answered(s)
		}
		s.Text = "Not exchanged, the record does not exist."
		s.Fields = append(s.Fields, render.Field{Name: "exist", Value: r.Exist})
		if r.Exist {
			s.Text = "Not exchanged, the value is " + c.Session.Printer.Text(render.Bytes(r.Actual))
			s.Fields = append(s.Fields, render.Field{Name: "actual", Value: render.Bytes(r.Actual)})
		}
		return c.Negative(cli.CodeNotMet, s)
	})
}
