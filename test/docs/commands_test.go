package docs

import (
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
	_ "github.com/arionkv/arion/shell/command" // registers the commands and their warnings
	"github.com/arionkv/arion/test/cluster"
)

// flagHelp is one line of the list of flags in a help text.
type flagHelp struct{ name, usage string }

var (
	flagLine       = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[\w-]+)(?: \S+|\[=\S+\])?  +(.*)$`)
	subcommandLine = regexp.MustCompile(`(?m)^  ([a-z]\S*)  +(.*)$`)
)

func flagsIn(help string) (flags []flagHelp) {
	for _, m := range flagLine.FindAllStringSubmatch(help, -1) {
		if m[2] != "--help" {
			flags = append(flags, flagHelp{strings.TrimPrefix(m[1]+", "+m[2], ", "), escaped(m[3])})
		}
	}
	return flags
}

// escaped keeps placeholders and wildcards from being read as HTML or emphasis.
var escaped = strings.NewReplacer("<", "&lt;", "*", `\*`, `\`, `\\`, "$", `\$`).Replace

func ownFlags(v *cli.Verb) []flagHelp {
	own, _ := v.FlagsInHelp()
	return slices.DeleteFunc(flagsIn(own.FlagUsages()), func(f flagHelp) bool {
		return v.Changes && (f.name == "--yes" || f.name == "--dry_run")
	})
}

// sharedFlags returns the flags that several commands explain in the same words, by name. If a name has several such
// explanations, the most frequent one is chosen.
func sharedFlags(groups []cli.Group) map[string]flagHelp {
	uses, shared := map[flagHelp]int{}, map[string]flagHelp{}
	for _, g := range groups {
		for _, v := range g.Verbs {
			for _, f := range ownFlags(v) {
				uses[f]++
				if uses[f] > max(1, uses[shared[f.name]]) {
					shared[f.name] = f
				}
			}
		}
	}
	return shared
}

// describeFlags explains each flag on a line of its own, except that it only names the shared flags.
func describeFlags(flags []flagHelp, shared map[string]flagHelp) (text string) {
	var names []string
	for _, f := range flags {
		if shared[f.name] == f {
			names = append(names, "`"+f.name+"`")
		} else {
			text += "<br>`" + f.name + "` " + f.usage
		}
	}
	if len(names) > 0 {
		text += "<br>[Shared](#shared-flags): " + strings.Join(names, " ")
	}
	return text
}

// commands writes a row for each command, and explains every flag in the words of the help.
func commands(t *testing.T, p *page) {
	p.printf("\nThese commands work both in the [shell](shell.md) and as `arion COMMAND`. `arion help COMMAND` adds " +
		"examples, and needs no cluster.\nCommands marked † can change the cluster. They take `--yes`, which skips " +
		"the confirmation, and `--dry-run`, which only shows what would be done.\n")
	groups := append(slices.Clone(cli.Groups()), cli.NewGroup("Variants for ordered tables", cli.OrderedForms()))
	shared := sharedFlags(groups)
	for _, g := range groups {
		p.table(g.Title, "command", "description and flags")
		for _, v := range g.Verbs {
			text := escaped(v.Short)
			if v.Changes {
				text += " †"
			}
			if len(v.Aliases) > 0 {
				text += " (also `" + strings.Join(v.Aliases, ", ") + "`)"
			}
			p.row(strings.ReplaceAll(v.Use, "|", `\|`), text+describeFlags(ownFlags(v), shared))
		}
	}

	p.table("Shared flags", "flag", "meaning")
	longName := func(name string) string {
		_, long, _ := strings.Cut(name, "--")
		return long
	}
	for _, name := range slices.SortedFunc(maps.Keys(shared), func(a, b string) int {
		return strings.Compare(longName(a)+" "+a, longName(b)+" "+b)
	}) {
		p.row(name, shared[name].usage)
	}

	p.table("Flags of all shell commands", "flag", "meaning")
	_, common := (&cli.Verb{Use: "any"}).FlagsInHelp()
	for _, f := range flagsIn(common.FlagUsages()) {
		p.row(f.name, f.usage)
	}
	global := map[string]flagHelp{}
	p.table("Flags before a shell command", "flag", "meaning")
	for _, f := range flagsIn(programHelp(t, "flags")) {
		global[f.name] = f
		p.row(f.name, f.usage)
	}

	p.table("Servers and tools", "command", "description and flags")
	tools(t, p, "", programHelp(t, "servers"), global)
}

// tools writes a row for each subcommand in a list from the help, and for its own subcommands.
func tools(t *testing.T, p *page, parent, list string, global map[string]flagHelp) {
	for _, m := range subcommandLine.FindAllStringSubmatch(list, -1) {
		name := strings.TrimSpace(parent + " " + m[1])
		help, _, _ := strings.Cut(programHelp(t, name), "\nGlobal Flags:\n") // those are in the parent's row
		_, flagList, _ := strings.Cut(help, "\nFlags:\n")
		flags, text := flagsIn(flagList), escaped(m[2])
		if name == "shell" {
			flags = slices.DeleteFunc(flags, func(f flagHelp) bool { return global[f.name] == f })
			text += "; also takes the [flags above](#flags-before-a-shell-command)"
		}
		p.row("arion "+name, text+describeFlags(flags, nil))
		if _, below, found := strings.Cut(help, "\nAvailable Commands:\n"); found && name != "completion" {
			below, _, _ = strings.Cut(below, "\n\n")
			tools(t, p, name, below, global)
		}
	}
}

func programHelp(t *testing.T, topic string) string {
	cmd := exec.CommandContext(t.Context(), cluster.Binary(t), append([]string{"help"}, strings.Fields(topic)...)...)
	cmd.Env = []string{} // some defaults come from the environment
	out, err := cmd.Output()
	require.NoError(t, err, topic)
	return string(out)
}
