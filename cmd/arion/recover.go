//go:build cgo && unix

package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/arionkv/arion/cmd/arion/server"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/meta"
	"github.com/arionkv/arion/meta/rebuild"
)

// These commands are for disaster recovery of the meta servers. `meta recover` continues from one
// surviving data directory after the quorum is lost. `meta rebuild` reconstructs the catalog from
// the replica servers when no such directory is left. Package meta does the work; this file locks
// the directory and prints the plan and the next steps.

func newMetaRecover() *cobra.Command {
	return newRescue(&cobra.Command{
		Use:   "recover --config FILE [--yes]",
		Short: "Make this stopped meta server the only member after permanent loss of the quorum",
		Long: "Makes one stopped meta server the only member of its raft group. The catalog is recovered from this " +
			"server and\nfrom the replica servers. Without --yes, the command only shows what it would do. Before using " +
			"it, try to restart\na majority of the meta servers with their data directories.",
		Example: "  arion meta recover --config meta1.toml\n  arion meta recover --config meta1.toml --yes",
	}, recoverMeta)
}

func newMetaRebuild() *cobra.Command {
	var from []string
	cmd := newRescue(&cobra.Command{
		Use:   "rebuild --config FILE [--from ADDR,...] [--yes]",
		Short: "Rebuild the catalog from the replica servers after permanent loss of all meta servers",
		Long: "Collects table metadata from the running replica servers, and uses it to create a new meta group in the " +
			"empty\ndirectory of one meta server. Without --yes, the command only shows what it would do. Before using it, " +
			"try to\nrestart the meta servers with their data directories.\n\nIf meta servers are running, the command " +
			"merges the metadata from the replica servers in --from into the live catalog.",
		Example: "  arion meta rebuild --config meta1.toml\n  arion meta rebuild --config meta1.toml --yes\n" +
			"  arion meta rebuild --config meta1.toml --from 10.0.0.7:34801 --yes",
	}, func(ctx context.Context, out io.Writer, cfg *config.Config, yes bool) error {
		return rebuildMeta(ctx, out, cfg, from, yes)
	})
	cmd.Flags().StringSliceVar(&from, "from", nil,
		"replica servers to query first; default: those that try to contact this meta server")
	return cmd
}

// newRescue completes cmd as a recovery command, which is a dry run unless it gets --yes. The flag
// is its own: the shell's --yes in front of the command, which an alias may add, confirms nothing.
func newRescue(cmd *cobra.Command, run func(ctx context.Context, out io.Writer, cfg *config.Config, yes bool) error) *cobra.Command {
	var file string
	var yes bool
	cmd.Args = cobra.NoArgs
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := loadConfig(file, (*config.Config).ValidateMeta)
		if err != nil {
			return err
		}
		return run(untilSignal(), cmd.OutOrStdout(), cfg, yes)
	}
	cmd.Flags().StringVar(&file, "config", "", "settings file of the meta server that will remain")
	cmd.Flags().BoolVar(&yes, "yes", false, "apply the changes; without this flag the command is a dry run")
	return cmd
}

// rescue runs f with the meta server's directory locked, and prints the resulting catalog and any
// warnings about it. The lock proves that the server is stopped and keeps a supervisor from
// starting it meanwhile. A dry run needs it too, since recovery opens the raft log to read it.
func rescue(out io.Writer, cfg *config.Config, f func(deps meta.Deps) (meta.Survivor, error)) (meta.Survivor, error) {
	if checkFormat(cfg, identity.RoleMeta, false) != nil {
		return meta.Survivor{}, usageError{fmt.Errorf("%w. Nothing was changed. You can recover with the earlier release and upgrade afterwards. "+
			"To recover with this release instead: (1) stop every server, (2) start this meta server and the replica "+
			"servers with --convert, (3) stop this meta server, (4) run `arion meta recover`. "+
			"To use `arion meta rebuild` instead, give it an empty directory. See docs/operating/upgrading.md", raft.ErrNotConverted)}
	}
	lock, err := takeDir(cfg.Node.Dir)
	if err != nil {
		return meta.Survivor{}, err
	}
	defer lock.Release()
	cfg.Log.Level = "fatal" // the log of a server is not what an operator waits for here; what fails is returned
	s, err := f(meta.Deps{Log: logrus.NewEntry(server.NewLogger(cfg.Log))})
	if err != nil {
		return s, err
	}
	fmt.Fprintf(out, "catalog of cluster %q at index %d: %d tables, %d replica servers\n",
		s.State.Settings.ClusterName, s.State.Index, len(s.State.Tables()), len(s.State.Nodes()))
	for _, t := range s.State.Tables() {
		fmt.Fprintf(out, "  table %d %s, %d partitions, %s\n", t.ID, t.Name, t.PartitionCount, rebuild.Status(t))
	}
	for _, n := range rebuild.Texts(s.Notes) {
		fmt.Fprintf(out, "! %s\n", n)
	}
	return s, nil
}

