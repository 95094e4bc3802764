package cli

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// FilterHelp summarises the filter syntax of --where and --if. It is meant for Verb.Details.
const FilterHelp = `filters (put them in single quotes):
  status = "open" and (total > 100 or not exists(address.city))
  items[0].sku in ("a", "b"), total between 5 and 9, begins_with(name, "A"), contains(tags, "new")
  tags[*] = "new" (any element), size(tags) > 2, nocase(email) = "a@b.c", name like "A%", note is null
  at >= "2031-03-02T10:00:00+01:00" (as an instant), time(at, "day") = "2031-03-02" (second to year; also in group by)
  qty * price > 100, at > now() - 7d, lower(name) = "ada", coalesce(fee, 0) = 0, round(abs(x), 2) = 1.5
  $hash_key, $sort_key, $value and $expires name the keys, the whole value and the expiry time
  each ? stands for the next --arg, or the next element of --args`

// WhereFlags adds the --where flag, a filter that the servers evaluate, and the flags for its parameters.
// Run.Where reads them.
func WhereFlags(f *pflag.FlagSet) {
	f.String("where", "", `only records that match this filter, such as 'status = "open" and total > 100'`)
	ParameterFlags(f)
}

// ParameterFlags adds --arg and --args, which supply the values for the ? placeholders in a command's
// expressions. Run.Parameters reads them.
func ParameterFlags(f *pflag.FlagSet) {
	f.StringArray("arg", nil, "literal text for the next ? in an expression; may be repeated")
	f.String("args", "", `values for all ? as a JSON array, such as '["open", 100]'`)
}

// Parameters holds the placeholder values that a command's expressions have not consumed yet. Parse the
// expressions in the order in which they were typed, and then call Done.
type Parameters struct {
	left []any
	run  *Run
	// mistakes are the refusals that the expressions have caused so far.
	mistakes []warn.Warning
}

// Parameters reads the flags added by ParameterFlags. Prefixes such as file: are not interpreted in --arg, so
// it is safe to pass untrusted text in it.
func (c *Run) Parameters() (*Parameters, error) {
	p := &Parameters{run: c}
	for _, text := range c.FlagList("arg") {
		p.left = append(p.left, text)
	}
	var values []json.RawMessage
	switch {
	case !c.Flags.Changed("args"):
	case c.Flags.Changed("arg"):
		return nil, Usagef("--arg and --args cannot be combined; put all values into --args")
	case json.Unmarshal([]byte(c.FlagText("args")), &values) != nil:
		return nil, Usagef(`--args is not a JSON array; write it as in --args '["open", 100]'`)
	}
	for _, v := range values {
		p.left = append(p.left, v)
	}
	return p, nil
}

// Filter parses a filter. place identifies the filter in error messages, for example "--where".
func (p *Parameters) Filter(place, text string) (*expr.Filter, error) {
	return parseExpression(p, place, writtenExpression{text: text, isFilter: true}, expr.ParseFilter)
}

// SQLFilter is like Filter, but for select statements, where a name in double quotes refers to a field.
func (p *Parameters) SQLFilter(place, text string) (*expr.Filter, error) {
	return parseExpression(p, place, writtenExpression{text: text, isFilter: true, isSQL: true}, expr.ParseSQLFilter)
}

// Update parses the actions of an update.
func (p *Parameters) Update(place, text string) (*expr.Update, error) {
	return p.checkShifts(parseExpression(p, place, writtenExpression{text: text}, expr.ParseUpdate))
}

// checkShifts records a mistake if u uses an array position that an earlier removal has shifted.
func (p *Parameters) checkShifts(u *expr.Update, err error) (*expr.Update, error) {
	if err == nil && u.ShiftedRemoval() {
		p.mistakes = append(p.mistakes, warn.ShiftedPositions.New("actions run in order, so removing an element "+
			"shifts the positions after it; list all removals last, in one remove clause"))
	}
	return u, err
}

// SyntaxAdvice is the advice for an expression that cannot be parsed.
const SyntaxAdvice = "help query shows the syntax of filters, and help update the syntax of updates"

// Take returns the values for the placeholders in the next expression. place identifies it in error messages.
func (p *Parameters) Take(place, text string) (args []any, _ error) {
	p.mistakes = append(p.mistakes, quotingMistakes(text, p.run.Session.Variables)...)
	if text == "" { // for example, an unset variable
		return nil, Usagef(place + " is empty; give it an expression")
	}
	n := expr.Parameters(text)
	if n > len(p.left) {
		return nil, Usagef(place + " has a ? placeholder without a value; pass one --arg per placeholder")
	}
	args, p.left = p.left[:n], p.left[n:]
	return args, nil
}

func parseExpression[T any](
	p *Parameters, place string, written writtenExpression, parser func(string, ...any) (*T, error),
) (*T, error) {
	args, err := p.Take(place, written.text)
	if err != nil {
		return nil, err
	}
	parsed, err := parser(written.text, args...)
	if err != nil {
		return nil, &UsageError{Text: place + ": " + err.Error(), Try: SyntaxAdvice}
	}
	if sql, ok := any(parsed).(interface{ QuotedNames() []expr.QuotedName }); ok {
		p.run.quoted = append(p.run.quoted, sql.QuotedNames()...)
	}
	return parsed, nil
}

// Done returns a usage error if there are more values than placeholders. It returns a Refusal if an
// expression is ambiguous.
func (p *Parameters) Done() error {
	if len(p.left) > 0 {
		return Usagef(fmt.Sprintf("too many values for the ? placeholders (%d extra); write an unquoted ? for each --arg",
			len(p.left)))
	}
	if asWritten, err := p.run.isAsWritten(); asWritten || err != nil {
		return err
	}
	return p.run.Refuse(p.mistakes...)
}

// Where parses the flags added by WhereFlags. It returns nil if --where was not given. The filter's String
// method returns its text with the parameters substituted.
func (c *Run) Where() (where *expr.Filter, _ error) {
	p, err := c.Parameters()
	if err == nil && c.Flags.Changed("where") {
		where, err = p.Filter("--where", c.FlagText("where"))
	}
	if err != nil {
		return nil, err
	}
	return where, p.Done()
}
