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
	"github.com/arionkv/arion/shell/warn"
)

// This file contains the flag parsing rules that all verbs share: the same option has the same name
// everywhere, and no value is silently ignored.

// ClusterFlags are the flags of the program that may also follow a command on the command line.
var ClusterFlags = []string{"--meta", "--ctx", "--cert", "--cluster-id"}

// standardNames gives the standard name for flags that have a different name in some verbs, usually a name
// inherited from the Pegasus tools. Each key is a flag's name and type, separated by a space. A verb with such a
// flag accepts both names.
var standardNames = map[string]string{
	"max_count int": "limit", "count int": "limit", "set_value_ttl_seconds string": "ttl", "reserve_seconds int64": "reserve",
	"partition_count int": "partitions", "new_partition_count int": "partitions", "replica_count int": "replicas",
}

// aliasMark is the annotation key of an alias flag. Its value is the name of the real flag.
const aliasMark = "alias"

func standardName(f *pflag.Flag) string { return standardNames[f.Name+" "+f.Value.Type()] }

func addStandardNames(flags *pflag.FlagSet) {
	var added []*pflag.Flag
	flags.VisitAll(func(f *pflag.Flag) {
		if name := standardName(f); name != "" {
			added = append(added, &pflag.Flag{Name: name, Usage: f.Usage, Value: f.Value, DefValue: f.DefValue, Annotations: map[string][]string{aliasMark: {f.Name}}})
		}
	})
	for _, f := range added {
		flags.AddFlag(f)
	}
}

// listFlags are the flags that take a comma-separated list. If such a flag is repeated, the lists are
// concatenated.
var listFlags = []string{"envs", "columns", "node_list"}

// operandFlags matches the flags that determine which records are read, tested, written or granted. A user
// who repeats such a flag intends both values, so using only one of them would give a wrong result.
var operandFlags = regexp.MustCompile(`^(check_\w+|set_sort_key|set_value|part|set|where|if|remove|append|add|args|hash_key)$`)

// filterFlags matches the flags that filter records. Scripts repeat these flags to override their own
// defaults, so the last value wins. See widens for an exception.
var filterFlags = regexp.MustCompile(`^((hash_|value_)?(prefix|suffix|contains|equals)|\w+_filter_(type|pattern)|match)$`)

// outranked lists pairs of flags in which the first overrides the second.
var outranked = [][2]string{
	{"json", "output"}, {"timeout_ms", "timeout"}, {"key_column", "hash_key_column"},
	{"escape_all", "b64"}, {"escape_all", "hex"}, {"escape_all", "raw"}, {"b64", "hex"}, {"b64", "raw"}, {"hex", "raw"},
}

// givenFlag is a flag together with all the values that the command line gives for it.
type givenFlag struct {
	*pflag.Flag
	typed string // the name as typed, which may be an alias
	args  []string
}

// parseFlags parses args into flags, and returns warnings about repeated or overridden flags. If there is an
// error, the flags that precede it are still set.
func parseFlags(flags *pflag.FlagSet, args []string, deletes bool) (warnings []warn.Warning, err error) {
	missingValue := checkMissingValues(flags, args)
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
		err = cmp.Or(err, conflict)
		if !warning.IsZero() {
			warnings = append(warnings, warning)
		}
		for _, arg := range g.args {
			err = cmp.Or(err, setFlag(flags, g.Flag, g.typed, arg))
		}
	}
	for _, pair := range outranked {
		if flags.Changed(pair[0]) && flags.Changed(pair[1]) {
			warnings = append(warnings, warn.FlagIgnored.Newf("--%s has no effect beside --%s", pair[1], pair[0]))
		}
	}
	return warnings, cmp.Or(missingValue, err)
}

// yieldFormat lets -o select the output format even in a verb that uses -o for a flag of its own. If -o is given
// twice and one value is the name of an output format, yieldFormat moves that value to --output.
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

// merge resolves a flag that was given more than once. Lists are concatenated, and a repeated operand is an
// error. For other flags the last value wins, with a warning, because scripts repeat flags to override their
// own defaults.
func (g *givenFlag) merge(deletes bool) (warning warn.Warning, err error) {
	texts := slices.Compact(Mapped(g.args, parse.Text))
	isOperand := operandFlags.MatchString(g.Name) || deletes && filterFlags.MatchString(g.Name) && widens(g.Name, texts)
	switch _, collects := g.Value.(pflag.SliceValue); {
	case collects || len(texts) == 1:
	case g.Name == "columns" && repeatsItem(texts):
		warning = Repeated("--" + g.typed)
	case slices.Contains(listFlags, g.Name):
		g.args = []string{strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), ",")}
	case g.Value.Type() == "string" && isOperand:
		return warning, fmt.Errorf("--%s is given more than once, but takes only one value", g.typed)
	default:
		warning = Repeated("--" + g.typed)
	}
	return warning, nil
}

