package cli

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/internal/duration"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// This file has the rules by which all verbs read their flags: one name for one thing, and no value dropped in silence.

// standardNames are what flags are called everywhere, by the name and type that they have in some verbs, mostly from
// the Pegasus tools. Such a verb takes both names.
var standardNames = map[string]string{
	"max_count int": "limit", "count int": "limit", "set_value_ttl_seconds string": "ttl", "reserve_seconds int64": "reserve",
	"partition_count int": "partitions", "new_partition_count int": "partitions", "replica_count int": "replicas",
}

// aliasMark is the annotation of a flag that stands for the one that it names.
const aliasMark = "alias"

func addStandardNames(flags *pflag.FlagSet) {
	var added []*pflag.Flag
	flags.VisitAll(func(f *pflag.Flag) {
		if name := standardNames[f.Name+" "+f.Value.Type()]; name != "" {
			added = append(added, &pflag.Flag{Name: name, Usage: f.Usage, Value: f.Value, DefValue: f.DefValue, Annotations: map[string][]string{aliasMark: {f.Name}}})
			f.Usage = "the same as --" + name
		}
	})
	for _, f := range added {
		flags.AddFlag(f)
	}
}

// listFlags take a list with commas. If one is repeated, its lists are joined.
var listFlags = []string{"envs", "columns", "node_list"}

// operandFlags say which records are read, tested, written or granted. Whoever repeats one means both values, so going on
// with one of them would give a wrong result.
var operandFlags = regexp.MustCompile(`^(check_\w+|set_sort_key|set_value|part|set|where|if|remove|append|add|args|hash_key)$`)

// filterFlags choose records. Scripts override their own defaults for them, so the last counts; but see widens.
var filterFlags = regexp.MustCompile(`^((hash_|value_)?(prefix|suffix|contains|equals)|\w+_filter_(type|pattern)|match)$`)

// outranked lists flags that have no effect beside another, which is named first.
var outranked = [][2]string{
	{"json", "output"}, {"timeout_ms", "timeout"}, {"key_column", "hash_key_column"},
	{"escape_all", "b64"}, {"escape_all", "hex"}, {"escape_all", "raw"}, {"b64", "hex"}, {"b64", "raw"}, {"hex", "raw"},
}

// givenFlag is a flag with each value that the command line has for it.
type givenFlag struct {
	*pflag.Flag
	typed string // its name on the command line, which may be an alias
	args  []string
}

// parseFlags sets the flags that args give, also those before a mistake.
func parseFlags(flags *pflag.FlagSet, args []string, deletes bool) (warnings []string, err error) {
	warnings, missingValue := checkMissingValues(flags, args)
	var given []givenFlag
	err = flags.ParseAll(args, func(f *pflag.Flag, arg string) error {
		typed := f.Name
		if names := f.Annotations[aliasMark]; names != nil {
			f = flags.Lookup(names[0])
		}
		if i := slices.IndexFunc(given, func(g givenFlag) bool { return g.Flag == f }); i >= 0 {
			given[i].args = append(given[i].args, arg)
		} else {
			given = append(given, givenFlag{f, typed, []string{arg}})
		}
		return nil
	})
	for _, g := range given {
		err = cmp.Or(err, g.yieldFormat(flags))
		warning, conflict := g.merge(deletes)
		if err = cmp.Or(err, conflict); warning != "" {
			warnings = append(warnings, warning)
		}
		for _, arg := range g.args {
			err = cmp.Or(err, setFlag(flags, g.Flag, g.typed, arg))
		}
	}
	for _, pair := range outranked {
		if flags.Changed(pair[0]) && flags.Changed(pair[1]) {
			warnings = append(warnings, fmt.Sprintf("--%s has no effect beside --%s", pair[1], pair[0]))
		}
	}
	return warnings, cmp.Or(missingValue, err)
}

// yieldFormat serves the verbs in which -o is an operand. Of two values, the one that names an output format is taken as that.
func (g *givenFlag) yieldFormat(flags *pflag.FlagSet) error {
	if g.Shorthand != "o" || g.Name == "output" || len(g.args) != 2 {
		return nil
	}
	isFormat := func(arg string) bool { return slices.Contains(render.Formats, render.Format(arg)) }
	operand, format := g.args[0], g.args[1]
	if isFormat(operand) {
		operand, format = format, operand
	}
	if !isFormat(format) || isFormat(operand) && operand != format {
		return nil
	}
	g.args = []string{operand}
	return flags.Set("output", format)
}

