//go:build cgo && unix

package main

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/arionkv/arion/cmd/arion/onebox"
	"github.com/arionkv/arion/config"
)

func newOnebox() *cobra.Command {
	var o onebox.Options
	var tables []string
	var file string
	var container bool
	cmd := &cobra.Command{
		Use:   "onebox --dir DIR",
		Short: "Run a whole cluster in one process on 127.0.0.1",
		Long: `Runs meta and replica servers on consecutive ports of 127.0.0.1. Once all the requested
tables are available, it prints READY with the meta server addresses, followed by the address
and table for each kind of client. Data is stored in --dir and persists across restarts.

A onebox has no authentication. With --listen, anyone who can reach it can read and write records.
ARION_ONEBOX_LISTEN, ARION_ONEBOX_ADVERTISE, ARION_ONEBOX_REMOTE_ADMIN and ARION_ONEBOX_TABLES
(comma-separated) provide defaults for the corresponding flags. See docs/start/container.md.`,
		Example: "  arion onebox --dir data/onebox --table temp",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := applyOneboxFallbacks(cmd.Flags(), container); err != nil {
				return usageError{err}
			}
			// An existing directory remembers its layout. Only flags that were typed can contradict
			// it; their defaults give way.
			given := cmd.Flags().Changed
			flags := onebox.Flags{
				Metas: given("metas"), Replicas: given("replicas"),
				MetaPort: given("meta-port"), ReplicaPort: given("replica-port"),
			}
			for _, text := range tables {
				t, err := onebox.ParseTable(text)
				if err != nil {
					return usageError{err}
				}
				o.Tables = append(o.Tables, t)
			}
			return runOnebox(serving(), &o, flags, file)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&o.Dir, "dir", "", "data directory, created if it does not exist (required)")
	f.IntVar(&o.Metas, "metas", 1, "number of meta servers: 1, 3 or 5")
	f.IntVar(&o.Replicas, "replicas", 3, "number of replica servers")
	f.IntVar(&o.MetaPort, "meta-port", config.DefaultMetaPort,
		"port of the first meta server; the others use the following ports")
	f.IntVar(&o.ReplicaPort, "replica-port", config.DefaultReplicaPort,
		"port of the first replica server; the others use the following ports")
	f.Uint16Var(&o.AlsoPort, "also-port", 0, "additional client port for the first replica server, such as Oxia's 6648")
	f.StringArrayVar(&tables, "table", []string{"temp"},
		"table to create if it does not exist, as name[:partitions[:replicas]]; repeatable")
	f.StringVar(&file, "config", "", "settings file for all servers; the onebox sets addresses and directories itself")
	f.StringVar(&o.Listen, "listen", "127.0.0.1",
		"IP `address` on which to listen for clients; 0.0.0.0 listens on all interfaces")
	f.StringVar(&o.Advertise, "advertise", "",
		"`host` advertised to clients; defaults to the --listen address, or 127.0.0.1 if that is 0.0.0.0")
	f.BoolVar(&o.RemoteAdmin, "remote-admin", false, "allow anyone who can reach the ports to administer the cluster")
	f.BoolVar(&container, "container", false, "use the container image's defaults: --dir /data and --listen 0.0.0.0")
	cmd.AddCommand(newOneboxHealth())
	return cmd
}

// runOnebox serves until ctx ends. One lock on the top directory covers all servers below it, and
// is taken before the remembered layout is read. The options can be validated only after that
// layout has been merged into them.
func runOnebox(ctx context.Context, o *onebox.Options, given onebox.Flags, file string) error {
	if o.Dir == "" {
		return usageError{o.Validate()}
	}
	lock, err := takeDir(o.Dir)
	if err != nil {
		return err
	}
	defer lock.Release()
	if err := o.Recall(given); err != nil {
		return usageError{err}
	}
	if err := o.Validate(); err != nil {
		return usageError{err}
	}
	cfg, err := loadFitted(file, oneboxOfMachine)
	if err != nil {
		return usageError{err}
	}
	cfg.Meta.Servers = o.MetaList()
	log := setUpProcess(cfg, "settings shared by all servers", true)
	return onebox.Run(ctx, o, cfg, log, os.Stdout)
}
