package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// CheckVerbs returns the conditional write commands. The server evaluates the check and applies the writes
// atomically.
//
// As in the Pegasus shell, the flag -o of these commands sets the check's operand. The flag selects the output
// format only if the check already has an operand or does not take one.
func CheckVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:   "check_and_set <hash_key> -c <check_sort_key> -t <check> -s <set_sort_key> -v <value>",
			Short: "write a record if a record with the same hash key passes a check",
			Example: "check_and_set user1 -c state -t bytes_equal -o new -s state -v active\n" +
				"check_and_set user1 -c lock -t not_exist -s lock -v me -l 30",
			Min: 1, Max: 1, Flags: checkAndSetFlags, Writes: true, Run: runCheckAndSet,
		}, {
			Use:   "check_and_mutate <hash_key> [set <sort_key> <value> [ttl] | del <sort_key>] ...",
			Short: "write and delete records if a record with the same hash key passes a check",
			Example: "check_and_mutate user1 -c state -t exist set name Ada del draft\n" +
				"check_and_mutate user1 -c state -t exist    # then lines of set and del, ended by ok or abort",
			Min: 1, Max: cli.Unlimited, Flags: checkFlags, Writes: true, Run: runCheckAndMutate,
		},
	}
}

// checkTypes lists the kinds of check, in the order of their numeric values in the protocol.
var checkTypes = []struct {
	name string
	kind client.CheckType
}{
	{"not_exist", client.ValueNotExist},
	{"not_exist_or_empty", client.ValueNotExistOrEmpty},
	{"exist", client.ValueExist},
	{"not_empty", client.ValueNotEmpty},
	{"match_anywhere", client.ValueContains},
	{"match_prefix", client.ValueHasPrefix},
	{"match_postfix", client.ValueHasPostfix},
	{"bytes_less", client.BytesLess},
	{"bytes_less_or_equal", client.BytesLessOrEqual},
	{"bytes_equal", client.BytesEqual},
	{"bytes_greater_or_equal", client.BytesGreaterOrEqual},
	{"bytes_greater", client.BytesGreater},
	{"int_less", client.IntLess},
	{"int_less_or_equal", client.IntLessOrEqual},
	{"int_equal", client.IntEqual},
	{"int_greater_or_equal", client.IntGreaterOrEqual},
	{"int_greater", client.IntGreater},
}

func checkTypeNames() string {
	names := make([]string, len(checkTypes))
	for i, t := range checkTypes {
		names[i] = t.name
	}
	return strings.Join(names, ", ")
}

func checkFlags(f *pflag.FlagSet) {
	f.StringP("check_sort_key", "c", "", "sort key of the record to check (required)")
	f.StringP("check_type", "t", "", "type of check (required): "+checkTypeNames())
	cli.Choices(f, "check_type", strings.Split(checkTypeNames(), ", ")...)
	f.StringP("check_operand", "o", "", "operand to compare the checked value with")
	f.BoolP("return_check_value", "r", false, "show the value that was checked")
}

func checkAndSetFlags(f *pflag.FlagSet) {
	checkFlags(f)
	f.StringP("set_sort_key", "s", "", "sort key of the record to write (required)")
	f.StringP("set_value", "v", "", "value to write (required)")
	f.StringP("set_value_ttl_seconds", "l", "0", "time to live, such as 3600, 12h or 7d; 0 = none")
}

// readCheck parses the check flags shared by check_and_set and check_and_mutate.
func readCheck(c *cli.Run) (check client.Check, err error) {
	if err := c.Need("check_sort_key", "check_type"); err != nil {
		return check, err
	}
	if check.SortKey, err = c.FlagBytes("check_sort_key"); err != nil {
		return check, err
	}
	name := c.FlagText("check_type")
	if check.Type = checkNamed(name); check.Type == client.NoCheck {
		return check, cli.Usagef(fmt.Sprintf("--check_type is %q; the choices are %s", name, checkTypeNames()))
	}
	check.Operand, err = c.FlagBytes("check_operand")
	check.ReturnValue = c.FlagOn("return_check_value")
	switch format := render.Format(check.Operand); {
	case check.Type > client.ValueNotEmpty || format == "":
	case slices.Contains(render.Formats, format) && !c.Flags.Changed("output"):
		c.Session.Printer.Format = format // the printer is private to this command
	default:
		c.PrintWarnings(warn.FlagIgnored.New("the check " + name + " takes no operand, so --check_operand has no effect"))
	}
	return check, err
}

func runCheckAndSet(ctx context.Context, c *cli.Run) error {
	check, err := readCheck(c)
	if err != nil {
		return err
	}
	put, err := putFlags(c)
	if err != nil {
		return err
	}
	return onHashKey(ctx, c, func(ctx context.Context, t *client.Table, hashKey []byte) error {
		result, err := t.CheckAndSet(ctx, hashKey, check, put)
		if err != nil {
			return err
		}
		return checked(c, result, check, "Set")
	})
}