// recoverMeta runs `arion meta recover`. The dry run prints the survivor's own index apart from
// that of the merged catalog, because only the former differs between survivors and tells the
// operator which one to choose.
func recoverMeta(ctx context.Context, out io.Writer, cfg *config.Config, yes bool) error {
	s, err := rescue(out, cfg, func(deps meta.Deps) (meta.Survivor, error) { return meta.Recover(ctx, cfg, deps, yes) })
	if err != nil {
		return fmt.Errorf("recover the meta servers from %s: %w", cfg.Node.Dir, err)
	}
	if yes {
		printNextSteps(out, cfg)
		return nil
	}
	_, _ = fmt.Fprintf(out, "This server's own catalog goes up to index %d; any later changes come from replica "+
		"servers.\n%s (replica %d) would become the only meta server, and these would be removed permanently: %v\nMake "+
		"sure that none of them is running or can be restarted with its directory: any changes that only they have will "+
		"be lost.\nIf several servers survived, choose the one whose own index is highest. Then repeat this command "+
		"with --yes.\n", s.Own, cfg.RPCAddress(), s.ReplicaID, s.Metas)
	return nil
}

// rebuildMeta runs `arion meta rebuild`. If a meta server is running, it asks that server to merge
// the replica servers' knowledge into the live catalog instead of creating a second group.
func rebuildMeta(ctx context.Context, out io.Writer, cfg *config.Config, from []string, yes bool) error {
	trust, err := node.OpenTrust(cfg.TLS)
	if err != nil {
		return err
	}
	if running := meta.Running(ctx, cfg, trust); running != "" {
		text, err := meta.Merge(ctx, trust, running, from, yes)
		if err == nil {
			fmt.Fprintln(out, text)
		}
		return err
	}
	_, err = rescue(out, cfg, func(deps meta.Deps) (meta.Survivor, error) { return meta.Rebuild(ctx, cfg, deps, from, yes) })
	if err != nil {
		return fmt.Errorf("rebuild the catalog in %s: %w", cfg.Node.Dir, err)
	}
	if yes {
		printNextSteps(out, cfg)
		return nil
	}
	_, _ = fmt.Fprintf(out, "Nothing was changed. If a former meta server can be restarted with its directory, do that "+
		"instead: its catalog is more complete.\nOtherwise repeat this command with --yes, which makes %s the only meta "+
		"server, with this catalog.\n", cfg.RPCAddress())
	return nil
}

// printNextSteps tells the operator how to get from a group of one back to the meta servers in the
// settings. The others need empty directories because their logs belong to the former group.
func printNextSteps(out io.Writer, cfg *config.Config) {
	self := cfg.RPCAddress()
	_, _ = fmt.Fprintf(out, "%s is the only meta server now. Next:\n1. Start it as usual, then check the cluster: arion "+
		"--meta %s doctor\n   Running replica servers find it within about ten seconds. If one that was stopped does "+
		"not find it,\n   add this address to its meta.servers and restart it. If the replica servers run an earlier "+
		"release,\n   first stop them all and start them with this release and --convert: see "+
		"docs/operating/upgrading.md.\n", self, self)
	others := slices.DeleteFunc(slices.Clone(cfg.Meta.Servers), func(a string) bool { return a == self })
	if len(others) > 0 {
		_, _ = fmt.Fprintln(out,
			"2. Add the other meta servers one at a time. For each, run its command below, then start it "+
				"with an empty directory and meta.join = true:")
	}
	for _, addr := range others {
		fmt.Fprintf(out, "   arion --meta %s cluster add_meta %s\n", self, addr)
	}
}
