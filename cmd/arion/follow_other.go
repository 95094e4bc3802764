//go:build !unix

package main

import "github.com/spf13/cobra"

// newFollow returns a stub on this platform, because client/embedded needs Unix system calls to map and lock
// files.
func newFollow() *cobra.Command { return notBuilt("follow") }
