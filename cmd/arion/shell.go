package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/shell"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
)

// shellFlags are the settings of the shell and of its commands on the command
// line. A flag wins over the environment (ARION_META and so on), that over the
// profile, that over the default.
type shellFlags struct {
	// sets are the flags of the root command and of `arion shell`, in this order. Both are bound to
	// the fields below, so a flag may stand before or after the word "shell".
	sets                                 []*pflag.FlagSet
	ctx, metas, cert, user, clusterID    string
	table, output, timeout               string
	quiet, yes, hex, b64, raw, escapeAll bool
	strict                               bool
	overrides
}

func (s *shellFlags) add(f *pflag.FlagSet) {
	s.sets = append(s.sets, f)
	f.SortFlags = false
	f.StringVar(&s.ctx, "ctx", "", ctxHelp)
	f.StringVar(&s.metas, "meta", defaultMeta, "comma-separated meta servers (host:port)")
	f.StringVar(&s.clusterID, "cluster-id", "", clusterIDHelp)
	f.StringVar(&s.cert, "cert", "", certHelp)
	f.StringVar(&s.user, "user", "",
		"user to log in as; the password is prompted for or read from ARION_PASSWORD. Not needed with ARION_TOKEN")
	f.StringVar(&s.table, "table", "", "table to use")
	f.StringVarP(&s.output, "output", "o", string(render.Table),
		"output format: table, wide, vertical, json, jsonl, csv, yaml or raw")
	f.BoolVarP(&s.quiet, "quiet", "q", false, "do not print footers")
	f.BoolVarP(&s.yes, "yes", "y", false, "skip confirmations, and allow administration at the prompt without enable")
	f.BoolVar(&s.strict, "strict", false, "treat warnings as errors in imports and in filtered updates and deletes")
	f.StringVar(&s.timeout, "timeout", command.DefaultTimeout.String(), "timeout for each command")
	f.BoolVar(&s.hex, "hex", false, "print keys and values as hex:…")
	f.BoolVar(&s.b64, "b64", false, "print keys and values as b64:…")
	f.BoolVar(&s.escapeAll, "escape-all", false, "print every byte as \\xHH")
	f.BoolVar(&s.raw, "raw", false, "print keys and values unescaped (not allowed on a terminal)")
	s.noteOverrides(f)
}

const ctxHelp = "saved cluster profile to use (see ctx add); default: the one selected with ctx use"

const certHelp = "certificate `directory` created by arion cert client, or the file ca.crt when using --user"

const clusterIDHelp = "send requests only to the cluster with this `id`; see cluster info"

var defaultMeta = config.Default().Meta.Servers[0]

// options resolves each setting and records its origin for the shell to show. It reads the profiles
// file but contacts no server, and all its errors are usage errors.
//
// Passwords and tokens have no flag, since other users of a machine can read command lines.
func (s *shellFlags) options() (shell.Options, error) {
	o := shell.Options{Profiles: profile.Default(), Version: version.Line(), Quiet: s.quiet, Yes: s.yes, Origins: command.Origins{}, Warnings: s.warnings}
	p, err := s.chosen(&o)
	if err != nil {
		return o, usageError{err}
	}
	if p != nil {
		o.Profile, o.Metas = p, p.Metas
		o.Origins["meta"] = "profile"
	} else {
		p = &profile.Profile{}
		o.Metas = splitList(s.resolve("meta", &s.metas, "", o.Origins))
	}
	o.Proof = command.Proof{
		Cert: s.resolve("cert", &s.cert, p.Cert, o.Origins), User: s.resolve("user", &s.user, "", o.Origins),
		Password: os.Getenv(envOf("password")), Token: os.Getenv(envOf("token")),
	}
	if o.Proof.Cert == "" {
		o.Proof.Refusal = p.Check()
	}
	if o.Proof.ClusterID, err = s.pinnedCluster(p, o.Origins); err != nil {
		return o, usageError{err}
	}
	o.Table = s.resolve("table", &s.table, p.Table, o.Origins)
	if o.Format, err = render.ParseFormat(s.resolve("output", &s.output, p.Output, o.Origins)); err != nil {
		return o, usageError{err}
	}
	text := s.resolve("timeout", &s.timeout, p.Timeout, o.Origins)
	if o.Timeout, err = cli.ParseDuration(text); err != nil {
		return o, usageError{fmt.Errorf("invalid --timeout %q; use a duration such as 500ms, 10s or 1m", text)}
	}
	if o.Bytes, err = s.byteForm(); err != nil {
		return o, usageError{err}
	}
	if o.Strict, err = s.strictness(o.Origins); err != nil {
		return o, usageError{err}
	}
	return o, nil
}