// merge decides what a repeated flag means. Unless it is a list or an operand, the last value counts, since scripts
// override their own defaults in that way.
func (g *givenFlag) merge(deletes bool) (warning string, err error) {
	texts := slices.Compact(Mapped(g.args, parse.Text))
	isOperand := operandFlags.MatchString(g.Name) || deletes && filterFlags.MatchString(g.Name) && widens(g.Name, texts)
	switch _, collects := g.Value.(pflag.SliceValue); {
	case collects || len(texts) == 1:
	case g.Name == "columns" && repeatsItem(texts):
		warning = Overridden("--" + g.typed)
	case slices.Contains(listFlags, g.Name):
		g.args = []string{strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), ",")}
	case g.Value.Type() == "string" && isOperand:
		return "", fmt.Errorf("--%s is given more than once, and takes one value", g.typed)
	default:
		warning = Overridden("--" + g.typed)
	}
	return warning, nil
}

// widens reports whether the values of a repeated filter can be meant to hold together, while the last one alone
// selects more. A verb that deletes refuses that.
func widens(flag string, values []string) bool {
	last := values[len(values)-1]
	return slices.ContainsFunc(values, func(earlier string) bool {
		switch {
		case earlier == last, strings.HasSuffix(flag, "equals"):
			return false
		case strings.HasSuffix(flag, "prefix"):
			return strings.HasPrefix(earlier, last)
		case strings.HasSuffix(flag, "suffix"):
			return strings.HasSuffix(earlier, last)
		}
		return !strings.Contains(last, earlier)
	})
}

// repeatsItem reports whether lists with commas have an item in common, and so were not meant to be joined.
func repeatsItem(lists []string) bool {
	items := render.SplitColumns(strings.Join(lists, ","))
	slices.Sort(items)
	return len(slices.Compact(items)) < len(items)
}

// Overridden is the warning about something that was given several values. It does not show them, as they may be secrets.
func Overridden(what string) string {
	return what + " is given more than once, and only the last value counts"
}

// ArgumentOrFlag returns argument n, or else the flag that stands for it or its default. Two different values are refused.
func (c *Run) ArgumentOrFlag(n int, flag string) (string, error) {
	text := c.Optional(n, c.FlagText(flag))
	if c.Flags.Changed(flag) && text != c.FlagText(flag) {
		return "", Usagef(fmt.Sprintf("--%s %s conflicts with the argument %s; leave out one of them", flag,
			Quoted(c.FlagText(flag)), Quoted(text)))
	}
	return text, nil
}

// withoutUnits rewrites a duration to what the flag's own parser takes.
func withoutUnits(f *pflag.Flag, text string) string {
	switch d, err := duration.Parse(text); {
	case err != nil:
	case f.Value.Type() == "duration":
		return d.String()
	case strings.HasSuffix(f.Name, "_seconds"):
		return duration.InUnits(text, time.Second)
	case strings.HasSuffix(f.Name, "_ms"):
		return duration.InUnits(text, time.Millisecond)
	}
	return text
}

// adviseOnFlag suggests flags that resemble an unknown one. It returns "" if there are none, and for other errors.
func adviseOnFlag(flags *pflag.FlagSet, err error) string {
	typed, unknown := strings.CutPrefix(err.Error(), "unknown flag: ")
	if near := Nearest([]string{typed}, flagNames(flags)); unknown && len(near) > 0 {
		return "did you mean: " + strings.Join(near, ", ")
	}
	return ""
}

// adoptTable lets --table stand for the argument of a verb that has an optional table as its first. A verb that requires
// the argument gets no such help: in "table drop $UNSET" the mistake must remain one.
func (c *Run) adoptTable(v *Verb) {
	table, given := commonFlag(c.Flags, "table")
	switch first := placeholder(v, 0); {
	case !given || table == "" || first != "table" && !strings.HasPrefix(first, "table["):
	case len(c.Args) > 0:
		c.NamesTable(c.Text(0))
	case c.Flags.Changed("table_name"), c.Flags.Changed("app_name"):
		c.NamesTable(c.FlagText("table_name") + c.FlagText("app_name")) // no verb has both
	case v.Name() != "use": // which would have no lasting effect
		c.Args = []string{c.TableInUse()}
	}
}

// NamesTable warns if --table is not the table that the command itself names, perhaps with a shard.
func (c *Run) NamesTable(named string) {
	table := c.TableInUse()
	if _, given := commonFlag(c.Flags, "table"); given && named != table && !strings.HasPrefix(named, table+".") {
		c.PrintWarnings([]string{"--table has no effect, since the command names " + Quoted(named)})
	}
}

// UseTable makes a table the current one until the returned function is called.
func (s *Session) UseTable(table string) (restore func()) {
	used := s.Table
	s.Table = table
	return func() { s.Table = used }
}

// Choices lists the words that a flag takes, for completion.
func Choices(f *pflag.FlagSet, name string, words ...string) {
	f.Lookup(name).Annotations = map[string][]string{ValuesMark: words}
}

// DryRunFlag adds --dry-run to a verb that is not marked with Changes. The verb passes its plan to Run.Proceed.
func DryRunFlag(f *pflag.FlagSet) {
	f.Bool("dry_run", false, "show what would be done, and change nothing")
}
