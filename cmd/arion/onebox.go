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
		Long: `Runs meta and replica servers on consecutive ports of 127.0.0.1. Prints READY
and the meta list once every named table serves, and then the address and table for
each kind of client. Data is kept in --dir and is there again at the next start.

A onebox has no logins. With --listen, anyone who reaches it can read and write records.
ARION_ONEBOX_LISTEN, ARION_ONEBOX_ADVERTISE, ARION_ONEBOX_REMOTE_ADMIN and ARION_ONEBOX_TABLES
(a list with commas) stand in for flags that are not given. See docs/start/container.md.`,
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
	f.StringVar(&o.Dir, "dir", "", "data directory, created when missing (required)")
	f.IntVar(&o.Metas, "metas", 1, "meta servers: 1, 3 or 5")
	f.IntVar(&o.Replicas, "replicas", 3, "replica servers")
	f.IntVar(&o.MetaPort, "meta-port", config.DefaultMetaPort, "port of the first meta server; the others follow")
	f.IntVar(&o.ReplicaPort, "replica-port", config.DefaultReplicaPort, "port of the first replica server; the others follow")
	f.Uint16Var(&o.AlsoPort, "also-port", 0, "a second port of the first replica server, such as Oxia's 6648")
	f.StringArrayVar(&tables, "table", []string{"temp"}, "table to create if it is missing, name[:partitions[:replicas]]; repeatable")
	f.StringVar(&file, "config", "", "settings for all servers; addresses and directories are set by the onebox")
	f.StringVar(&o.Listen, "listen", "127.0.0.1", "IP `address` of the ports for clients; 0.0.0.0 listens everywhere")
	f.StringVar(&o.Advertise, "advertise", "",
		"`host` that clients are told to dial; by default that of --listen, or 127.0.0.1 for 0.0.0.0")
	f.BoolVar(&o.RemoteAdmin, "remote-admin", false, "let anyone who reaches the ports administer the cluster")
	f.BoolVar(&container, "container", false, "use the image's defaults, which are --dir /data and --listen 0.0.0.0")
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
