package main

import (
	"testing"

	"github.com/spf13/cobra"

	"github.com/arionkv/arion/test/released"
)

// TestReleasedCommands covers the program's own commands. Those of the shell have a test in their package.
func TestReleasedCommands(t *testing.T) {
	var entries []string
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		entries = append(entries, c.CommandPath())
		if c.DisableFlagParsing {
			return
		}
		entries = append(entries, released.Flags(c.CommandPath(), c.LocalFlags())...)
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	root, _ := newRoot()
	walk(root)
	released.Check(t, "program", entries)
}
