package command

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
)

// batchVerbs work on records of several hash keys. The client sends a batch as several concurrent
// requests, so it is not atomic and may fail in part.
func batchVerbs() []verb {
	return []verb{
		{
			use: "batch_get <hash_key> <sort_key> [hash_key sort_key ...]", short: "read records of several hash keys at once",
			example: "batch_get user1 name user2 name\nbatch_get user1 name user2 name -o jsonl",
			min:     2, max: unlimited, run: runBatchGet,
		}, {
			use: "batch_set <hash_key> <sort_key> <value> [hash_key sort_key value ...]", short: "write records of several hash keys at once",
			example: "batch_set user1 name Ada user2 name Bob\nbatch_set user1 seen now user2 seen now --ttl 60",
			min:     3, max: unlimited, flags: batchSetFlags, run: runBatchSet,
		}, {
			use: "batch_del <hash_key> <sort_key> [hash_key sort_key ...]", short: "delete records of several hash keys at once",
			example: "batch_del user1 seen user2 seen\nbatch_del user1 seen",
			min:     2, max: unlimited, run: runBatchDel,
		}, {
			use: "compare_exchange <hash_key> <sort_key> <expected> <desired> [ttl_in_seconds]", short: "replace a value if it is what one expects",
			example: "compare_exchange user1 state new active\ncompare_exchange user1 state active idle 3600",
			min:     4, max: 5, run: runExchange, related: []string{"check_and_set"},
		},
	}
}

// tuples decodes all arguments, whose number must be a multiple of each.
func (c *verbRun) tuples(each int) ([][]byte, error) {
	if len(c.args)%each != 0 {
		return nil, &usageError{text: "the last record is not complete", try: "usage: " + Usage(c.verb)}
	}
	return c.keys(0)
}

// batchKeys reads all arguments as hash key and sort key, by turns.
func (c *verbRun) batchKeys() (keys []client.Key, err error) {
	words, err := c.tuples(2)
	for pair := range slices.Chunk(words, 2) {
		keys = append(keys, client.Key{HashKey: pair[0], SortKey: pair[1]})
	}
	return keys, err
}

// runBatchGet prints the records that exist, in the order of the arguments. Missing ones are
// counted and do not change the exit status. Any other failure prints no record at all.
func runBatchGet(ctx context.Context, c *verbRun) error {
	keys, err := c.batchKeys()
	if err != nil {
		return err
	}
	return c.onTable(ctx, func(ctx context.Context, t *client.Table) error {
		got, err := t.BatchGet(ctx, keys)
		if err != nil {
			return err
		}
		show, found := c.openRecords(false), 0
		for i, r := range got {
			if errors.Is(r.Err, client.ErrNotFound) {
				continue
			}
			found++
			if err := show(client.Row{HashKey: keys[i].HashKey, SortKey: keys[i].SortKey, Value: r.Value}); err != nil {
				return err
			}
		}
		return c.done(summaryWith(fmt.Sprintf("%s, %d not found", counted(found, "record"), len(keys)-found), "not_found", len(keys)-found))
	})
}

// batchError reduces the per-record results of a batch to one error, which says how many records
// were written nevertheless. It modifies errs.
func batchError(errs []error, err error) error {
	err = firstOf(errs, err)
	done := len(slices.DeleteFunc(errs, func(e error) bool { return e != nil }))
	return afterRecords(int64(done), err)
}

func batchSetFlags(f *pflag.FlagSet) { f.String("ttl", "0", "seconds the records live; 0 = for ever") }

func runBatchSet(ctx context.Context, c *verbRun) error {
	words, err := c.tuples(3)
	if err != nil {
		return err
	}
	ttl, err := seconds("--ttl", c.flagText("ttl"))
	if err != nil {
		return err
	}
	var entries []client.Entry
	for i := 0; i < len(words); i += 3 {
		entries = append(entries, client.Entry{HashKey: words[i], SortKey: words[i+1], Value: words[i+2], TTL: ttl})
	}
	return c.onTable(ctx, func(ctx context.Context, t *client.Table) error {
		if err := batchError(t.BatchSet(ctx, entries)); err != nil {
			return err
		}
		return c.done(summaryWith("OK", "written", len(entries)))
	})
}

func runBatchDel(ctx context.Context, c *verbRun) error {
	keys, err := c.batchKeys()
	if err != nil {
		return err
	}
	return c.onTable(ctx, func(ctx context.Context, t *client.Table) error {
		if err := batchError(t.BatchDel(ctx, keys)); err != nil {
			return err
		}
		return c.done(summaryWith(fmt.Sprintf("%d key-value pairs deleted.", len(keys)), "deleted", len(keys)))
	})
}

// runExchange replaces a value atomically. A mismatch is a negative answer that includes the actual
// value, so that a script can try again without another read.
func runExchange(ctx context.Context, c *verbRun) error {
	words, err := c.keys(2)
	if err != nil {
		return err
	}
	ttl, err := c.ttl(4)
	if err != nil {
		return err
	}
	return c.onRecord(ctx, func(ctx context.Context, t *client.Table, hashKey, sortKey []byte) error {
		r, err := t.CompareExchange(ctx, hashKey, sortKey, words[0], words[1], ttl)
		if err != nil {
			return err
		}
		s := summaryWith("Exchanged.", "exchanged", r.Exchanged)
		if r.Exchanged {
			return c.answered(s)
		}
		s.Text = "Not exchanged, the record does not exist."
		s.Fields = append(s.Fields, render.Field{Name: "exist", Value: r.Exist})
		if r.Exist {
			s.Text = "Not exchanged, the value is " + c.session.Printer.Text(render.Bytes(r.Actual))
			s.Fields = append(s.Fields, render.Field{Name: "actual", Value: render.Bytes(r.Actual)})
		}
		return c.negative(codeNotMet, s)
	})
}
