//go:build cgo && unix

package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/arionkv/arion/cmd/arion/server"
	"github.com/arionkv/arion/config"
)

// newReplicaDrain returns `arion replica drain`. It runs beside a live server as a client of the
// meta servers, and so does not lock the data directory.
func newReplicaDrain() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "drain [--config FILE]",
		Short: "Move the leaders off this running replica server, just before it is stopped",
		Long: "For stop hooks: address, meta servers and certificate come from the server's own settings. Waits up to 30 seconds,\n" +
			"and needs no node resume afterwards. To move data away, use arion node drain.",
		Example: "  arion replica drain --config replica.toml",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := loadConfig(file, (*config.Config).Validate)
			if err != nil {
				return err
			}
			status, err := server.Drain(untilSignal(), cfg)
			if err != nil {
				return fmt.Errorf("drain %s: %w", cfg.RPCAddress(), err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), status)
			return nil
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "settings of the server; the environment (ARION_SECTION_KEY) wins over the file")
	return cmd
}
