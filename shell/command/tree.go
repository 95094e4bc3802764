package command

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/parse"
)

// execute parses the arguments, runs a verb and returns its exit status. Every run has a new flag
// set, so that no value carries over to the next command.
func (i *invocation) execute(ctx context.Context, v *verb, args []string) int {
	flags := pflag.NewFlagSet(v.name(), pflag.ContinueOnError)
	misuse := v.parseArgs(flags, args)
	if help, _ := flags.GetBool("help"); help {
		i.explain(v)
		return ExitOK
	}
	restore, err := i.override(flags) // for a failure as well: who asks for JSON gets it
	defer restore()
	c := &verbRun{invocation: i, args: flags.Args(), flags: flags, deletes: v.deletes}
	// An empty --resume, as from an unset variable, would start anew and without the filters of the first run.
	if err = cmp.Or(misuse, err, c.refuseEmpty("resume")); err == nil {
		err = v.run(ctx, c)
	}
	if err != nil {
		return i.fail(i.blameModel(ctx, v, err))
	}
	return i.exit
}

// parseArgs parses the words after the verb's name into an empty flag set. After an error, the
// flags before the faulty one are still set, so that the error is printed in the chosen format.
func (v *verb) parseArgs(flags *pflag.FlagSet, args []string) error {
	v.addFlags(flags)
	if err := flags.ParseAll(args, func(f *pflag.Flag, arg string) error { return setFlag(flags, f, arg) }); err != nil {
		_ = flags.Set("help", "false") // a word such as -hello begins with -h, but is a mistake
		return &usageError{text: err.Error(), try: "usage: " + v.use}
	}
	return v.checkArgs(flags.Args())
}

// flagForms say what flags take, by their type.
var flagForms = map[string]string{
	"int": "a whole number from 0", "int32": "a whole number from 0", "int64": "a whole number from 0", "float64": "a number from 0",
	"duration": "a duration such as 500ms, 10s or 1m", "bool": "true or false", "uint16": "a whole number from 0 to 65535",
}

// setFlag parses the value of a flag. A number may be negative only if it equals the default. Verbs
// read a negative partition as "all", so a miscalculated one would widen the command.
func setFlag(flags *pflag.FlagSet, f *pflag.Flag, arg string) error {
	if f.Value.Type() == "string" { // flagBytes has to know whether it was quoted
		return flags.Set(f.Name, arg)
	}
	text, form := parse.Text(arg), flagForms[f.Value.Type()]
	negative := form != "" && strings.HasPrefix(text, "-") && text != f.DefValue
	if negative || flags.Set(f.Name, text) != nil {
		return fmt.Errorf("--%s is %s; it takes %s", f.Name, quoted(text), form)
	}
	return nil
}

// addFlags declares the verb's own flags first, so that they keep their letters. The scans of the
// Pegasus shell use -h for a filter, and then only --help asks for help.
func (v *verb) addFlags(flags *pflag.FlagSet) {
	flags.SortFlags = false
	flags.SetNormalizeFunc(underscores)
	if v.flags != nil {
		v.flags(flags)
	}
	addCommonFlags(flags, v)
	if flags.ShorthandLookup("h") == nil {
		flags.BoolP("help", "h", false, "show this help")
	} else {
		flags.Bool("help", false, "show this help")
	}
}

// underscores normalizes flag names, so that --dry-run and --dry_run are one flag.
func underscores(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	return pflag.NormalizedName(strings.ReplaceAll(name, "-", "_"))
}

// keyHints are for users of stores with a single key, who leave out the sort key.
var keyHints = map[string]string{
	"set": `set user1 name Ada; for a single key, leave the sort key empty: set greeting "" hello`,
	"get": `get user1 name; for a single key: get greeting ""; for all records of a hash key: multi_get user1`,
	"del": `del user1 name; for a single key: del greeting ""`,
}

