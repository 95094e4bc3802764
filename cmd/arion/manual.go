package main

import (
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/arionkv/arion/internal/version"
)

// escape protects argument names such as <table> in the whole command tree. Manual pages are made
// by way of Markdown, which would take them for HTML tags and drop them.
func escape(c *cobra.Command) {
	c.Use = strings.NewReplacer("<", `\<`, ">", `\>`).Replace(c.Use)
	for _, sub := range c.Commands() {
		escape(sub)
	}
}

// newManual returns the hidden command with which packaging generates the manual pages.
func newManual() *cobra.Command {
	return &cobra.Command{
		Use: "manual DIR", Short: "Generate a man page for each command", Hidden: true, Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			root := cmd.Root()
			root.DisableAutoGenTag = true // the same source gives the same pages
			addAllFlags(root)
			escape(root)
			return doc.GenManTree(root, &doc.GenManHeader{Title: "ARION", Section: "1", Source: "Arion " + version.Release, Manual: "Arion"}, args[0])
		},
	}
}
