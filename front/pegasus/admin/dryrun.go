package admin

import (
	"context"
	"slices"

	"github.com/arionkv/arion/idl/arion/dryname"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

// withDryRun lists the RPCs that api.DryRun can stop before their first effect.
var withDryRun = []string{
	frame.RPCCreateApp, frame.RPCDropApp, frame.RPCRecallApp, frame.RPCRenameApp, frame.RPCUpdateAppEnv,
	frame.RPCStartManualCompact, frame.RPCSetMaxReplicaCount, frame.RPCSetAtomicIdempotent, frame.RPCControlMeta,
	frame.RPCProposeBalancer, frame.RPCStartPartitionSplit,
}

// dryRuns returns the dry runs of the methods that have one. Only the status of their replies has a meaning.
func dryRuns(methods []*method) (all []*method) {
	for _, m := range methods {
		if !slices.Contains(withDryRun, m.name) {
			continue
		}
		dry := *m
		dry.name, dry.writes = m.name+dryname.CallSuffix, false
		dry.serve = func(ctx context.Context, state *catalog.State, q frame.Message, r reply) error {
			return api.DryRun(ctx, func(ctx context.Context) error { return m.serve(ctx, state, q, r) })
		}
		all = append(all, &dry)
	}
	return all
}
