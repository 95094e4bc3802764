package cli

import (
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/warn"
)

// Any word can be a key or a value, so unquoted JSON, a trailing comment or SQL's SET can form a valid
// command that writes the wrong records. Because the user may also have intended exactly that command, the
// shell does not reinterpret it. Instead it prints a warning and, at the prompt, asks for confirmation.
// Quoting a word makes it unambiguous.

// checkAmbiguity prints a warning for each ambiguous argument. It returns a Refusal if the command changes data
// and the user, when asked through Session.AcceptAmbiguous, chooses not to run the command.
func (c *Run) checkAmbiguity(v *Verb) error {
	warnings := c.ambiguities(v)
	c.PrintWarnings(warnings...)
	s := c.Session
	asks := s.AcceptAmbiguous != nil && s.ScriptLine == nil && !s.Yes // a script can also be run from the prompt
	if len(warnings) == 0 || !v.changesData() || !asks || c.FlagOn("dry_run") {
		return nil
	}
	if s.AcceptAmbiguous(warnings) {
		return nil
	}
	return &Refusal{Code: "NOT_CONFIRMED", What: c.Verb + ": not confirmed, nothing was sent"}
}

func (c *Run) ambiguities(v *Verb) []warn.Warning {
	if (!v.changesData() && v.Model == "") || c.HasChangeStatement() {
		return nil
	}
	var words []parse.Word
	for _, arg := range c.Args {
		words = append(words, parse.WordOf(arg))
	}
	// On the command line, the system shell has already removed the quotes, so we cannot see which words were
	// quoted.
	hasQuotes := c.Session.Interactive || c.Session.ScriptLine != nil
	var warnings []warn.Warning
	if hasQuotes {
		warnings = append(warnings, trailingComment(words, c.Flags.ArgsLenAtDash(), v.Min))
	}
	if v.Writes {
		warnings = append(warnings, splitJSON(words))
	}
	if v.Writes && hasQuotes {
		warnings = append(warnings, openJSON(slices.Concat(words, c.flagWords("set_value"))))
	}
	if c.Verb == "set" {
		warnings = append(warnings, sqlSet(words))
	}
	return slices.DeleteFunc(warnings, warn.Warning.IsZero)
}

func (c *Run) flagWords(name string) []parse.Word {
	if !c.Flags.Changed(name) {
		return nil
	}
	return []parse.Word{parse.WordOf(c.Flags.Lookup(name).Value.String())}
}

func isBare(w parse.Word) bool { return !w.Literal }

// trailingComment returns a warning if the words after the required arguments look like an SQL or C comment,
// and the zero value otherwise. dash is the number of arguments before "--", or -1 if there is no "--".
func trailingComment(words []parse.Word, dash, required int) warn.Warning {
	if dash >= max(required, 1) && slices.ContainsFunc(words[dash:], isBare) {
		if first := words[dash].Text; first == "-" || !strings.HasPrefix(first, "-") {
			return warn.DashComment.With()
		}
	}
	for i := required; i < len(words)-1; i++ {
		closed := slices.ContainsFunc(words[i+1:], func(w parse.Word) bool { return strings.HasSuffix(w.Text, "*/") })
		switch w := words[i]; {
		case isBare(w) && w.Text == "//":
			return warn.SlashComment.With()
		case isBare(w) && strings.HasPrefix(w.Text, "/*") && closed:
			return warn.BlockComment.With()
		}
	}
	return warn.Warning{}
}

// opensBracket reports whether w is an unquoted word that starts with a bracket and does not close it.
func opensBracket(w parse.Word) bool {
	if w.Literal || strings.IndexAny(w.Text, "{[") != 0 || strings.ContainsAny(w.Text, " \t\r\n") {
		return false
	}
	depth, _ := parse.Nesting(w.Text)
	return depth > 0
}

func closesBracket(w parse.Word) bool {
	depth, _ := parse.Nesting(w.Text)
	return depth < 0
}

// splitJSON returns a warning if an unquoted JSON value appears to have been split at its spaces into several
// arguments, and the zero value otherwise.
func splitJSON(words []parse.Word) warn.Warning {
	first := slices.IndexFunc(words, opensBracket)
	if first < 0 || !slices.ContainsFunc(words[first+1:], closesBracket) {
		return warn.Warning{}
	}
	return warn.SplitJSON.With(Quoted(words[first].Text))
}

// openJSON returns a warning if an argument looks like the first line of an unquoted multi-line JSON value,
// and the zero value otherwise.
func openJSON(words []parse.Word) warn.Warning {
	first := slices.IndexFunc(words, opensBracket)
	if first < 0 || !splitJSON(words).IsZero() {
		return warn.Warning{}
	}
	text := words[first].Text
	if err := json.NewDecoder(strings.NewReader(text)).Decode(new(any)); !errors.Is(err, io.ErrUnexpectedEOF) {
		return warn.Warning{}
	}
	return warn.UnclosedJSON.With(Quoted(text))
}

// sqlAssignment matches the arguments of a set command that was written like SQL's SET statement. The word "to"
// alone does not cause a match, because "set mail1 to bob" is an ordinary write of a record.
var sqlAssignment = regexp.MustCompile(`(?i)^(\S+ [-+:]?= |(session|local|global) \S+ (:?=|to) |` +
	`((autocommit|search_path|client_\w+|timezone|datestyle|\w+_(timeout|mem)) to|time zone|character set) |` +
	`(transaction read (only|write)|constraints all (deferred|immediate))$)`)

func sqlSet(words []parse.Word) warn.Warning {
	masked := Mapped(words, func(w parse.Word) string {
		// a word that contains spaces must have been quoted on the command line
		if w.Literal || strings.ContainsAny(w.Text, " \t\r\n") {
			return "'"
		}
		return w.Text
	})
	if !sqlAssignment.MatchString(strings.Join(masked, " ")) {
		return warn.Warning{}
	}
	return warn.SQLSet.With()
}
