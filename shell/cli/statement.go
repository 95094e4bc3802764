package cli

import (
	"regexp"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/parse"
)

// This file tells statements in SQL's spelling from the other arguments of update and delete, and gives verbs their
// text. Only arguments that could name neither a record nor a table are a statement.

// isChangeStatement takes the words of a command, and the flags that were parsed from them.
func isChangeStatement(words []string, flags *pflag.FlagSet) bool {
	if flags.NArg() == 1 && !flags.Changed("where") { // the whole statement in quotes, as on a command line
		words = strings.Fields(words[0] + " " + parse.Text(flags.Arg(0)))
		lead := parse.ChangeLead(words)
		return lead > 0 && len(words) > lead
	}
	// No flag may interrupt the lead, since the prompt would then have removed the statement's quotes.
	lead := parse.ChangeLead(words)
	return lead > 0 && flags.NArg() >= lead
}

// changeStatementIn returns the text after the verb if words are SQL's update or delete, and otherwise "".
func changeStatementIn(words []string) string {
	v, used := Find(words)
	if v == nil {
		return ""
	}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	_ = v.ParseArgs(flags, words[used:]) // the run reports mistakes
	if !isChangeStatement(words, flags) {
		return ""
	}
	return strings.Join(flags.Args(), " ")
}

// HasChangeStatement reports whether the command is SQL's update or delete.
func (c *Run) HasChangeStatement() bool {
	return len(c.typed) > 0 && isChangeStatement(c.typed, c.Flags) // nothing was typed for a further page
}

// Statement returns the arguments as one text.
func (c *Run) Statement() (string, error) {
	if dash := c.Flags.ArgsLenAtDash(); dash > 0 && dash < len(c.Args) && !strings.HasPrefix(c.Text(dash), "-") {
		return "", Usagef("-- does not start a comment on a command line; remove it and the words after it")
	}
	return strings.Join(c.Texts(0), " "), nil
}

// RefuseStrayWords stops a statement if the words that were entered after it are no command. They may be a misspelt
// clause on a line of its own, or flags behind the semicolon, without which it would change more than was meant.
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

// SQLUpdate is Update for a statement, where a name in double quotes is a field.
func (p *Parameters) SQLUpdate(place, text string) (*expr.Update, error) {
	return parseExpression(p, place, writtenExpression{text: text, isSQL: true}, expr.ParseSQLUpdate)
}

var quotedText = regexp.MustCompile(`"(\\.|[^"\\])*"|'(\\.|[^'\\])*'`)

// MaskQuoted hides the quoted texts of a statement, and keeps all offsets.
func MaskQuoted(text string) string {
	return quotedText.ReplaceAllStringFunc(text, func(quoted string) string { return strings.Repeat("'", len(quoted)) })
}
