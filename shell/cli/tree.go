package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/warn"
)

// execute parses the arguments, runs the verb and returns its exit status. Each run uses a new flag set, so
// that no value carries over to the next command.
func (i *Invocation) execute(ctx context.Context, v *Verb, args []string) int {
	flags := pflag.NewFlagSet(v.Name(), pflag.ContinueOnError)
	warnings, misuse := v.Parse(flags, args)
	if help, _ := flags.GetBool("help"); help {
		i.explain(v)
		return ExitOK
	}
	if v.Changes {
		defer i.Session.names.expire()
	}
	unread := watchFlags(flags)
	defer i.Session.beginScope()()
	// apply even after a parse error, so that the error is printed in the requested format
	restore, err := i.override(flags)
	defer restore()
	c := &Run{Invocation: i, Args: flags.Args(), Flags: flags, Deletes: v.Deletes}
	// Reject an empty --resume, which usually comes from an unset variable. It would start from scratch,
	// without the filters of the first run.
	if err = cmp.Or(misuse, err, c.RefuseEmpty("resume"), c.refuseViewFlags(v), c.checkAccept()); err == nil {
		c.PrintWarnings(warnings...)
		err = cmp.Or(c.checkAmbiguity(v), c.guardSortedListing(v))
	}
	if err == nil {
		if !c.HasChangeStatement() {
			c.adoptTable(v)
		}
		defer c.startPage(v, args)()
		err = c.run(ctx, v)
	}
	if err != nil {
		return i.fail(i.suggestTable(ctx, i.explainWrongModel(ctx, v, err)))
	}
	c.warnOfUnused(v, unread())
	c.warnOfPartialView()
	return i.Exit
}

// ParseArgs parses the words that follow the verb's name into the given flag set, which must be empty. If a flag
// is invalid, the flags before it are still set, so that the error can be printed in the requested output
// format.
func (v *Verb) ParseArgs(flags *pflag.FlagSet, args []string) error {
	_, err := v.Parse(flags, args)
	return err
}

// Parse is like ParseArgs, but also returns warnings about flag values that have no effect.
func (v *Verb) Parse(flags *pflag.FlagSet, args []string) (warnings []warn.Warning, err error) {
	// a lone -h asks for help even if the verb uses -h for a filter, which would need a value
	v.AddFlags(flags)
	if len(args) == 1 && args[0] == "-h" {
		args = []string{"--help"}
	}
	if warnings, err = parseFlags(flags, args, v.Deletes); err != nil {
		_ = flags.Set("help", "false") // a mistyped flag such as -hello starts with -h, but is not a request for help
		return nil, &UsageError{Text: err.Error(), Try: cmp.Or(adviseOnFlag(flags, err), "usage: "+v.Use)}
	}
	if isChangeStatement(append([]string{v.Name()}, Mapped(args, parse.Text)...), flags) {
		return warnings, nil
	}
	return warnings, v.checkArgs(flags)
}

// flagForms describes the valid values of each flag type, for error messages.
var flagForms = map[string]string{
	"int": "a whole number from 0", "int32": "a whole number from 0", "int64": "a whole number from 0", "float64": "a number from 0",
	"duration": "a duration such as 500ms, 10s or 1m", "bool": "true or false", "uint16": "a whole number from 0 to 65535",
}

// setFlag parses and sets the value of a flag. It rejects a negative number unless that number is the flag's
// default. This is a safety check: verbs treat a negative partition number as "all partitions", so a script's
// arithmetic error could otherwise apply the command to the whole table.
func setFlag(flags *pflag.FlagSet, f *pflag.Flag, typed, arg string) error {
	if f.Value.Type() == "string" { // keep the quoting marker, which FlagBytes needs
		return flags.Set(f.Name, arg)
	}
	text, form := parse.Text(arg), flagForms[f.Value.Type()]
	negative := form != "" && strings.HasPrefix(text, "-") && text != f.DefValue
	if negative || flags.Set(f.Name, withoutUnits(f, text)) != nil {
		return fmt.Errorf("--%s is %s; it takes %s", typed, Quoted(text), form)
	}
	return nil
}

// AddFlags adds the verb's own flags and the common flags to flags. The verb's flags come first, so that they
// keep their shorthands. The Pegasus shell's scans use -h for a filter, so those verbs have only --help.
func (v *Verb) AddFlags(flags *pflag.FlagSet) {
	flags.SortFlags = false
	flags.SetNormalizeFunc(underscores)
	if v.Flags != nil {
		v.Flags(flags)
	}
	addStandardNames(flags)
	addCommonFlags(flags, v)
	if flags.ShorthandLookup("h") == nil {
		flags.BoolP("help", "h", false, "show this help")
	} else {
		flags.Bool("help", false, "show this help")
	}
}

// underscores normalises flag names, so that --dry-run and --dry_run are one flag.
func underscores(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	return pflag.NormalizedName(strings.ReplaceAll(name, "-", "_"))
}

