//go:build !unix

package main

import "github.com/spf13/cobra"

// newFollow is missing here because client/embedded maps and locks files with the calls of Unix.
func newFollow() *cobra.Command { return notBuilt("follow") }