// pinnedCluster returns 0 if any cluster will do. An empty flag, as after --cluster-id "$UNSET", is an error.
func (s *shellFlags) pinnedCluster(p *profile.Profile, origins command.Origins) (int64, error) {
	if s.given("cluster-id") == byNobody {
		origins["cluster-id"] = "profile"
		return p.ClusterID, nil
	}
	text := s.resolve("cluster-id", &s.clusterID, "", origins)
	return cli.ParseClusterID("the "+origins["cluster-id"], text)
}

// strictness returns nil if the choice is left to the profile, which a session may change.
func (s *shellFlags) strictness(origins command.Origins) (*bool, error) {
	if s.given("strict") == byNobody {
		return nil, nil
	}
	text := s.resolve("strict", new(strconv.FormatBool(s.strict)), "", origins)
	on, err := strconv.ParseBool(text)
	if err != nil {
		return nil, fmt.Errorf("%s must be 1 or 0 (got %q)", envOf("strict"), text)
	}
	return &on, nil
}

// chosen returns the profile to use. It returns nil if there is none, or if meta servers were given
// with at least the precedence of the profile's name. In that case no part of a profile applies,
// since its table and certificate may belong to another cluster.
func (s *shellFlags) chosen(o *shell.Options) (*profile.Profile, error) {
	meta, ctx := s.given("meta"), s.given("ctx")
	switch {
	case meta == byFlag && ctx == byFlag:
		return nil, errors.New("--meta and --ctx both select a cluster; use only one of them")
	case ctx == byFlag && s.ctx == "": // as after --ctx $UNSET; the default may be another cluster
		return nil, errors.New("--ctx needs a value: arion ctx list shows the profiles")
	case meta != byNobody && meta >= ctx:
		return nil, nil
	}
	p, err := o.Profiles.Lookup(s.resolve("ctx", &s.ctx, "", o.Origins))
	if errors.Is(err, profile.ErrUnknown) {
		err = fmt.Errorf("%w: arion ctx list shows the profiles, and arion ctx add saves one", err)
	}
	if o.Origins["context"] = o.Origins["ctx"]; ctx == byNobody {
		o.Origins["context"] = "profiles file"
	}
	return p, err
}

// source says where a setting was specified. Larger values take precedence.
type source int

const (
	byNobody source = iota
	byEnvironment
	byFlag
)

// given returns the strongest source of a setting other than the profile. An empty environment
// variable counts as unset, whereas an empty flag counts as given.
func (s *shellFlags) given(name string) source {
	if slices.ContainsFunc(s.sets, func(f *pflag.FlagSet) bool { return f.Changed(name) }) {
		return byFlag
	}
	if os.Getenv(envOf(name)) != "" {
		return byEnvironment
	}
	return byNobody
}

func envOf(name string) string { return "ARION_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_")) }

// resolve returns the value of a setting and notes its origin. On entry *value holds the flag or
// its default, and it is overwritten if the environment or the profile's value, kept, applies.
func (s *shellFlags) resolve(name string, value *string, kept string, origins command.Origins) string {
	switch by := s.given(name); {
	case by == byFlag:
		origins[name] = "flag --" + name
	case by == byEnvironment:
		*value, origins[name] = os.Getenv(envOf(name)), "environment "+envOf(name)
	case kept != "":
		*value, origins[name] = kept, "profile"
	default:
		origins[name] = "default"
	}
	return *value
}

func (s *shellFlags) byteForm() (render.ByteForm, error) {
	form, given := render.Quoted, 0
	for f, on := range map[render.ByteForm]bool{render.Hex: s.hex, render.Base64: s.b64, render.EscapeAll: s.escapeAll, render.Raw: s.raw} {
		if on {
			form = f
			given++
		}
	}
	if given > 1 {
		return form, errors.New("only one of --hex, --b64, --escape-all and --raw may be given")
	}
	return form, nil
}

