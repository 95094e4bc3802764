package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/test/released"
)

func TestReleasedCommands(t *testing.T) {
	var entries []string
	for name, status := range map[string]int{
		"done": ExitOK, "failed": ExitFailed, "usage": ExitUsage, "not reached": ExitUnreachable, "not found": ExitNotFound,
		"refused": ExitRefused, "busy": ExitBusy, "in doubt": ExitInDoubt, "interrupted": ExitInterrupted,
	} {
		entries = append(entries, fmt.Sprintf("exit status %d: %s", status, name))
	}
	names := cli.Names()
	for _, v := range formerVerbs() {
		names = append(append(names, v.Name()), v.Aliases...)
	}
	for _, name := range names {
		v, _ := cli.Find(strings.Fields(name))
		entries = append(entries, verbEntries(v.Name(), v)...)
		if name != v.Name() {
			entries = append(entries, name+" is "+v.Name())
		}
	}
	for _, v := range orderedForms() {
		entries = append(entries, verbEntries(v.Name()+" (ordered)", &v)...)
	}
	released.Check(t, "shell", entries)
}

// verbEntries lists the numbers of arguments that a verb takes, and its flags. Those that all verbs have stand once.
func verbEntries(name string, v *cli.Verb) (entries []string) {
	for count := v.Min; count <= max(v.Min, v.Max); count++ {
		entries = append(entries, fmt.Sprintf("%s takes %d arguments", name, count))
	}
	if v.Max < v.Min {
		entries = append(entries, name+" takes any more arguments")
	}
	flagsOf := func(name string, v *cli.Verb) []string {
		flags := pflag.NewFlagSet(name, pflag.ContinueOnError)
		v.AddFlags(flags)
		return released.Flags(name, flags)
	}
	common, own := flagsOf(name, &cli.Verb{}), flagsOf(name, v)
	for _, entry := range own {
		if !slices.Contains(common, entry) {
			entries = append(entries, entry)
		}
	}
	// A verb's own flag may displace a common one, which must not happen to a released verb later.
	var displaced []string
	for _, entry := range common {
		flag := strings.TrimPrefix(entry, name)
		entries = append(entries, "common"+flag)
		if !slices.Contains(own, entry) {
			displaced = append(displaced, strings.Fields(flag)[0])
		}
	}
	return append(entries, fmt.Sprintf("%s has the common flags except %v", name, displaced))
}
