//go:build cgo && unix

package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/arionkv/arion/cmd/arion/server"
	"github.com/arionkv/arion/config"
)

// newReplicaDrain returns `arion replica drain`. It runs beside a live server as a client of the
// meta servers, and so does not lock the data directory.
func newReplicaDrain() *cobra.Command {
	var file string
	var patience time.Duration
	cmd := &cobra.Command{
		Use:   "drain [--config FILE] [--wait DURATION]",
		Short: "Move shard leaders off this running replica server before stopping it",
		Long: "Intended for stop hooks: the address, meta servers and certificate are read from the server's own " +
			"settings.\nWaits up to 30 seconds. There is no need to run node resume afterwards. To move data, use arion " +
			"node drain.",
		Example: "  arion replica drain --config replica.toml",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := loadConfig(file, (*config.Config).Validate)
			if err != nil {
				return err
			}
			var status string
			if patience > 0 {
				status, err = server.AwaitAndDrain(untilSignal(), cfg, patience, progressOf(cmd))
			} else {
				status, err = server.Drain(untilSignal(), cfg)
			}
			if err != nil {
				return fmt.Errorf("drain %s: %w", cfg.RPCAddress(), err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), status)
			return nil
		},
	}
	cmd.Flags().StringVar(&file, "config", "", drainConfigHelp)
	cmd.Flags().DurationVar(&patience, "wait", 0,
		"first wait up to this long for every shard to have a quorum without this server and others that are stopping")
	return cmd
}

const drainConfigHelp = "the server's settings file; environment variables (ARION_SECTION_KEY) override it"

// newMetaDrain returns `arion meta drain`. A meta server hands its leadership over when it stops, so
// there is nothing to do but wait.
func newMetaDrain() *cobra.Command {
	var file string
	var patience time.Duration
	cmd := &cobra.Command{
		Use:   "drain [--config FILE] [--wait DURATION]",
		Short: "Wait until this running meta server can be stopped without losing the quorum",
		Long: "Intended for stop hooks: the address, meta servers and certificate are read from the server's own " +
			"settings.\nOnce it succeeds, other stop hooks count this server as stopped for 20 seconds, or " +
			"until it restarts.",
		Example: "  arion meta drain --config meta.toml --wait 5m",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := loadConfig(file, (*config.Config).ValidateMeta)
			if err != nil {
				return err
			}
			if patience <= 0 {
				return nil
			}
			if err := server.AwaitPermit(untilSignal(), cfg, patience, progressOf(cmd)); err != nil {
				return fmt.Errorf("drain %s: %w", cfg.RPCAddress(), err)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&file, "config", "", drainConfigHelp)
	cmd.Flags().DurationVar(&patience, "wait", 30*time.Second, "maximum time to wait")
	return cmd
}

// progressOf returns a function that prints a line on standard error.
func progressOf(cmd *cobra.Command) func(string) {
	return func(text string) { cmd.PrintErrln(text) }
}
