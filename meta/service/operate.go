package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/placement"
	"github.com/arionkv/arion/meta/reconcile"
)

var errArguments = errors.New("wrong arguments, see help")

// lines aligns rows in columns, with at least two blanks between them. Package ops parses several
// of these texts for the shell and the console, so their columns are an interface.
func lines(rows [][]string) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, r := range rows {
		fmt.Fprintln(w, strings.Join(r, "\t"))
	}
	_ = w.Flush() // a strings.Builder takes everything
	return b.String()
}

func (s *Service) nodeList(_ context.Context, state *catalog.State, _ []string) (string, error) {
	rows := [][]string{{"address", "id", "alive", "state", "zone", "replicas", "leaders", "copies", "away"}}
	for _, n := range reconcile.Nodes(state, s.o.Tracker) {
		away := "-"
		if n.AwaySinceUnixSec != 0 {
			away = s.since(n.AwaySinceUnixSec).String()
		}
		rows = append(rows, []string{n.RPCAddress, fmt.Sprintf("%016x", n.ID), fmt.Sprint(n.Alive), n.State.String(), orDash(n.Zone),
			fmt.Sprint(n.Replicas), fmt.Sprint(n.Leaders), fmt.Sprint(n.Copies), away})
	}
	return lines(rows), nil
}

func orDash(text string) string { return cmp.Or(text, "-") }

// nodeDrain serves node.drain. With "leaders" the node keeps its replicas, which avoids copying
// data for a short absence such as a restart.
func (s *Service) nodeDrain(ctx context.Context, state *catalog.State, args []string) (string, error) {
	to := catalog.NodeDraining
	switch {
	case len(args) == 2 && args[1] == "leaders":
		to = catalog.NodeRelieved
	case len(args) != 1:
		return "", errArguments
	}
	return s.setNodeState(ctx, state, args[0], to)
}

func (s *Service) nodeResume(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) != 1 {
		return "", errArguments
	}
	return s.setNodeState(ctx, state, args[0], catalog.NodeActive)
}

// setNodeState commits a node's new state and returns without waiting for anything to move. The
// reconciler does the moving, and drainStatus reports its progress.
func (s *Service) setNodeState(ctx context.Context, state *catalog.State, name string, to catalog.NodeState) (string, error) {
	n, err := nodeNamed(state, name)
	if err != nil {
		return "", err
	}
	if _, err := s.commit(ctx, &catalog.SetNodeState{NodeID: n.ID, State: to}); err != nil {
		return "", err
	}
	text := fmt.Sprintf("%s is %s", n.RPCAddress, to)
	if to != catalog.NodeActive && state.Settings.Level <= catalog.LevelFreezed {
		text += fmt.Sprintf("; the meta level is %s: nothing moves before it is steady or lively", state.Settings.Level)
	}
	return text, nil
}

// drainStatus ends each line with a word that scripts can wait for: drained, relieved, moving or stuck.
func (s *Service) drainStatus(_ context.Context, state *catalog.State, args []string) (string, error) {
	only := int64(0)
	if len(args) > 0 {
		n, err := nodeNamed(state, args[0])
		if err != nil {
			return "", err
		}
		only = n.ID
	}
	var rows [][]string
	for _, n := range reconcile.Nodes(state, s.o.Tracker) {
		if only == n.ID || only == 0 && n.State != catalog.NodeActive {
			rows = append(rows, []string{n.RPCAddress, n.State.String(), fmt.Sprintf("leaders=%d", n.Leaders),
				fmt.Sprintf("replicas=%d", n.Replicas), fmt.Sprintf("copies=%d", n.Copies), fmt.Sprintf("stuck=%d", stuck(n)), progress(n)})
		}
	}
	if len(rows) == 0 {
		return "no node is being drained", nil
	}
	return lines(rows), nil
}

// stuck counts what should leave a node but has nowhere to go: the leaders of a relieved node, and
// otherwise its replicas.
func stuck(n reconcile.NodeStatus) int {
	if n.State == catalog.NodeRelieved {
		return n.StuckLeaders
	}
	return n.Stuck
}

// progress sums a drain up in one word. It is "stuck" only when nothing that is left on the node
// can move, so a script may stop waiting at any word but "moving".
func progress(n reconcile.NodeStatus) string {
	switch {
	case n.State == catalog.NodeActive:
		return "active"
	case n.State == catalog.NodeRelieved && n.Leaders == 0:
		return "relieved"
	case n.State == catalog.NodeDraining && n.Leaders == 0 && n.Replicas == 0:
		return "drained"
	case n.State == catalog.NodeRelieved && n.Leaders == n.StuckLeaders,
		n.State == catalog.NodeDraining && n.Leaders <= n.StuckLeaders && n.Stuck == n.Replicas:
		return "stuck" // no other node can take what is left
	}
	return "moving"
}

