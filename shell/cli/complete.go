package cli

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
)

// Complete returns the completions for a partly typed word. The "last" parameter is the partly typed word, and
// the "words" parameter holds the words before it on the line. Every completion starts with the partly typed
// word.
func (s *Session) Complete(words []string, last string) []string {
	var candidates []string
	v, used := Find(words)
	switch {
	case parse.BeginsStatement(words) && !strings.HasPrefix(last, "-"):
		candidates = s.completeStatement(words, last)
	case v == nil || used < len(words) && isNoun(words) && !v.takesArguments():
		candidates = nameParts(words, last)
	default:
		candidates = slices.Concat(s.completeArgument(v, words[used:], last), s.completeLead(v, words[used:], last))
		if used == len(words) { // "table" is both a command and the first word of other commands
			candidates = append(nameParts(words, last), candidates...)
		}
	}
	candidates = slices.Compact(slices.Sorted(slices.Values(candidates))) // sort a copy, because some lists are shared
	return slices.DeleteFunc(candidates, func(c string) bool { return !strings.HasPrefix(c, last) })
}

func (v *Verb) takesArguments() bool { return v.Max != 0 }

func isNoun(words []string) bool { return len(words) > 0 && len(Under(words[0])) > 0 }

// nameParts returns the words that can follow the given words in a multi-word command name. It first considers
// only the names listed in the help. If none of those candidates starts with the partly typed word (the "last"
// parameter), it includes aliases too.
func nameParts(words []string, last string) []string {
	next := continuations(registry.names, words)
	if slices.ContainsFunc(next, func(name string) bool { return strings.HasPrefix(name, last) }) {
		return next
	}
	return continuations(Names(), words)
}

func continuations(names, words []string) []string {
	prefix := ""
	if len(words) > 0 {
		prefix = strings.Join(words, " ") + " "
	}
	var next []string
	for _, name := range names {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			word, _, _ := strings.Cut(rest, " ")
			next = append(next, word)
		}
	}
	return next
}

// completeArgument returns the completions for a flag name, a flag value or the next positional argument.
func (s *Session) completeArgument(v *Verb, words []string, last string) []string {
	if s.Allow != nil && s.Allow(v.Name()) != nil {
		return nil
	}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	v.AddFlags(flags)
	if strings.HasPrefix(last, "-") {
		return flagNames(flags)
	}
	if TakesFields(words) {
		return s.completeField(s.tableOf(v, flags, words), last)
	}
	if n := len(words); n > 0 && strings.HasPrefix(words[n-1], "-") {
		if f := flagOf(flags, words[n-1]); f != nil && f.Name == "index" {
			return s.Known().Indexes[s.tableOf(v, flags, words)]
		} else if f != nil && f.NoOptDefVal == "" {
			return s.completeValue(f, last)
		}
	}
	if v.Name() == "watch" && positional(flags, words) > 0 {
		return s.Complete(words[1:], last)
	}
	if v.Name() == "help" {
		if len(words) == 0 {
			return append(nameParts(words, last), TopicNames()...)
		}
		return nameParts(words, last)
	}
	if placeholder(v, positional(flags, words)) == "index" {
		return s.Known().Indexes[s.tableOf(v, flags, words)]
	}
	if placeholder(v, positional(flags, words)) == "path" {
		return s.completeField(s.tableOf(v, flags, words), last)
	}
	if v.Next != nil {
		return v.Next(positionalWords(flags, words))
	}
	return s.candidates(placeholder(v, positional(flags, words)), last)
}

// positional returns the number of positional arguments in words.
func positional(flags *pflag.FlagSet, words []string) int { return len(positionalWords(flags, words)) }

// positionalWords returns words without the flags and their values. Negative numbers count as arguments, not
// as flags.
func positionalWords(flags *pflag.FlagSet, words []string) (args []string) {
	for i := 0; i < len(words); i++ {
		if rest, dashed := strings.CutPrefix(words[i], "-"); !dashed || rest == "" || IsNumber(rest) {
			args = append(args, words[i])
		} else if f := flagOf(flags, words[i]); f != nil && f.NoOptDefVal == "" && !strings.Contains(words[i], "=") {
			i++ // skip the flag's value
		}
	}
	return args
}

// placeholder returns the name of argument n in the verb's synopsis. If the verb takes any number of
// arguments, the last name applies to all remaining ones.
func placeholder(v *Verb, n int) string {
	var names []string
	for _, word := range v.Arguments() {
		if name := strings.Trim(word, "<>[]"); name != "..." && name != "" {
			names = append(names, name)
		}
	}
	switch {
	case len(names) == 0 || n >= len(names) && v.Max >= 0:
		return ""
	case n >= len(names):
		return names[len(names)-1]
	}
	return names[n]
}

func flagNames(flags *pflag.FlagSet) []string {
	var names []string
	flags.VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
	return names
}

