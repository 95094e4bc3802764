package commands

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/ops"
)

func nodeList(_ context.Context, r request) (string, error) {
	rows := [][]string{{"address", "id", "alive", "state", "zone", "replicas", "leaders", "copies", "away"}}
	for _, n := range r.Nodes(r.state) {
		away := "-"
		if n.AwaySinceUnixSec != 0 { // perhaps stamped by a leader whose clock was ahead
			away = (time.Duration(max(0, r.Now().Unix()-n.AwaySinceUnixSec)) * time.Second).String()
		}
		rows = append(rows, []string{n.RPCAddress, fmt.Sprintf("%016x", n.ID), fmt.Sprint(n.Alive), n.State.String(), orDash(n.Zone),
			fmt.Sprint(n.Replicas), fmt.Sprint(n.Leaders), fmt.Sprint(n.Copies), away})
	}
	return lines(rows), nil
}

// nodeDrain with "leaders" leaves the node its replicas, which avoids copying data for a short absence.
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
	n, err := api.FindNode(r.state, r.args[0])
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf("%s is %s", n.RPCAddress, to)
	if level := r.state.Settings.Level; to != catalog.NodeActive && level <= catalog.LevelFreezed {
		text += fmt.Sprintf("; the meta level is %s: nothing moves before it is steady or lively", level)
	}
	return text, r.SetNodeState(ctx, n, to)
}

// drainStatus ends each line with a word that scripts can wait for: drained, relieved, moving or stuck.
func drainStatus(_ context.Context, r request) (string, error) {
	only := int64(0)
	if len(r.args) > 0 {
		n, err := api.FindNode(r.state, r.args[0])
		if err != nil {
			return "", err
		}
		only = n.ID
	}
	var rows [][]string
	for _, n := range r.Nodes(r.state) {
		if only == n.ID || only == 0 && n.State != catalog.NodeActive {
			rows = append(rows, drainRow(n))
		}
	}
	return cmp.Or(lines(rows), "no node is being drained"), nil
}

func drainRow(n reconcile.NodeStatus) []string {
	counts := fmt.Sprintf("stuck=%d", api.Stuck(n))
	if n.Needed > 0 {
		counts += fmt.Sprintf("  needed=%d", n.Needed)
	}
	return []string{n.RPCAddress, n.State.String(), fmt.Sprintf("leaders=%d", n.Leaders), fmt.Sprintf("replicas=%d", n.Replicas),
		fmt.Sprintf("copies=%d", n.Copies), counts, api.DrainProgress(n)}
}

// nodeNeeded shows the first maxShown needs, which begin with those that a restart has to wait for.
func nodeNeeded(_ context.Context, r request) (_ string, err error) {
	var only *catalog.Node
	if len(r.args) > 0 {
		if only, err = api.FindNode(r.state, r.args[0]); err != nil {
			return "", err
		}
	}
	needs, err := r.Needs(r.state, only)
	return asJSON(append([]ops.Need{}, needs[:min(len(needs), maxShown)]...), err)
}

// nodeRefused lists the servers whose SYNC is rejected, and those that started with an empty
// directory and wait in case the old disk returns. Each line begins with the address.
func nodeRefused(_ context.Context, r request) (string, error) {
	var rows [][]string
	for _, refusal := range r.Tracker.Refusals() {
		rows = append(rows, []string{refusal.Node.RPCAddress, fmt.Sprintf("refused, keeps %d replicas: %s", refusal.Replicas, refusal.Why)})
	}
	wrong := r.Tracker.WrongCertificates()
	for _, addr := range slices.Sorted(maps.Keys(wrong)) {
		rows = append(rows, []string{addr, "refused: " + wrong[addr]})
	}
	for _, n := range r.Servers(r.state) {
		if old := r.Predecessor(r.state, n.Node); old != nil {
			rows = append(rows, []string{n.RPCAddress, "waits: " + r.Unmounted(n.RPCAddress, old)})
		}
	}
	return cmp.Or(lines(rows), "no replica server is refused"), nil
}

func nodeReplace(ctx context.Context, r request) (string, error) {
	n, err := api.FindNode(r.state, r.args[0])
	if err != nil {
		return "", err
	}
	old, err := r.ReplaceNode(ctx, r.state, n)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("node %016x is given up, %s takes its place", old.ID, n.RPCAddress), nil
}

func nodeForget(ctx context.Context, r request) (string, error) {
	addr, err := r.ForgetNode(ctx, r.state, r.args[0])
	return addr + " is forgotten", err
}

func livePercentage(_ context.Context, r request) (string, error) {
	alive, all := r.CountServers(r.state)
	if all == 0 {
		return "100", nil
	}
	return fmt.Sprint(100 * alive / all), nil
}
