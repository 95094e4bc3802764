package commands

import (
	"context"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/arion/dryname"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/ops/metacmd"
)

// withDryRun lists the commands that api.DryRun can stop before their first effect.
var withDryRun = []string{
	metacmd.NodeDrain.Name, metacmd.NodeResume.Name, metacmd.NodeReplace.Name, metacmd.NodeForget.Name,
	metacmd.ShardSplit.Name, metacmd.MetaAdd.Name, metacmd.MetaRemove.Name, metacmd.Setting.Name,
	metacmd.UpgradeFinalize.Name, metacmd.BackupCancel.Name, metacmd.BackupAbandon.Name,
}

// namedOrDryRun is like named, but also finds the dry runs. A dry run needs the same rights and arguments as its
// command, and its reply is empty.
func namedOrDryRun(name string) *command {
	plain, dry := strings.CutPrefix(name, dryname.CommandPrefix)
	if !dry || !slices.Contains(withDryRun, plain) {
		return named(name)
	}
	c := named(plain)
	spec := c.Spec
	spec.Once = false
	return &command{spec, func(ctx context.Context, r request) (string, error) {
		return "", api.DryRun(ctx, func(ctx context.Context) error {
			_, err := c.run(ctx, r)
			return err
		})
	}}
}
