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
		Short: "Make this stopped meta server the only one, when the majority is permanently lost",
		Long: "Makes one stopped meta server the only member of its group. The catalog is kept as far as this server and\n" +
			"the replica servers know it. Without --yes it only shows what would be done. First try to bring a majority back\n" +
			"with its directories.",
		Example: "  arion meta recover --config meta1.toml\n  arion meta recover --config meta1.toml --yes",
	}, recoverMeta)
}

func newMetaRebuild() *cobra.Command {
	var from []string
	cmd := newRescue(&cobra.Command{
		Use:   "rebuild --config FILE [--from ADDR,...] [--yes]",
		Short: "Rebuild the catalog from the replica servers, when all meta servers are permanently lost",
		Long: "Collects what running replica servers know of the tables, and starts a new group of meta servers with it, in the empty\n" +
			"directory of one meta server. Without --yes it only shows what would be done. First try to bring the meta servers\n" +
			"back with their directories.\n\n" +
			"While meta servers run, it takes what the replica servers at --from know into the catalog in use.",
		Example: "  arion meta rebuild --config meta1.toml\n  arion meta rebuild --config meta1.toml --yes\n" +
			"  arion meta rebuild --config meta1.toml --from 10.0.0.7:34801 --yes",
	}, func(ctx context.Context, out io.Writer, cfg *config.Config, yes bool) error {
		return rebuildMeta(ctx, out, cfg, from, yes)
	})
	cmd.Flags().StringSliceVar(&from, "from", nil, "replica servers to begin with; without it, those that look for this meta server")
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
	cmd.Flags().StringVar(&file, "config", "", "settings of the meta server that is to continue")
	cmd.Flags().BoolVar(&yes, "yes", false, "carry it out; without this flag nothing is changed")
	return cmd
}

// rescue runs f with the meta server's directory locked, and prints the resulting catalog and any
// warnings about it. The lock proves that the server is stopped and keeps a supervisor from
// starting it meanwhile. A dry run needs it too, since recovery opens the raft log to read it.
func rescue(out io.Writer, cfg *config.Config, f func(deps meta.Deps) (meta.Survivor, error)) (meta.Survivor, error) {
	if checkFormat(cfg, identity.RoleMeta, false) != nil {
		return meta.Survivor{}, usageError{fmt.Errorf("%w. Nothing was changed. Either recover with the earlier release and upgrade afterwards, "+
			"or stop every server, start this one and the replica servers with --convert, stop this one again, and run `arion meta recover`. "+
			"`arion meta rebuild` needs an empty directory. See docs/reference/retired-builds.md", raft.ErrNotConverted)}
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
		return fmt.Errorf("recover the metas from %s: %w", cfg.Node.Dir, err)
	}
	if yes {
		printNextSteps(out, cfg)
		return nil
	}
	fmt.Fprintf(out, "This server has the catalog up to index %d itself; what is later comes from replica servers.\n"+
		"%s (replica %d) would become the only meta server, these would be removed for good: %v\n"+
		"Make sure that none of them runs, nor can be brought back with its directory: what they know and this one does not is lost.\n"+
		"If several have survived, choose the one whose own index is highest. Then repeat this command with --yes.\n", s.Own, cfg.RPCAddress(), s.ReplicaID, s.Metas)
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
	fmt.Fprintf(out, "Nothing was changed. If a former meta server can be brought back with its directory, do that instead: it knows more.\n"+
		"Otherwise repeat this command with --yes, which makes %s the only meta server, with this catalog.\n", cfg.RPCAddress())
	return nil
}

// printNextSteps tells the operator how to get from a group of one back to the meta servers in the
// settings. The others need empty directories because their logs belong to the former group.
func printNextSteps(out io.Writer, cfg *config.Config) {
	self := cfg.RPCAddress()
	fmt.Fprintf(out, "%s is the only meta server now. Next:\n"+
		"1. Start it as usual, then look at everything: arion --meta %s doctor\n"+
		"   Running replica servers find it within about ten seconds. One that was not running\n"+
		"   needs this address in its meta.servers and a restart if it does not. If they are of an earlier release,\n"+
		"   first stop them all and start them with this one and --convert: see docs/reference/retired-builds.md.\n", self, self)
	others := slices.DeleteFunc(slices.Clone(cfg.Meta.Servers), func(a string) bool { return a == self })
	if len(others) > 0 {
		fmt.Fprintln(out, "2. Add the others one by one. Each starts with an empty directory and meta.join = true, after:")
	}
	for _, addr := range others {
		fmt.Fprintf(out, "   arion --meta %s cluster add_meta %s\n", self, addr)
	}
}
