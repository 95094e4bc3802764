package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
)

// status is the answer to server-stat. A follower receives no SYNC, and so does not say how many
// nodes are alive.
func (s *Server) status() string {
	state := s.Group.State()
	leader, self := s.LeaderAddress()
	alive, all := s.CountServers(state)
	role, nodes := "follower", fmt.Sprint(all)
	if self {
		role, nodes = "leader", fmt.Sprintf("%d alive of %d", alive, all)
	}
	return fmt.Sprintf("meta %s, leader=%s, level=%s, tables=%d, nodes=%s, catalog index=%d, requests running=%d",
		role, leader, state.Settings.Level, len(state.Tables()), nodes, state.Index, s.Running())
}

// clusterSetting shows all cluster settings or one, after changing it if a value is given. It shows
// the values in force, with defaults filled in.
func clusterSetting(ctx context.Context, r request) (string, error) {
	if len(r.args) == 2 {
		if err := r.SetClusterSetting(ctx, r.args[0], r.args[1]); err != nil {
			return "", err
		}
		r.state = r.Group.State()
	}
	var rows [][]string
	for _, o := range reconcile.AllOptions() {
		if len(r.args) == 0 || r.args[0] == o.Name {
			rows = append(rows, []string{o.Name, o.Text(r.Knobs.With(r.state)), o.Help})
		}
	}
	if len(rows) == 0 {
		return "", fault.Errorf(fault.NotFound, "there is no setting %q", r.args[0])
	}
	return lines(rows), nil
}

func listEvents(_ context.Context, r request) (string, error) {
	return asJSON(api.Events(r.state), nil)
}

func putModule(ctx context.Context, r request) (string, error) {
	return "", r.PutModule(ctx, r.args[0], r.args[1])
}

// mergeCatalog resets the tracker after a committed merge. Its reports were evaluated against the old
// catalog, and would mislead an operator who checks the result.
func mergeCatalog(_ context.Context, r request) (string, error) {
	addrs, really, last := r.args, false, "nothing was changed; with yes it is done"
	if n := len(addrs); n > 0 && addrs[n-1] == "yes" {
		addrs, really, last = addrs[:n-1], true, "done"
	}
	report, err := r.MergeCatalog(r.Context(), r.state, addrs, really)
	if err == nil && really {
		r.Tracker.Lead()
	}
	if len(report) == 0 {
		return "no replica server holds tables that this catalog may have lost: there is nothing to take in", err
	}
	return strings.Join(append(report, last), "\n"), err
}

func upgradeStatus(ctx context.Context, r request) (string, error) {
	rows := [][]string{{"address", "role", "alive", "version", "knows_level", "cluster_level"}}
	for _, b := range r.Builds(ctx, r.state) {
		knows := "-"
		if b.Version != "" {
			knows = fmt.Sprint(b.Level)
		}
		rows = append(rows, []string{b.Address, b.Role, fmt.Sprint(b.Answers), orDash(b.Version), knows, fmt.Sprint(r.state.Settings.ReleaseLevel)})
	}
	return lines(rows), nil
}

func finalizeUpgrade(ctx context.Context, r request) (string, error) {
	level, err := r.FinalizeUpgrade(ctx, r.state)
	if level == r.state.Settings.ReleaseLevel {
		return fmt.Sprintf("nothing to finalize: the release level is %d, and no server reports a higher one", level), err
	}
	return fmt.Sprintf("the release level is now %d", level), err
}

func metaList(ctx context.Context, r request) (string, error) {
	rows := [][]string{{"address", "replica", "node", "state", "role"}}
	for _, m := range r.MetaGroup(ctx, r.state) {
		rows = append(rows, []string{m.Address, fmt.Sprint(m.ReplicaID), fmt.Sprintf("%016x", m.NodeID), m.State.String(), orDash(m.Role)})
	}
	return lines(rows), nil
}

func metaAdd(ctx context.Context, r request) (string, error) {
	id, err := r.AddMeta(ctx, r.state, r.args[0])
	return fmt.Sprintf("%s is added to the meta servers, as replica %d of the catalog; start it with meta.join = true", r.args[0], id), err
}

func metaRemove(ctx context.Context, r request) (string, error) {
	id, err := r.RemoveMeta(ctx, r.state, r.args[0])
	if err != nil {
		return "", err
	}
	if r.state.Meta(id).State == catalog.MetaLeaving {
		return r.args[0] + " is leaving already", nil
	}
	return fmt.Sprintf("%s (replica %d of the catalog) is leaving; stop it when meta.list shows it removed", r.Address(id), id), nil
}

// clockList goes by the readings that servers have recently sent to this leader. A server that is
// down, or refused, is missing from it.
func clockList(_ context.Context, r request) (string, error) {
	clocks := r.Clocks.Ahead()
	var rows [][]string
	for id, by := range clocks {
		rows = append(rows, []string{r.state.AddressOf(id), by.Round(time.Millisecond).String()})
	}
	slices.SortFunc(rows, slices.Compare)
	text := lines(append([][]string{{"address", "ahead"}}, rows...))
	if len(clocks) < clock.Enough {
		text += fmt.Sprintf("only %d clocks: if they differ, nobody can tell which is right\n", len(clocks))
	}
	return text, nil
}

// clockFollow acts on this leader's memory and commits nothing.
func clockFollow(_ context.Context, r request) (string, error) {
	r.Clocks.Follow()
	return "the cluster's time goes to the median of the clocks within seconds", nil
}