func (v *verb) checkArgs(args []string) error {
	switch {
	case len(args) == v.min-1 && keyHints[v.name()] != "" && strings.Contains(v.use, "<sort_key>"):
		return &usageError{text: "1 argument is missing: a record has two keys, a hash key and a sort key", try: keyHints[v.name()]}
	case len(args) < v.min:
		return &usageError{text: plural(v.min-len(args)) + " missing", try: "usage: " + v.use}
	case v.max >= v.min && len(args) > v.max:
		return &usageError{text: plural(len(args)-v.max) + " too many", try: "usage: " + v.use}
	}
	return nil
}

func plural(arguments int) string {
	if arguments == 1 {
		return "1 argument is"
	}
	return strconv.Itoa(arguments) + " arguments are"
}

// Tree returns the verbs as cobra commands, for `arion table list` on the system's command line.
// Cobra only finds the verb and provides completion and manual pages. It parses no flags: run gets
// all words, including the verb's name, so that they take the same path as at the prompt.
func Tree(run func(words []string) error, complete func(words []string, last string) []string) []*cobra.Command {
	var roots []*cobra.Command
	byPath := map[string]*cobra.Command{}
	add := func(path string, v *verb, hidden bool) {
		if blank := strings.LastIndexByte(path, ' '); byPath[path] == nil {
			byPath[path] = &cobra.Command{Use: path[blank+1:]}
			if blank < 0 {
				roots = append(roots, byPath[path])
			} else {
				byPath[path[:blank]].AddCommand(byPath[path])
			}
		}
		attach(byPath[path], path, v, hidden, run, complete)
	}
	addNames := func(v *verb, hidden bool) {
		for n, name := range append([]string{v.name()}, v.aliases...) {
			for i, c := range name { // the nouns above it
				if c == ' ' && byPath[name[:i]] == nil {
					add(name[:i], nil, hidden || n > 0)
				}
			}
			add(name, v, hidden || n > 0)
		}
	}
	for _, g := range allGroups() {
		for _, v := range g.verbs {
			addNames(v, false)
		}
	}
	for _, v := range registry.former {
		addNames(v, true)
	}
	return roots
}

// attach makes cmd pass its words to run. v is nil for a noun that is not a verb itself. Aliases
// are hidden from cobra's lists, unless they are also nouns.
func attach(cmd *cobra.Command, path string, v *verb, hidden bool, run func([]string) error, complete func([]string, string) []string) {
	cmd.Hidden = hidden && nouns[path] == ""
	cmd.DisableFlagParsing = true
	words := strings.Fields(path)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		return run(slices.Concat(words, args))
	}
	cmd.ValidArgsFunction = func(_ *cobra.Command, args []string, last string) ([]string, cobra.ShellCompDirective) {
		return complete(slices.Concat(words, args), last), cobra.ShellCompDirectiveNoFileComp
	}
	cmd.SetHelpFunc(func(*cobra.Command, []string) { _ = run(append([]string{"help"}, words...)) })
	switch {
	case nouns[path] != "":
		cmd.Short = nouns[path] + ": " + strings.Join(under(path), ", ")
	case v != nil:
		cmd.Short = v.short
	}
	if v != nil { // for the manual page; help and run go their own way
		cmd.Use += strings.TrimPrefix(v.use, v.name())
		cmd.Example = v.example
		v.addFlags(cmd.Flags())
	}
}

// nouns describes the first words of multi-word names, for the overview of the command line.
var nouns = map[string]string{
	"table": "tables", "envs": "settings of a table", "shard": "the replicated parts of tables",
	"compact": "manual compaction", "cluster": "the cluster", "node": "replica servers", "ctx": "saved connections to clusters", "config": "settings of the shell",
	"key": "keys as they are stored", "job": "work in the background", "backup": "backups", "debug": "finding faults",
	"bins": "records of named values", "bulk_load": "loading prepared files", "dup": "duplication to other clusters",
	"user": "users", "role": "roles", "token": "access tokens", "oidc": "logins through an identity provider", "session": "sessions of an ordered table",
}
