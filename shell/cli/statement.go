package cli

import (
	"regexp"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/parse"
)

// This file distinguishes SQL-style update and delete statements from the other forms of those commands, and
// extracts the statement text. Arguments count as a statement only if they could not name a record or a
// table.

// isChangeStatement reports whether a command is an SQL-style update or delete. words are all the words of
// the command, and flags is the result of parsing them.
func isChangeStatement(words []string, flags *pflag.FlagSet) bool {
	if flags.NArg() == 1 && !flags.Changed("where") { // the whole statement is one quoted argument, as on a command line
		words = strings.Fields(words[0] + " " + parse.Text(flags.Arg(0)))
		lead := parse.ChangeLead(words)
		return lead > 0 && len(words) > lead
	}
	// The opening words must not be interrupted by a flag. The prompt would not have recognised the statement
	// in that case, and would have removed its quotes.
	lead := parse.ChangeLead(words)
	return lead > 0 && flags.NArg() >= lead
}

// changeStatementIn returns the text after the verb if words form an SQL-style update or delete, and ""
// otherwise.
func changeStatementIn(words []string) string {
	v, used := Find(words)
	if v == nil {
		return ""
	}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	_ = v.ParseArgs(flags, words[used:]) // errors are reported when the command runs
	if !isChangeStatement(words, flags) {
		return ""
	}
	return strings.Join(flags.Args(), " ")
}

// HasChangeStatement reports whether the command is an SQL-style update or delete.
func (c *Run) HasChangeStatement() bool {
	return len(c.typed) > 0 && isChangeStatement(c.typed, c.Flags) // typed is empty when more reruns a command
}

// Statement joins the arguments into the text of a statement.
func (c *Run) Statement() (string, error) {
	if dash := c.Flags.ArgsLenAtDash(); dash > 0 && dash < len(c.Args) && !strings.HasPrefix(c.Text(dash), "-") {
		return "", Usagef("-- does not start a comment on a command line; remove it and the words after it")
	}
	return strings.Join(c.Texts(0), " "), nil
}

// RefuseStrayWords returns a usage error if the input that follows an SQL-style statement is not a valid
// command. Such input may have been meant as part of the statement, for example a misspelt clause on its own
// line, or flags after the semicolon. Running the statement without that part could change more records than
// intended.
func (c *Run) RefuseStrayWords() error {
	if len(c.Session.Queued) == 0 {
		return nil
	}
	next := parse.Texts(c.Session.Queued[0])
	if Name(next) != "" {
		return nil
	}
	return &UsageError{
		Text: "the statement is followed by " + Quoted(next[0]) + ", which is not a command, so nothing was changed",
		Try:  "check its spelling, and put flags before the semicolon",
	}
}

// SQLUpdate is like Update, but for SQL-style statements, where a name in double quotes refers to a field.
func (p *Parameters) SQLUpdate(place, text string) (*expr.Update, error) {
	return p.checkShifts(parseExpression(p, place, text, expr.ParseSQLUpdate))
}

var quotedText = regexp.MustCompile(`"(\\.|[^"\\])*"|'(\\.|[^'\\])*'`)

// MaskQuoted replaces every byte of each quoted string in text with a single quote. The length and all
// offsets are preserved.
func MaskQuoted(text string) string {
	return quotedText.ReplaceAllStringFunc(text, func(quoted string) string { return strings.Repeat("'", len(quoted)) })
}