func putFlags(c *cli.Run) (client.Put, error) {
	sortKey, keyErr := c.FlagBytes("set_sort_key")
	value, valueErr := c.FlagBytes("set_value")
	ttl, ttlErr := cli.TTL("--set_value_ttl_seconds", c.FlagText("set_value_ttl_seconds"))
	return client.Put{SortKey: sortKey, Value: value, TTL: ttl}, cmp.Or(c.Need("set_sort_key", "set_value"), keyErr, valueErr, ttlErr)
}

// runCheckAndMutate reads its mutations from the arguments or, if there are none, from the following input
// lines. The timeout starts only after all mutations have been read.
func runCheckAndMutate(ctx context.Context, c *cli.Run) error {
	check, err := readCheck(c)
	if err != nil {
		if len(c.Args) == 1 && !c.Session.Interactive {
			_, _ = askMutations(c) // consume the mutation lines; see askMutations
		}
		return err
	}
	mutations, err := parseMutations(c, c.Args[1:])
	if err != nil {
		return err
	}
	if len(mutations) == 0 {
		if mutations, err = askMutations(c); err != nil {
			return err
		}
	}
	if len(mutations) == 0 {
		return c.Done(render.Summary{Text: "Aborted, nothing was sent."})
	}
	return onHashKey(ctx, c, func(ctx context.Context, t *client.Table, hashKey []byte) error {
		result, err := t.CheckAndMutate(ctx, hashKey, check, mutations)
		if err != nil {
			return err
		}
		return checked(c, result, check, "Mutate")
	})
}

// parseMutations parses a sequence of `set <sort_key> <value> [ttl]` and `del <sort_key>` mutations.
func parseMutations(c *cli.Run, args []string) ([]client.Mutation, error) {
	var all []client.Mutation
	for len(args) > 0 {
		m, used, err := parseMutation(c, args)
		if err != nil {
			return nil, err
		}
		all = append(all, m)
		args = args[used:]
	}
	return all, nil
}

// parseMutation parses one mutation from the start of args, and returns the number of arguments that it
// consumed. The word after the value of a set is treated as a TTL only if it starts with a digit.
func parseMutation(c *cli.Run, args []string) (m client.Mutation, used int, err error) {
	const form = "a mutation must be set <sort_key> <value> [ttl], or del <sort_key>"
	switch verb := parse.Text(args[0]); {
	case verb == "del" && len(args) >= 2:
		sortKey, err := c.Decode(args[1])
		return client.DeleteMutation(sortKey), 2, err
	case verb == "set" && len(args) >= 3:
		sortKey, err := c.Decode(args[1])
		if err != nil {
			return m, 0, err
		}
		value, err := c.Decode(args[2])
		if err != nil || len(args) == 3 || !isTTL(args[3]) {
			return client.PutMutation(sortKey, value, 0), 3, err
		}
		ttl, err := cli.TTL("ttl", parse.Text(args[3]))
		return client.PutMutation(sortKey, value, ttl), 4, err
	}
	return m, 0, cli.Usagef(form)
}

// askMutations reads mutations from input lines until "ok" or "abort". In a script it keeps reading after an
// invalid line, because --keep-going would otherwise run the remaining lines as unconditional commands.
func askMutations(c *cli.Run) ([]client.Mutation, error) {
	var all []client.Mutation
	var mistake error
	for s := c.Session; s.More != nil && (mistake == nil || !s.Interactive); {
		if len(s.Queued) == 0 {
			text, err := s.NextLine("mutation> ")
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				return nil, err
			}
			s.Queued, err = parse.Expand(text, s.Variables)
			mistake = cmp.Or(mistake, err)
			continue
		}
		words := s.Dequeue()
		switch words[0].Text {
		case "ok":
			return all, mistake
		case "abort":
			return nil, mistake
		}
		more, err := parseMutations(c, parse.Args(words))
		all, mistake = append(all, more...), cmp.Or(mistake, err)
	}
	return nil, cmp.Or(mistake,
		cli.Usagef("no mutations were given; pass them as arguments, or on the following lines, ending with the line 'ok'"))
}

// checked prints the outcome of a conditional write.
func checked(c *cli.Run, result client.CheckResult, check client.Check, what string) error {
	s := cli.SummaryWith(c.Wording("OK", what+" succeed."), "passed", result.Passed)
	if !result.Passed {
		s.Text = c.Wording("The check did not hold, so nothing was written.", what+" failed, because check not passed.")
	}
	if check.ReturnValue {
		value, text := any(nil), c.Wording("The checked record does not exist.", "Check value not exist.")
		if result.Exist {
			value = render.Bytes(result.Value)
			text = c.Wording("Checked value: ", "Check value: ") + c.Session.Printer.Text(value)
		}
		s.Text += "\n" + text
		s.Fields = append(s.Fields, render.Field{Name: "check_value_exist", Value: result.Exist}, render.Field{Name: "check_value", Value: value})
	}
	if !result.Passed {
		return c.Negative(cli.CodeNotMet, s)
	}
	return c.Answered(s)
}
