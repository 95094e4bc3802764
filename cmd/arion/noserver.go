//go:build !cgo || !unix

package main

import (
	"fmt"

	"github.com/spf13/cobra"
)

// Builds without cgo, which include all cross builds, lack RocksDB. They contain only the shell and the
// client tools.

func newOnebox() *cobra.Command  { return notBuilt("onebox") }
func newMeta() *cobra.Command    { return notBuilt("meta") }
func newReplica() *cobra.Command { return notBuilt("replica") }
func newOffline() *cobra.Command { return notBuilt("offline") }

// notBuilt returns a stub for a command that this build lacks. Running the stub explains why it is
// unavailable.
func notBuilt(name string) *cobra.Command {
	return &cobra.Command{
		Use: name, Short: "Not available in this build, which has only the shell and the client tools",
		DisableFlagParsing: true,
		RunE: func(*cobra.Command, []string) error {
			return usageError{fmt.Errorf("this build has only the shell and the client tools: arion %s requires a Linux or "+
				"macOS build with a C++ compiler and RocksDB; see docs/start/install.md", name)}
		},
	}
}
