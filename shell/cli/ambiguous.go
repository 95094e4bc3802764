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
// shell does not reinterpret it, but refuses it or asks the user. Quoting a word makes it unambiguous.

// checkAmbiguity returns a Refusal if a command that changes data has an ambiguous argument, unless the user accepts it
// with a flag or through Session.AcceptAmbiguous. Other commands only print a warning.
func (c *Run) checkAmbiguity(v *Verb) error {
	warnings, s := c.ambiguities(v), c.Session
	asks := s.AcceptAmbiguous != nil && s.ScriptLine == nil && !s.Yes // a script can also be run from the prompt
	switch {
	case len(warnings) == 0 || c.Accepts(warn.AmbiguousArgument) || c.FlagOn("as_written"):
		return nil
	case !v.changesData() || (asks && c.FlagOn("dry_run")):
		c.PrintWarnings(warnings...)
		return nil
	case asks:
		s.PrintWarnings(warnings...)
		if s.AcceptAmbiguous(warnings) {
			return nil
		}
	}
	refusal := c.refusal(warnings[0], warnings)
	refusal.Try = "correct the command, or put the words in quotes if they are keys and values"
	if s.CommandLine && s.ScriptLine == nil {
		refusal.Try = "correct the command, or put " + parse.LiteralMarker + " before the words if they are keys and values"
	}
	return refusal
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
	if hasQuotes || v.Writes {
		warnings = append(warnings, trailingComment(words, c.Flags.ArgsLenAtDash(), v.Min))
	}
	if v.Writes {
		warnings = append(warnings, splitJSON(words))
	}
	if v.Writes && hasQuotes {
		warnings = append(warnings, openJSON(slices.Concat(words, c.flagWords("set_value"))))
	}
	if c.Verb == "set" {
		warnings = append(warnings, sqlSet(words), expiryOption(words))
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
			return notAComment("--")
		}
	}
	lastClose := -1
	for i, w := range words {
		if strings.HasSuffix(w.Text, "*/") {
			lastClose = i
		}
	}
	for i := required; i < len(words)-1; i++ {
		switch w := words[i]; {
		case isBare(w) && w.Text == "//":
			return notAComment("//")
		case isBare(w) && strings.HasPrefix(w.Text, "/*") && i < lastClose:
			return notAComment("/*")
		}
	}
	return warn.Warning{}
}

func notAComment(marker string) warn.Warning {
	return warn.AmbiguousArgument.Newf("the words after %s are arguments; a comment begins with #", marker)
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
	return warn.AmbiguousArgument.New(
		"the words in brackets are separate arguments; put a JSON value in single quotes")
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
	return warn.AmbiguousArgument.New(
		"the unclosed bracket is a whole argument; put JSON that has several lines in single quotes")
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
	return warn.AmbiguousArgument.New("set writes a record, and is not SQL's SET")
}

// expiryOption returns a warning for Redis's "set KEY VALUE EX 60", which would store the word EX.
func expiryOption(words []parse.Word) warn.Warning {
	if len(words) != 4 || !isBare(words[2]) || !slices.Contains([]string{"ex", "px"}, strings.ToLower(words[2].Text)) {
		return warn.Warning{}
	}
	return warn.AmbiguousArgument.Newf("%s would be the value, because set takes two keys and has no such option; "+
		"write set <hash_key> <sort_key> <value> 60s", words[2].Text)
}
