package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// TransactionVerbs returns the commands for atomic transactions across hash keys.
//
// All steps of a transaction are arguments of a single command, which can be continued over several lines with
// backslashes. This is for safety. A step on a separate line would also be a valid command, so a script that
// continues after an error would run the step without the transaction's conditions.
func TransactionVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "transaction <step> [step ...]",
			Short:   "atomically check, read and write records with different hash keys",
			Details: stepsHelp(),
			Example: "transaction if ada balance int_greater_or_equal 10 incr ada balance -10 incr bob balance 10\n" +
				"transaction --id signup-7 if email:ada user not_exist set email:ada user 7 set user:7 name Ada\n" +
				"transaction get ada balance get bob balance",
			Min: 1, Max: cli.Unlimited, Flags: transactionFlags, Writes: true, Run: runTransaction, Next: nextInSteps,
			ShowsRows: hasReadingStep, Related: []string{"transaction_outcome"},
		}, {
			Use: "transaction_outcome <id>", Short: "check whether a recent transaction was committed, and cancel it if not",
			Example: "transaction_outcome signup-7\ntransaction_outcome signup-7 -o json",
			Min:     1, Max: 1, Run: runTransactionOutcome, Related: []string{"transaction"},
		},
	}
}

func transactionFlags(f *pflag.FlagSet) {
	cli.ParameterFlags(f)
	f.String("id", "", fmt.Sprintf(
		"idempotency key: a transaction with this id is applied only once, even if it is resent within %.0f minutes",
		client.TransactionIDLifetime.Minutes()))
}

var transactionColumns = render.Columns("hash_key", "sort_key", "value", "version")

func hasReadingStep(c *cli.Run) bool {
	return slices.Contains(c.Texts(0), "get") || slices.Contains(c.Texts(0), "incr")
}

func runTransaction(ctx context.Context, c *cli.Run) error {
	steps, err := parseSteps(c)
	if err := cmp.Or(c.RefuseEmpty("id"), err, c.Session.Printer.CheckView(transactionColumns)); err != nil {
		return err
	}
	return c.OnTable(ctx, func(ctx context.Context, t *client.Table) error {
		if err := checkUpdates(ctx, c, t, steps); err != nil {
			return err
		}
		txn := t.Transaction()
		if c.Flags.Changed("id") {
			txn.WithID(c.FlagText("id"))
		}
		var read []client.Key
		for _, s := range steps {
			if s.form.name == "if" {
				txn.If(s.HashKey, s.check)
			} else {
				txn.Then(s.HashKey, s.mutation)
			}
			if s.form.reads {
				read = append(read, s.Key)
			}
		}
		result, err := txn.Commit(ctx)
		if failed, ok := errors.AsType[*client.ConditionError](err); ok {
			text := fmt.Sprintf("Condition %d did not hold, so nothing was written: %v", failed.Index+1, failed)
			if failed.Repeated {
				text += ". This is the outcome of an earlier request with the same id; use another --id to check again"
			}
			return c.Negative(cli.CodeNotMet, cli.SummaryWith(text, "failed_condition", failed.Index+1))
		}
		if missing, ok := errors.AsType[*client.Error](err); ok && errors.Is(err, client.ErrNotFound) {
			text := fmt.Sprintf("Not found, so nothing was written: %v; the step upsert creates it", missing.Cause)
			return c.Negative(cli.CodeNotFound, render.Summary{Text: text})
		}
		if errors.Is(err, client.ErrCanceled) && ctx.Err() == nil { // cancelled on the server, not by Ctrl-C
			return &cli.Refusal{Code: "CANCELLED", What: "transaction: not committed",
				Cause: "the transaction with this id was cancelled by transaction_outcome",
				Try:   "use another --id", Exit: cli.ExitFailed}
		}
		if err != nil {
			return err
		}
		return showTransaction(c, read, result)
	})
}

// showTransaction prints one row for each get and incr step, even if the record does not exist.
func showTransaction(c *cli.Run, read []client.Key, result client.TransactionResult) error {
	c.Open(transactionColumns, func(p *render.Printer, row []any) string {
		if row[2] == nil {
			return p.Text(row[0]) + " : " + p.Text(row[1]) + " not found"
		}
		return p.Text(row[0]) + " : " + p.Text(row[1]) + " => " + p.Text(row[2])
	})
	for i, r := range result.Records {
		var value, version any
		if r.Value != nil {
			value = render.Bytes(r.Value)
		}
		if r.Value == nil || r.Version != 0 { // omit an unknown version, because 0 means that the record does not exist
			version = int64(r.Version)
		}
		c.Row(render.Bytes(read[i].HashKey), render.Bytes(read[i].SortKey), value, version)
	}
	s := cli.SummaryWith("OK", "repeated", result.Repeated)
	if result.Repeated {
		s.Text = "OK, done by an earlier request with this id"
	}
	if result.RecordsLost {
		s.Text += "; the records that it read were too large to be stored with its outcome"
		s.Fields = append(s.Fields, render.Field{Name: "rows_lost", Value: true})
	}
	if result.Number != 0 { // in hexadecimal, as the changes command prints it
		s.Fields = append(s.Fields, render.Field{Name: "transaction", Value: strconv.FormatUint(result.Number, 16)})
	}
	return c.Done(s)
}

func runTransactionOutcome(ctx context.Context, c *cli.Run) error {
	return c.OnTable(ctx, func(ctx context.Context, t *client.Table) error {
		done, err := t.TransactionOutcome(ctx, c.Text(0))
		if err != nil {
			return err
		}
		if !done {
			text := fmt.Sprintf("Not done on table %q in the last %.0f minutes, and now cancelled", t.Name(), client.TransactionIDLifetime.Minutes())
			return c.Negative(cli.CodeNotFound, cli.SummaryWith(text, "done", false))
		}
		return c.Answered(cli.SummaryWith("Done", "done", true))
	})
}
