package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

func nodeList(_ context.Context, r request) (all ops.NodeList, _ error) {
	for _, n := range r.Nodes(r.state) {
		entry := ops.NodeEntry{Addr: n.RPCAddress, ID: fmt.Sprintf("%016x", n.ID), Alive: n.Alive, State: n.State.String(), Zone: n.Zone,
			Replicas: n.Replicas, Leaders: n.Leaders, Copies: n.Copies}
		if n.AwaySinceUnixSec != 0 { // clamp: a leader whose clock was ahead may have set the time
			entry.AwaySec = new(max(0, r.Now().Unix()-n.AwaySinceUnixSec))
		}
		all = append(all, entry)
	}
	return all, nil
}

func zoneStatus(_ context.Context, r request) (ops.Topology, error) { return r.Topology(r.state), nil }

// nodeDrain starts draining a node. With the argument "leaders" it moves only the leaders and keeps the
// replicas, which avoids copying data for a short absence.
func nodeDrain(ctx context.Context, r request) (string, error) {
	switch {
	case len(r.args) == 1:
		return setNodeState(ctx, r, catalog.NodeDraining)
	case r.args[1] == "leaders":
		return setNodeState(ctx, r, catalog.NodeRelieved)
	}
	return "", errArguments
}

func nodeResume(ctx context.Context, r request) (string, error) {
	return setNodeState(ctx, r, catalog.NodeActive)
}

func setNodeState(ctx context.Context, r request, to catalog.NodeState) (string, error) {
	n, err := r.NodeKnownAs(r.state, r.args[0])
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf("%s is %s", n.RPCAddress, to)
	if level := r.state.Settings.Level; to != catalog.NodeActive && level <= catalog.LevelFreezed {
		text += fmt.Sprintf("; the meta level is %s, so nothing will move until it is set to steady or lively", level)
	}
	if to == catalog.NodeDraining && api.LeavesTooFewZones(r.state, n) {
		text += fmt.Sprintf("; it is the last node of zone %s, so shards will not survive the loss of another zone", n.Zone)
	}
	return text, r.SetNodeState(ctx, n, to)
}

// drainStatus lists the nodes that are out of service, or the named node in any state.
func drainStatus(_ context.Context, r request) (all ops.DrainList, _ error) {
	only := int64(0)
	if len(r.args) > 0 {
		n, err := r.NodeKnownAs(r.state, r.args[0])
		if err != nil {
			return nil, err
		}
		only = n.ID
	}
	for _, n := range r.Nodes(r.state) {
		if only == n.ID || only == 0 && n.State != catalog.NodeActive {
			all = append(all, ops.Drain{Addr: n.RPCAddress, State: n.State.String(), Leaders: n.Leaders, Replicas: n.Replicas,
				Copies: n.Copies, Stuck: api.Stuck(n), Needed: n.Needed, Progress: api.DrainProgress(n)})
		}
	}
	return all, nil
}

// nodeNeeded lists up to maxShown shards that would lose their quorum if a node stopped. Shards that need the
// node only temporarily come first, because a restart has to wait for them.
func nodeNeeded(_ context.Context, r request) (_ []ops.Need, err error) {
	var only *catalog.Node
	if len(r.args) > 0 {
		if only, err = r.NodeKnownAs(r.state, r.args[0]); err != nil {
			return nil, err
		}
	}
	needs, err := r.Needs(r.state, only)
	return append([]ops.Need{}, needs[:min(len(needs), maxShown)]...), err
}

// nodeStopPermit is like nodeNeeded for one replica server or meta server, but also lets it stop if it can.
func nodeStopPermit(ctx context.Context, r request) ([]ops.Need, error) {
	needs, err := r.PermitStop(ctx, r.state, r.args[0])
	return append([]ops.Need{}, needs[:min(len(needs), maxShown)]...), err
}

// nodeRefused lists the servers whose SYNC is rejected, and the servers that started with an empty directory
// and are waiting in case the old disk returns.
func nodeRefused(_ context.Context, r request) (all ops.RefusalList, _ error) {
	for _, refusal := range r.Tracker.Refusals() {
		all = append(all, ops.Refusal{Addr: refusal.Node.RPCAddress, What: fmt.Sprintf("refused, keeps %d replicas", refusal.Replicas), Why: refusal.Why})
	}
	wrong := r.Tracker.WrongCertificates()
	for _, addr := range slices.Sorted(maps.Keys(wrong)) {
		all = append(all, ops.Refusal{Addr: addr, What: "refused", Why: wrong[addr]})
	}
	for _, n := range r.Servers(r.state) {
		if old := r.Predecessor(r.state, n.Node); old != nil {
			all = append(all, ops.Refusal{Addr: n.RPCAddress, What: "waits", Why: r.Unmounted(n.RPCAddress, old)})
		}
	}
	return all, nil
}

func nodeReplace(ctx context.Context, r request) (string, error) {
	n, err := r.NodeKnownAs(r.state, r.args[0])
	if err != nil {
		return "", err
	}
	old, err := r.ReplaceNode(ctx, r.state, n)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("node %016x is removed and replaced by %s", old.ID, n.RPCAddress), nil
}

func nodeForget(ctx context.Context, r request) (string, error) {
	addr, err := r.ForgetNode(ctx, r.state, r.args[0])
	return addr + " is forgotten", err
}

func livePercentage(_ context.Context, r request) (int, error) {
	alive, all := r.CountServers(r.state)
	if all == 0 {
		return 100, nil
	}
	return 100 * alive / all, nil
}