func flagOf(flags *pflag.FlagSet, word string) *pflag.Flag {
	if name, ok := strings.CutPrefix(word, "--"); ok {
		return flags.Lookup(strings.ReplaceAll(name, "-", "_"))
	}
	if len(word) != 2 {
		return nil
	}
	return flags.ShorthandLookup(word[1:])
}

// ValuesMark is the key of the flag annotation that lists the flag's valid values for completion.
const ValuesMark = "values"

// flagValues lists the valid values of flags, by flag name.
var flagValues = map[string][]string{
	"output":               render.FormatNames(),
	"format":               {"jsonl", "csv", "binary"},
	"hash_key_filter_type": {"anywhere", "prefix", "postfix"}, "sort_key_filter_type": {"anywhere", "prefix", "postfix"},
	"value_filter_type": {"anywhere", "prefix", "postfix", "exact"}, "match_type": {"all", "exact", "anywhere", "prefix", "postfix"},
	"status": {"all", "available", "creating", "dropping", "dropped", "alive", "dead", "unalive"}, "node_type": {"all", "meta-server", "replica-server"},
	"hotkey_type": {"read", "write"}, "detect_action": {"start", "stop", "query"}, "start_inclusive": {"true", "false"}, "stop_inclusive": {"true", "false"},
}

func (s *Session) completeValue(f *pflag.Flag, last string) []string {
	if values, listed := f.Annotations[ValuesMark]; listed {
		return values
	}
	switch f.Name {
	case "envs":
		return s.candidates("env", last)
	case "table", "app_name", "target_app_name", "table_name":
		return s.candidates("table", last)
	case "node", "from", "to", "target", "node_list", "address":
		return s.candidates("node", last)
	case "resume", "rejects":
		return s.files(last)
	case "target_cluster_name":
		return s.candidates("context", last)
	}
	return flagValues[f.Name]
}

// candidates returns the completions for an argument with the given placeholder name, such as "table" or
// "node".
func (s *Session) candidates(name, last string) []string {
	switch name {
	case "user":
		return slices.Collect(maps.Keys(s.KnownRules().Users))
	case "role":
		return s.KnownRules().RoleNames()
	case "right", "rights":
		return strings.Split(acl.BuiltIn["admin"].String(), ",")
	case "table", "tables", "new_name":
		return s.Known().Tables
	case "node":
		return s.Known().Nodes
	case "env":
		return Mapped(setting.All, func(s setting.Setting) string { return s.Name })
	case "level":
		return []string{"stopped", "blind", "freezed", "steady", "lively"}
	case "true|false":
		return []string{"true", "false"}
	case "file":
		return s.files(last)
	case "command":
		return nameParts(nil, last)
	case "context":
		profiles, _, _ := s.Profiles.List() // completion ignores errors
		return Mapped(profiles, func(p *profile.Profile) string { return p.Name })
	}
	if rest, ok := strings.CutPrefix(last, "file:"); ok {
		return Mapped(s.files(rest), func(f string) string { return "file:" + f })
	}
	return nil
}

// files lists the directory that a partly typed path refers to. Subdirectory names end with a slash.
func (s *Session) files(last string) []string {
	if s.Allow != nil { // the web console must not reveal the server's files
		return nil
	}
	dir, _ := filepath.Split(last)
	entries, err := os.ReadDir(filepath.Clean("./" + dir))
	if filepath.IsAbs(last) {
		entries, err = os.ReadDir(dir)
	}
	if err != nil {
		return nil
	}
	var names []string
	for _, e := range entries {
		name := dir + e.Name()
		if e.IsDir() {
			name += "/"
		}
		names = append(names, name)
	}
	return names
}

// Hint returns the part of the command's synopsis that has not been typed yet, which the prompt shows in grey
// after the input. blank is true if the input ends with a space.
func Hint(words []string, blank bool) string {
	v, used := Find(words)
	if v == nil {
		return ""
	}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	v.AddFlags(flags)
	n := positional(flags, words[used:])
	arguments := v.Arguments()
	if n >= len(arguments) {
		return ""
	}
	rest := strings.Join(arguments[n:], " ")
	if blank {
		return rest
	}
	return " " + rest
}

// Mapped returns the result of calling text on each item.
func Mapped[T any](items []T, text func(T) string) (all []string) {
	for _, item := range items {
		all = append(all, text(item))
	}
	return all
}

// rulesWait is the timeout for fetching user and role names during completion.
const rulesWait = 300 * time.Millisecond

// KnownRules fetches the users and roles for completion. The result is empty if the caller is not allowed to
// see them. Each call adds a line to the audit log, so call it only when a user or role name is being
// completed.
func (s *Session) KnownRules() *acl.Rules {
	ctx, cancel := context.WithTimeout(context.Background(), rulesWait)
	defer cancel()
	a, err := admin.Open(ctx, s.Metas, s.options(s.Proof)...)
	if err != nil {
		return new(acl.Rules)
	}
	defer a.Close()
	rules, _ := a.Rules(ctx) // completion ignores errors
	return cmp.Or(rules, new(acl.Rules))
}