func newShell(s *shellFlags) *cobra.Command {
	var run scriptLines
	var file string
	var variables []string
	var keepGoing bool
	var encoding string
	cmd := &cobra.Command{
		Use:   "shell",
		Short: "Work with tables and records, interactively or from scripts",
		Long: `Reads commands from -e, from -f, from standard input if it is not a terminal,
or from an interactive prompt. A script stops at the first error.

At the prompt, administration is read-only until you run enable. Scripts do
not need enable, but irreversible commands require --yes.

Exit status: 0 success, 1 failed on the server, 2 usage error, 3 unreachable or
timed out, 4 not found or condition not met, 5 refused, 6 busy, 7 outcome
unknown, 130 interrupted.`,
		Example: "  arion shell --meta 127.0.0.1:34601 --table temp\n" +
			"  arion shell --table temp -e 'set a b c; get a b' -o json\n" +
			"  arion shell -f load.txt --var day=2024-05-01 --keep-going",
		Args: cobra.NoArgs,
		RunE: func(_ *cobra.Command, _ []string) error {
			o, err := s.options()
			if err != nil {
				return err
			}
			o.Command, o.File, o.KeepGoing, o.Encoding = run.String(), file, keepGoing, encoding
			if o.Variables, err = parseVariables(variables); err != nil {
				return err
			}
			addBallast()
			// The shell minds Ctrl-C itself: at the prompt it stops a command only.
			return status(shell.Run(context.Background(), o))
		},
	}
	f := cmd.Flags()
	s.add(f)
	f.VarP(&run, "execute", "e", "commands to run, separated by semicolons; repeatable")
	f.StringVarP(&file, "file", "f", "", "file of commands to run")
	f.StringArrayVar(&variables, "var", nil, "define ${name} for use in a script, as name=value; repeatable")
	f.BoolVar(&keepGoing, "keep-going", false, "continue after errors; the first error determines the exit status")
	f.StringVar(&encoding, "encoding", "",
		"script encoding, such as windows-1251, or raw for no conversion; default: UTF-8, or the byte order mark")
	s.noteOverrides(f)
	cmd.MarkFlagsMutuallyExclusive("execute", "file")
	return cmd
}

// parseVariables reads the --var flags. A value may contain further equals signs, and the last flag
// for a name wins.
func parseVariables(list []string) (map[string]string, error) {
	if len(list) == 0 {
		return nil, nil
	}
	variables := map[string]string{}
	for _, text := range list {
		name, value, ok := strings.Cut(text, "=")
		if !ok || name == "" {
			return nil, usageError{fmt.Errorf("--var must be name=value (got %q)", text)}
		}
		variables[name] = value
	}
	return variables, nil
}

// status wraps the shell's exit status. The shell has printed its own error by then.
func status(exit int) error {
	if exit != 0 {
		return exitStatus(exit)
	}
	return nil
}

// addVerbs registers each shell command as a subcommand of root, so that `arion get …` works
// without a prompt. Existing subcommands keep their names, so it must be called after they are
// added. The returned function executes one command line.
func addVerbs(root *cobra.Command, s *shellFlags) (run func(words []string) error) {
	taken := map[string]bool{"help": true}
	for _, c := range root.Commands() {
		taken[c.Name()] = true
	}
	run = func(words []string) error {
		words = s.take(words)
		o, err := s.options()
		if err != nil {
			return err
		}
		addBallast()
		return status(shell.RunWords(context.Background(), o, words))
	}
	// Completion has nowhere to show an error, so bad settings only lead to no suggestions.
	complete := func(words []string, last string) []string {
		words = s.take(words)
		o, err := s.options()
		if err != nil {
			return nil
		}
		return shell.CompleteWords(o, words, last)
	}
	for _, c := range command.Tree(run, complete) {
		if !taken[c.Name()] {
			c.Annotations = map[string]string{shellVerb: ""}
			c.Hidden = c.Hidden || promptOnly[c.Name()]
			root.AddCommand(c)
		}
	}
	return run
}

// addAllFlags declares the flags of all shell commands. execute declares only those that the command line can reach.
func addAllFlags(root *cobra.Command) { cli.AddTreeFlags(root, func(string) bool { return true }) }

// take removes cli.ClusterFlags from words and applies them, so that they may also follow
// the command. It stops at "--" or shell.Literal, after which words are data.
func (s *shellFlags) take(words []string) []string {
	var rest []string
	for i := 0; i < len(words); i++ {
		name, value, given := strings.Cut(words[i], "=")
		if words[i] == "--" || words[i] == shell.Literal {
			return append(rest, words[i:]...)
		}
		// ctx add must reject --cluster-id, because it would save a profile without the pin.
		if !slices.Contains(cli.ClusterFlags, name) || (name == "--cluster-id" && words[0] == "ctx") {
			rest = append(rest, words[i])
			continue
		}
		if !given && i+1 < len(words) {
			i++
			value = words[i]
		}
		_ = s.sets[0].Set(strings.TrimPrefix(name, "--"), value) // a text takes any value
	}
	return rest
}

// shellVerb is the annotation of the commands that are the shell's.
const shellVerb = "shell"

// promptOnly lists commands that are hidden from the binary's help, mostly because they only affect
// later commands of the same shell.
var promptOnly = map[string]bool{
	"use": true, "more": true, "enable": true, "disable": true, "timeout": true, "escape_all": true, "exit": true, "cc": true,
	"enable_atomic_idempotent": true, "disable_atomic_idempotent": true,
}

// splitList splits at commas, and drops surrounding spaces and empty entries.
func splitList(text string) []string {
	var list []string
	for _, part := range strings.Split(text, ",") {
		if part = strings.TrimSpace(part); part != "" {
			list = append(list, part)
		}
	}
	return list
}
