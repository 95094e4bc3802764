package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/kv/expr"
)

// FilterHelp summarises the language of --where and --if, for Verb.Details.
const FilterHelp = `filters (put them in single quotes):
  status = "open" and (total > 100 or not exists(address.city))
  items[0].sku in ("a", "b"), total between 5 and 9, begins_with(name, "A"), contains(tags, "new")
  tags[*] = "new" (any element), size(tags) > 2, nocase(email) = "a@b.c", name like "A%", note is null
  $hash_key, $sort_key and $value name the keys and the whole value
  each ? stands for the next --arg, or the next element of --args`

// WhereFlags adds a filter that the servers test, and its parameters. Run.Where reads them.
func WhereFlags(f *pflag.FlagSet) {
	f.String("where", "", `only records that match this filter, such as 'status = "open" and total > 100'`)
	ParameterFlags(f)
}

// ParameterFlags adds the values of the question marks in a command's expressions. Run.Parameters reads them.
func ParameterFlags(f *pflag.FlagSet) {
	f.StringArray("arg", nil, "literal text for the next ? in an expression; may be repeated")
	f.String("args", "", `values for all ? as a JSON array, such as '["open", 100]'`)
}

// Parameters are the values that the expressions of a command have not taken yet. Parse the expressions in the order in
// which they were typed, and then call Done.
type Parameters struct {
	left []any
	run  *Run
}

// Parameters reads the ParameterFlags. An --arg has no forms such as file:, so that any user's text is safe in it.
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

// Filter parses a filter. place names it in an error, as "--where" does.
func (p *Parameters) Filter(place, text string) (*expr.Filter, error) {
	return parseExpression(p, place, writtenExpression{text: text, isFilter: true}, expr.ParseFilter)
}

// SQLFilter is Filter for a select, where a name in double quotes is a field.
func (p *Parameters) SQLFilter(place, text string) (*expr.Filter, error) {
	return parseExpression(p, place, writtenExpression{text: text, isFilter: true, isSQL: true}, expr.ParseSQLFilter)
}

// Update parses the actions of an update.
func (p *Parameters) Update(place, text string) (*expr.Update, error) {
	return parseExpression(p, place, writtenExpression{text: text}, expr.ParseUpdate)
}

// WarnOfShifts warns of an update that names a position which an earlier action has moved.
func (p *Parameters) WarnOfShifts(u *expr.Update) {
	if u.ShiftedRemoval() {
		p.run.PrintWarnings([]string{"actions run in order, so the positions after a removed element have moved up; " +
			"to mean the original positions, name the highest position first"})
	}
}

// SyntaxAdvice is the advice for an expression that cannot be parsed.
const SyntaxAdvice = "help query shows the syntax of filters, and help update the syntax of updates"

// adviseOnSyntax recognises the doubled quote with which SQL writes a quote within a text.
func adviseOnSyntax(err error) string {
	e, ok := errors.AsType[*expr.SyntaxError](err)
	if ok && e.Offset > 0 && strings.HasPrefix(e.Text[e.Offset-1:], "''") {
		return `escape a quote inside a string as \', as in 'O\'Brien'`
	}
	return SyntaxAdvice
}

func parseExpression[T any](
	p *Parameters, place string, written writtenExpression, parser func(string, ...any) (*T, error),
) (*T, error) {
	p.run.expressions = append(p.run.expressions, written)
	text := written.text
	if text == "" { // as from a variable that is not set
		return nil, Usagef(place + " is empty; give it an expression")
	}
	n := expr.Parameters(text)
	if n > len(p.left) {
		return nil, Usagef(place + " has a ? without a value; give an --arg for each")
	}
	parsed, err := parser(text, p.left[:n]...)
	if p.left = p.left[n:]; err != nil {
		return nil, &UsageError{Text: place + ": " + err.Error(), Try: adviseOnSyntax(err)}
	}
	return parsed, nil
}

// Done refuses parameters that no expression has taken.
func (p *Parameters) Done() error {
	if len(p.left) > 0 {
		return Usagef(fmt.Sprintf("too many values for the ? placeholders (%d extra); write an unquoted ? for each --arg",
			len(p.left)))
	}
	return nil
}

// Where reads the WhereFlags. The filter is nil without --where, and its String has the parameters filled in.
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
