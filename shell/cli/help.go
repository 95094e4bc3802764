package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// HelpVerb returns the help command.
func HelpVerb() Verb {
	return Verb{
		Use: "help [command]", Short: "list the help topics or a topic's commands, or explain a command",
		Example: "help\nhelp records\nhelp full_scan\nhelp all",
		Max:     Unlimited, Run: runHelp,
	}
}

const bytesHelp = `Keys and values: bare, "with \x00 escapes", 'literal', hex:00FF, b64:…, i64:42, file:path, - for standard input
(On a command line, your own shell handles quotes and escapes, so write other bytes as hex: or b64:.
Put untrusted input after --literal, as in: arion set k s --literal "$INPUT")`

// takesBytes reports whether the verb takes keys or values as arguments.
func (v *Verb) takesBytes() bool {
	return strings.Contains(v.Use+v.Details, "_key>") || strings.Contains(v.Use, "[hash_key]")
}

// exitHelp lists the exit statuses, which are the same for all verbs.
const exitHelp = "exit status: 0 done, 1 failed, 2 usage, 3 not reached, 4 not found or not met, 5 refused, 6 busy, 7 in doubt, 130 interrupted"

// runHelp implements the help command. Depending on the arguments, it explains one command, lists related
// commands, or lists the help topics. Related commands can be selected by their first word, by a topic or by a
// term in Subjects. All text comes from the registered commands, so help works while the cluster is down.
func runHelp(ctx context.Context, c *Run) error {
	words := c.Texts(0)
	out := c.Session.Printer.Out
	if !c.Session.Printer.People() {
		return c.helpRows(words)
	}
	switch v, n := Find(words); {
	case len(words) == 0:
		firstPage(out)
	case groupsOfTopic(words) != nil:
		groups := groupsOfTopic(words)
		if strings.EqualFold(words[0], AllTopics) {
			groups = withInheritedLast(groups)
		}
		listVerbs(out, groups, "")
		_, _ = fmt.Fprintln(out, "\nhelp COMMAND explains one.")
	case v != nil && n == len(words):
		c.explain(c.Session.formFor(ctx, v, c.Session.Table, nil))
		if n == 1 { // a word such as envs is both a verb and a noun
			listVerbs(out, Groups(), words[0])
		}
	case subjectOf(words) != nil:
		subjectOf(words).print(out)
	case len(Under(words[0])) > 0:
		listVerbs(out, Groups(), words[0])
	default:
		return unknownVerb(words)
	}
	return c.Done(render.Summary{Local: true})
}

// helpRows returns the help as rows for machine-readable output. It covers all verbs, the verbs for a topic,
// noun or term, or a single verb.
func (c *Run) helpRows(words []string) error {
	groups := Groups()
	if ofTopic := groupsOfTopic(words); ofTopic != nil {
		groups, words = ofTopic, nil
	}
	exact, n := Find(words)
	whole := exact != nil && n == len(words)
	switch {
	case len(words) == 0 || whole:
	case subjectOf(words) != nil:
		groups, words = subjectOf(words).groups(), nil
	case len(Under(words[0])) == 0:
		return unknownVerb(words)
	}
	c.Columns("command", "group", "usage", "purpose", "also", "changes", "examples", "related")
	for _, g := range groups {
		for _, v := range g.Verbs {
			if len(words) > 0 && v != exact && (n > 1 || !strings.HasPrefix(v.Name(), words[0]+" ")) {
				continue
			}
			c.Row(v.Name(), g.Title, v.Use, v.Short, v.Aliases, v.Changes, strings.Split(v.Example, "\n"), v.Related)
		}
	}
	return c.Done(render.Summary{Local: true})
}

// listVerbs prints the name and summary of each verb in groups. If noun is not empty, it prints only the
// verbs whose name starts with that word.
func listVerbs(out io.Writer, groups []Group, noun string) {
	for _, g := range groups {
		var lines []string
		for _, v := range g.Verbs {
			if noun == "" || strings.HasPrefix(v.Name(), noun+" ") {
				lines = append(lines, fmt.Sprintf("  %-22s %s", v.Name(), v.Short))
			}
		}
		if len(lines) > 0 {
			_, _ = fmt.Fprintf(out, "%s\n%s\n", g.Title, strings.Join(lines, "\n"))
		}
	}
}

// explain prints the help for one verb. It describes the verb's own flags in full, and lists the common flags
// by name only.
func (i *Invocation) explain(v *Verb) {
	out := i.Session.Printer.Out
	_, _ = fmt.Fprintf(out, "usage: %s\n  %s\n", v.Use, v.Short)
	if len(v.Aliases) > 0 {
		_, _ = fmt.Fprintf(out, "also: %s\n", strings.Join(v.Aliases, ", "))
	}
	if v.Changes {
		_, _ = fmt.Fprintln(out, "changes the cluster: at the prompt, type enable first or add --yes")
	}
	if v.Details != "" {
		_, _ = fmt.Fprintf(out, "\n%s\n", v.Details)
	}
	own, shared := v.FlagsInHelp()
	var common []string
	shared.VisitAll(func(f *pflag.Flag) { common = append(common, flagName(f)) })
	if own.HasFlags() {
		_, _ = fmt.Fprintf(out, "\nflags:\n%s", own.FlagUsages())
	}
	_, _ = fmt.Fprintf(out, "\nexamples:\n%s\n", indent(v.Example))
	if len(v.Related) > 0 {
		_, _ = fmt.Fprintf(out, "\nrelated: %s\n", strings.Join(v.Related, ", "))
	}
	if v.takesBytes() {
		_, _ = fmt.Fprintln(out, bytesHelp)
	}
	_, _ = fmt.Fprintf(out, "common flags: %s\n%s\n", strings.Join(common, " "), exitHelp)
}

func flagName(f *pflag.Flag) string {
	if f.Shorthand != "" {
		return "-" + f.Shorthand + "/--" + f.Name
	}
	return "--" + f.Name
}

func indent(text string) string { return "  " + strings.ReplaceAll(text, "\n", "\n  ") }

// helpOf turns "table --help" into "help table".
func helpOf(words []parse.Word) (asked []parse.Word, texts []string) {
	asked = []parse.Word{{Text: "help"}}
	for _, w := range words {
		if w.Literal || w.Text != "--help" {
			asked = append(asked, w)
		}
	}
	return asked, parse.Texts(asked)
}

// wantsHelp reports whether words contain an unquoted --help.
func wantsHelp(words []parse.Word) bool {
	return slices.ContainsFunc(words, func(w parse.Word) bool { return !w.Literal && w.Text == "--help" })
}
