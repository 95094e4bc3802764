package records

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/parse"
)

// stepForm describes one kind of step of the transaction command. Every step starts with its name, a hash key
// and a sort key.
type stepForm struct {
	name  string
	rest  string // synopsis of the arguments after the keys
	words int    // number of required arguments after the keys
	reads bool   // the step produces a result row
}

var stepForms = []stepForm{
	{name: "if", rest: " <check> [operand]", words: 1},
	{name: "get", reads: true},
	{name: "set", rest: " <value> [ttl_in_seconds]", words: 1},
	{name: "update", rest: " <changes>", words: 1},
	{name: "upsert", rest: " <changes>", words: 1},
	{name: "del"},
	{name: "incr", rest: " <increment>", words: 1, reads: true},
	{name: "expire", rest: " <ttl_in_seconds>", words: 1},
}

const (
	// stepHead is the number of words that start every step: the name, the hash key and the sort key.
	stepHead = 3
	// versionCheck compares a record's version, and is available only in transactions. Version 0 means that the
	// record does not exist.
	versionCheck = "version"
	// whereCheck is the check whose operand is a filter.
	whereCheck = "where"
)

func (f stepForm) usage() string { return f.name + " <hash_key> <sort_key>" + f.rest }

func stepNames() []string { return cli.Mapped(stepForms, func(f stepForm) string { return f.name }) }

func stepChecks() []string {
	return append(strings.Split(checkTypeNames(), ", "), versionCheck, whereCheck)
}

func stepsHelp() string {
	return "steps (conditions are checked first; end a line with \\ to continue on the next line):\n  " +
		strings.Join(cli.Mapped(stepForms, stepForm.usage), "\n  ") + `
checks:
  exist, not_exist, not_empty, not_exist_or_empty; the others take an operand:
  version, match_anywhere, match_prefix, match_postfix, and bytes_ or int_ followed by
  less, less_or_equal, equal, greater_or_equal or greater;
  where takes a filter, such as 'status = "open"'
changes have the syntax of update --set, such as 'stock -= 1';
  update fails if the record does not exist, whereas upsert starts from {}`
}

// checkNamed returns the check type with the given name, or NoCheck if the name is not in checkTypes.
func checkNamed(name string) client.CheckType {
	for _, t := range checkTypes {
		if t.name == name {
			return t.kind
		}
	}
	return client.NoCheck
}

// measureStep returns the form of the first step in args and its length in words. The length exceeds
// len(args) if the step is incomplete, and is 0 if args[0] is not the name of a step.
func measureStep(args []string) (form stepForm, length int) {
	i := slices.Index(stepNames(), parse.Text(args[0]))
	if i < 0 {
		return form, 0
	}
	form = stepForms[i]
	length = stepHead + form.words
	switch {
	case form.name == "if" && len(args) >= length:
		if check := parse.Text(args[stepHead]); check == versionCheck || check == whereCheck || checkNamed(check) > client.ValueNotEmpty {
			length++
		}
	case form.name == "set" && len(args) > length && isTTL(args[length]):
		length++
	}
	return form, length
}

// nextInSteps returns the completions for the next word of a transaction. It implements cli.Verb.Next.
func nextInSteps(args []string) []string {
	for len(args) > 0 {
		form, length := measureStep(args)
		if form.name == "if" && len(args) == stepHead {
			return stepChecks()
		}
		if length == 0 || length > len(args) {
			return nil
		}
		args = args[length:]
	}
	return stepNames()
}

// step is a parsed step of a transaction. An "if" step uses the check field, and other steps use the mutation
// field.
type step struct {
	form stepForm
	client.Key
	check    client.Check
	mutation client.Mutation
	update   *expr.Update // the changes of an "update" or "upsert" step
}

func parseSteps(c *cli.Run) (steps []step, err error) {
	parameters, err := c.Parameters()
	if err != nil {
		return nil, err
	}
	for args := c.Args; len(args) > 0; {
		form, length := measureStep(args)
		switch {
		case length == 0:
			return nil, &cli.UsageError{
				Text: fmt.Sprintf("step %d begins with the unknown keyword %s", len(steps)+1, cli.Quoted(parse.Text(args[0]))),
				Try:  "the steps are " + strings.Join(stepNames(), ", ") + "; help transaction shows their arguments"}
		case length > len(args):
			return nil, &cli.UsageError{Text: fmt.Sprintf("step %d is not complete", len(steps)+1), Try: "usage: " + form.usage()}
		}
		s, err := parseStep(c, parameters, len(steps)+1, form, args[:length])
		if err != nil {
			return nil, err
		}
		steps, args = append(steps, s), args[length:]
	}
	return steps, parameters.Done()
}

// parseStep parses one step. args must have exactly the length that measureStep returned.
func parseStep(c *cli.Run, p *cli.Parameters, number int, form stepForm, args []string) (s step, err error) {
	hashKey, hashErr := c.Decode(args[1])
	sortKey, sortErr := c.Decode(args[2])
	s = step{form: form, Key: client.Key{HashKey: hashKey, SortKey: sortKey}}
	switch place := fmt.Sprint("step ", number); {
	case form.name == "if" && parse.Text(args[stepHead]) == whereCheck:
		s.check, err = filterCheck(p, place, sortKey, args[stepHead+1])
	case form.name == "if":
		s.check, err = parseCondition(c, sortKey, args[stepHead:])
	case form.name == "update":
		err = s.parseUpdate(p, place, args[stepHead], client.UpdateMutation)
	case form.name == "upsert":
		err = s.parseUpdate(p, place, args[stepHead], client.UpsertMutation)
	default:
		s.mutation, err = parseStepMutation(c, form.name, sortKey, args[stepHead:])
	}
	return s, cmp.Or(hashErr, sortErr, err)
}

func parseCondition(c *cli.Run, sortKey []byte, args []string) (check client.Check, err error) {
	name := parse.Text(args[0])
	if name == versionCheck {
		version, err := strconv.ParseUint(parse.Text(args[1]), 10, 64)
		if err != nil {
			return check, cli.Usagef("invalid version " + cli.Quoted(parse.Text(args[1])) +
				"; use the number that get --detailed shows, or 0 if the record must not exist")
		}
		return client.HasVersion(sortKey, version), nil
	}
	if check = (client.Check{SortKey: sortKey, Type: checkNamed(name)}); check.Type == client.NoCheck {
		return check, cli.Usagef(
			"unknown check type " + cli.Quoted(name) + "; the choices are " + strings.Join(stepChecks(), ", "))
	}
	if len(args) > 1 {
		check.Operand, err = c.Decode(args[1])
	}
	return check, err
}

func parseStepMutation(c *cli.Run, name string, sortKey []byte, args []string) (client.Mutation, error) {
	switch name {
	case "get":
		return client.GetMutation(sortKey), nil
	case "del":
		return client.DeleteMutation(sortKey), nil
	case "expire":
		ttl, err := cli.TTL("ttl_in_seconds", parse.Text(args[0]))
		return client.ExpireMutation(sortKey, ttl), err
	case "incr":
		by, err := strconv.ParseInt(parse.Text(args[0]), 10, 64)
		if err != nil {
			return client.Mutation{}, cli.Usagef(
				"invalid increment " + cli.Quoted(parse.Text(args[0])) + "; give a whole number")
		}
		return client.IncrMutation(sortKey, by), nil
	}
	value, err := c.Decode(args[0])
	if err != nil || len(args) == 1 {
		return client.PutMutation(sortKey, value, 0), err
	}
	ttl, err := cli.TTL("ttl_in_seconds", parse.Text(args[1]))
	return client.PutMutation(sortKey, value, ttl), err
}
