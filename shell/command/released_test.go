package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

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
	allGroups()
	for name, v := range registry.byName {
		entries = append(entries, verbEntries(v.name(), v)...)
		if name != v.name() {
			entries = append(entries, name+" is "+v.name())
		}
	}
	for _, v := range orderedForms() {
		entries = append(entries, verbEntries(v.name()+" (ordered)", &v)...)
	}
	released.Check(t, "shell", entries)
}

// verbEntries lists the numbers of arguments that a verb takes, and its flags. Those that all verbs have stand once.
func verbEntries(name string, v *verb) (entries []string) {
	for count := v.min; count <= max(v.min, v.max); count++ {
		entries = append(entries, fmt.Sprintf("%s takes %d arguments", name, count))
	}
	if v.max < v.min {
		entries = append(entries, name+" takes any more arguments")
	}
	flagsOf := func(name string, v *verb) []string {
		flags := pflag.NewFlagSet(name, pflag.ContinueOnError)
		v.addFlags(flags)
		return released.Flags(name, flags)
	}
	common, own := flagsOf(name, &verb{}), flagsOf(name, v)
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