// keyHints gives advice for a missing sort key, a common mistake among users of stores that have a single
// key.
var keyHints = map[string]string{
	"set": `set user1 name Ada; for a single key, leave the sort key empty: set greeting "" hello`,
	"get": `get user1 name; for a single key: get greeting ""; for all records of a hash key: multi_get user1`,
	"del": `del user1 name; for a single key: del greeting ""; for all records of a hash key: multi_del_range user1 "" ""`,
}

func (v *Verb) checkArgs(flags *pflag.FlagSet) error {
	args := flags.Args()
	switch {
	case len(args) == v.Min-1 && keyHints[v.Name()] != "" && strings.Contains(v.Use, "<sort_key>"):
		return &UsageError{Text: "1 argument is missing: a record has two keys, a hash key and a sort key", Try: keyHints[v.Name()]}
	case len(args) < v.Min && v.Name() == "sortkey_count":
		return &UsageError{Text: argumentsAre(v.Min-len(args)) + " missing", Try: "usage: " + v.Use + "; count_data counts the whole table"}
	case len(args) < v.Min:
		return &UsageError{Text: argumentsAre(v.Min-len(args)) + " missing", Try: "usage: " + v.Use}
	case v.Max >= v.Min && len(args) > v.Max:
		for _, name := range []string{"where", "if", "set"} {
			if f := flags.Lookup(name); f != nil && f.Changed && f.NoOptDefVal == "" && !strings.Contains(f.Value.String(), " ") {
				return &UsageError{Text: argumentsAre(len(args)-v.Max) + " too many", Try: "put an expression in single quotes, as in --" + name + " 'total = 100'; usage: " + v.Use}
			}
		}
		return &UsageError{Text: argumentsAre(len(args)-v.Max) + " too many", Try: "usage: " + v.Use}
	}
	return nil
}

// Tree returns the verbs as cobra commands, for use on the system command line, as in `arion table list`. Cobra
// only finds the verb and provides completion and manual pages; it does not parse flags. The "run" callback
// receives all words, including the verb's name, so that they are processed exactly as at the prompt.
func Tree(run func(words []string) error, complete func(words []string, last string) []string) []*cobra.Command {
	var roots []*cobra.Command
	byPath := map[string]*cobra.Command{}
	add := func(path string, v *Verb, hidden bool) {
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
	addNames := func(v *Verb) {
		for n, name := range append([]string{v.Name()}, v.Aliases...) {
			for i, c := range name { // create the parent commands first
				if c == ' ' && byPath[name[:i]] == nil {
					add(name[:i], nil, n > 0)
				}
			}
			add(name, v, n > 0)
		}
	}
	for _, g := range Groups() {
		for _, v := range g.Verbs {
			addNames(v)
		}
	}
	return roots
}

// attach configures a cobra command so that it passes its words to the "run" callback. The verb v is nil if the
// command is only a parent of subcommands. If the "hidden" parameter is true, as it is for an alias, the command
// is omitted from cobra's command lists, unless it is also a parent listed in nouns.
func attach(cmd *cobra.Command, path string, v *Verb, hidden bool, run func([]string) error, complete func([]string, string) []string) {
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
		cmd.Short = nouns[path] + ": " + strings.Join(Under(path), ", ")
	case v != nil:
		cmd.Short = v.Short
	}
	if v != nil { // used only for the manual page; help and run do not go through cobra
		cmd.Use += strings.TrimPrefix(v.Use, v.Name())
		cmd.Example = v.Example
	}
}

// AddTreeFlags adds the verbs' flags to the commands of a Tree, which are the subcommands of root. Declaring all flags
// takes milliseconds, so it adds only those of the verbs whose first word is wanted. It can be called repeatedly.
func AddTreeFlags(root *cobra.Command, wanted func(word string) bool) {
	for _, g := range Groups() {
		for _, v := range g.Verbs {
			for _, name := range append([]string{v.Name()}, v.Aliases...) {
				if words := strings.Fields(name); wanted(words[0]) {
					addFlagsAt(root, words, v)
				}
			}
		}
	}
}

func addFlagsAt(root *cobra.Command, words []string, v *Verb) {
	cmd, _, _ := root.Find(words) // an error yields root, which parses its own flags
	if cmd.DisableFlagParsing && !cmd.Flags().HasFlags() {
		v.AddFlags(cmd.Flags())
	}
}

// nouns describes the first words of multi-word command names, for the command-line overview.
var nouns = map[string]string{
	"table": "tables", "envs": "settings of a table", "shard": "the replicated parts of tables",
	"compact": "manual compaction", "cluster": "the cluster", "node": "replica servers", "ctx": "saved connections to clusters", "config": "settings of the shell",
	"key": "keys as they are stored", "job": "background jobs", "backup": "backups", "debug": "troubleshooting",
	"bins": "records of named values", "bulk_load": "loading prepared files", "dup": "duplication to other clusters",
	"group": "consumer groups of the change feed", "index": "secondary indexes", "explain": "query plans",
	"user": "users", "role": "roles", "token": "access tokens", "oidc": "logins through an identity provider", "session": "sessions of an ordered table",
}

func argumentsAre(n int) string {
	return plural.Count(n, "argument") + map[bool]string{true: " is", false: " are"}[n == 1]
}