// Repeated returns the warning for a flag or setting whose last value overrides an earlier one.
func Repeated(name string) warn.Warning {
	return warn.FlagRepeated.New(name + " is given more than once, and only the last value is used")
}

// widens reports whether keeping only the last value of a repeated filter flag could select more records than
// the user intended. That happens if the user meant all the values to apply together. Verbs that delete records
// reject a repeated flag in this case.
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

// repeatsItem reports whether an item occurs more than once in the comma-separated lists, which suggests that
// they were not meant to be concatenated.
func repeatsItem(lists []string) bool {
	items := render.SplitColumns(strings.Join(lists, ","))
	slices.Sort(items)
	return len(slices.Compact(items)) < len(items)
}

// ArgumentOrFlag returns argument n or, if it is absent, the value of the equivalent flag, which may be the
// flag's default. It returns a usage error if the argument and the flag are both given and differ.
func (c *Run) ArgumentOrFlag(n int, flag string) (string, error) {
	text := c.Optional(n, c.FlagText(flag))
	if c.Flags.Changed(flag) && text != c.FlagText(flag) {
		return "", Usagef(fmt.Sprintf("--%s %s conflicts with the argument %s; leave out one of them", flag,
			Quoted(c.FlagText(flag)), Quoted(text)))
	}
	return text, nil
}

// withoutUnits converts a duration such as 7d to the form that the given flag expects, for example a number of
// seconds. Text that is not a duration is returned unchanged.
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

// adviseOnFlag suggests similar flag names for an unknown-flag error. It returns "" if no name is similar or
// if err is a different error.
func adviseOnFlag(flags *pflag.FlagSet, err error) string {
	typed, unknown := strings.CutPrefix(err.Error(), "unknown flag: ")
	if typed == "--cluster-id" && flags.Lookup("pin_cluster_id") != nil {
		return "did you mean: --pin_cluster_id"
	}
	if slices.Contains(ClusterFlags, typed) {
		return typed + " applies to the whole shell: pass it to arion shell, or switch to a profile with cc"
	}
	if near := Nearest([]string{typed}, flagNames(flags)); unknown && len(near) > 0 {
		return "did you mean: " + strings.Join(near, ", ")
	}
	return ""
}

// adoptTable uses --table as the first argument of a verb whose first argument is an optional table name.
// This does not apply to verbs that require the argument, because "table drop $UNSET" must remain an error.
func (c *Run) adoptTable(v *Verb) {
	table, given := commonFlag(c.Flags, "table")
	switch first := placeholder(v, 0); {
	case !given || table == "" || first != "table" && !strings.HasPrefix(first, "table["):
	case len(c.Args) > 0:
		c.NamesTable(c.Text(0))
	case c.Flags.Changed("table_name"), c.Flags.Changed("app_name"):
		c.NamesTable(c.FlagText("table_name") + c.FlagText("app_name")) // no verb has both
	case v.Name() != "use": // use would have no lasting effect, because --table is undone afterwards
		c.Args = []string{c.TableInUse()}
	}
}

// NamesTable warns that --table has no effect if the command's arguments name a different table. The caller
// passes the table name from the arguments, which may have a shard suffix, as in "users.7".
func (c *Run) NamesTable(named string) {
	table := c.TableInUse()
	if _, given := commonFlag(c.Flags, "table"); given && named != table && !strings.HasPrefix(named, table+".") {
		c.PrintWarnings(warn.FlagIgnored.New("--table has no effect, because the command names " + Quoted(named)))
	}
}

// UseTable makes table the current table until the returned function is called.
func (s *Session) UseTable(table string) (restore func()) {
	used := s.Table
	s.Table = table
	return func() { s.Table = used }
}

// Choices records the valid values of a flag for completion.
func Choices(f *pflag.FlagSet, name string, words ...string) {
	f.Lookup(name).Annotations = map[string][]string{ValuesMark: words}
}

// DryRunFlag adds --dry-run to a verb that does not set Verb.Changes. The verb must pass its plan to
// Run.Proceed.
func DryRunFlag(f *pflag.FlagSet) {
	f.Bool("dry_run", false, "show what would be done, and change nothing")
}