// nodeRefused lists the servers whose SYNC is rejected, and those that started with an empty
// directory and wait in case the old disk returns. Each line begins with the address.
func (s *Service) nodeRefused(_ context.Context, state *catalog.State, _ []string) (string, error) {
	var rows [][]string
	for _, r := range s.o.Tracker.Refusals() {
		rows = append(rows, []string{r.Node.RPCAddress, fmt.Sprintf("refused, keeps %d replicas: %s", r.Replicas, r.Why)})
	}
	for _, n := range state.Nodes() {
		if old := s.predecessor(state, n); old != nil && n.State != catalog.NodeReplaced {
			rows = append(rows, []string{n.RPCAddress, "waits: " + s.unmounted(n.RPCAddress, old)})
		}
	}
	if len(rows) == 0 {
		return "no replica server is refused", nil
	}
	return lines(rows), nil
}

// nodeReplace ends the wait for a missing disk by backdating the old node's absence to 1970, so
// that any repair delay has passed.
func (s *Service) nodeReplace(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) != 1 {
		return "", errArguments
	}
	n, err := nodeNamed(state, args[0])
	if err != nil {
		return "", err
	}
	old := s.predecessor(state, n)
	if old == nil {
		return "", fmt.Errorf("%s does not wait for the disk of another node", n.RPCAddress)
	}
	if _, err := s.commit(ctx, &catalog.NoteAway{NodeID: old.ID, UnixSec: 1}); err != nil { // for as long as can be
		return "", err
	}
	return fmt.Sprintf("node %016x is given up, %s takes its place", old.ID, n.RPCAddress), nil
}

// nodeForget removes a refused server from the tracker, or else a dead node from the catalog. The
// catalog refuses while the node is still assigned a replica.
func (s *Service) nodeForget(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) != 1 {
		return "", errArguments
	}
	if refused, err := s.o.Tracker.ForgetRefusal(args[0]); refused {
		return args[0] + " is forgotten", err
	}
	n, err := nodeNamed(state, args[0])
	if err != nil {
		return "", err
	}
	if s.o.Tracker.Alive(n.ID) && n.State != catalog.NodeReplaced {
		return "", fmt.Errorf("%s is alive: stop it first; for some seconds after that it still counts as alive", n.RPCAddress)
	}
	if _, err := s.commit(ctx, &catalog.ForgetNode{NodeID: n.ID}); err != nil {
		return "", err
	}
	return n.RPCAddress + " is forgotten", nil
}

// setting shows all cluster settings or one, after changing it if a value is given. It shows the
// values in force, with defaults filled in.
func (s *Service) setting(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) > 2 {
		return "", errArguments
	}
	if len(args) == 2 {
		cmd, err := reconcile.SetOption(args[0], args[1])
		if err != nil {
			return "", err
		}
		if _, err := s.commit(ctx, cmd); err != nil {
			return "", err
		}
		state = s.o.Group.State()
	}
	var rows [][]string
	for _, o := range reconcile.AllOptions() {
		if len(args) == 0 || args[0] == o.Name {
			rows = append(rows, []string{o.Name, o.Text(s.o.Knobs.With(state)), o.Help})
		}
	}
	if len(rows) == 0 {
		return "", fmt.Errorf("there is no setting %q", args[0])
	}
	return lines(rows), nil
}

// repairStatus lists the unhealthy shards. A new leader refuses, because it would list every shard
// whose nodes have not reported to it yet.
func (s *Service) repairStatus(_ context.Context, state *catalog.State, _ []string) (string, error) {
	if s.o.Tracker.Young() {
		return "", errYoung
	}
	troubles := reconcile.Troubles(state, s.o.Tracker, s.o.Knobs.With(state), s.o.Now().Unix())
	if len(troubles) == 0 {
		return "every shard has all of its replicas at work", nil
	}
	rows := [][]string{{fmt.Sprintf("%d shards are not as they should be; the meta level is %s", len(troubles), state.Settings.Level)}}
	if refused := s.o.Tracker.Refusals(); len(refused) > 0 {
		rows[0][0] += fmt.Sprintf("; %d replica servers do not obey these metas, which comes first: `doctor` says why, and what to do", len(refused))
	}
	for _, t := range troubles[:min(len(troubles), maxShown)] {
		rows = append(rows, []string{fmt.Sprintf("%d.%d", t.TableID, t.Shard), t.Text})
	}
	return lines(rows), nil
}

// maxShown bounds the rows of a list of shards or moves. The first line still gives the full count.
const maxShown = 200

// balancePlan serves balance.plan. Nothing of the plan is kept; at level lively the reconciler
// makes its own, a few moves at a time.
func (s *Service) balancePlan(_ context.Context, state *catalog.State, _ []string) (string, error) {
	replicas, leaders := reconcile.Balance(state, s.o.Tracker)
	rows := [][]string{{fmt.Sprintf("%d replicas and %d leaders would move; the meta level is %s", len(replicas), len(leaders), state.Settings.Level)}}
	rows = append(rows, moveRows(state, "replica", replicas)...)
	rows = append(rows, moveRows(state, "leader", leaders)...)
	return lines(rows), nil
}

func moveRows(state *catalog.State, what string, moves []placement.Move) [][]string {
	var rows [][]string
	for _, m := range moves[:min(len(moves), maxShown)] {
		rows = append(rows, []string{what, fmt.Sprintf("%d.%d", m.Table, m.Index), state.Node(m.From).RPCAddress, "->", state.Node(m.To).RPCAddress})
	}
	return rows
}
