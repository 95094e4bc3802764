package commands

import (
	"cmp"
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
	"github.com/arionkv/arion/ops"
)

// status returns the reply to server-stat. A follower receives no SYNC, so it does not report how many nodes
// are alive.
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

// clusterSetting shows one or all cluster settings. If a value is given, it changes the setting first. It
// shows the effective values, with defaults filled in.
func clusterSetting(ctx context.Context, r request) (all ops.SettingList, _ error) {
	if len(r.args) == 2 {
		if err := r.SetClusterSetting(ctx, r.args[0], r.args[1]); err != nil {
			return nil, err
		}
		r.state = r.Group.State()
	}
	for _, o := range reconcile.AllOptions() {
		if len(r.args) == 0 || r.args[0] == o.Name {
			all = append(all, ops.Setting{Name: o.Name, Value: o.Text(r.Knobs.With(r.state)), Meaning: o.Help})
		}
	}
	if len(all) == 0 {
		return nil, fault.Errorf(fault.NotFound, "there is no setting %q", r.args[0])
	}
	return all, nil
}

func listEvents(_ context.Context, r request) ([]ops.Event, error) {
	return api.Events(r.state), nil
}

func putModule(ctx context.Context, r request) (string, error) {
	return "", r.PutModule(ctx, r.args[0], r.args[1])
}

// mergeCatalog serves catalog.merge. After a committed merge it resets the tracker, whose reports were
// evaluated against the old catalog and would mislead an operator who checks the result.
func mergeCatalog(_ context.Context, r request) (string, error) {
	addrs, really := r.args, false
	last := "nothing was changed; add yes to apply these changes"
	if n := len(addrs); n > 0 && addrs[n-1] == "yes" {
		addrs, really, last = addrs[:n-1], true, "done"
	}
	report, err := r.MergeCatalog(r.Context(), r.state, addrs, really)
	if err == nil && really {
		r.Tracker.Lead()
	}
	if len(report) == 0 {
		return "no replica server holds tables that may be missing from this catalog: there is nothing to merge", err
	}
	return strings.Join(append(report, last), "\n"), err
}

func upgradeStatus(ctx context.Context, r request) (all ops.VersionList, _ error) {
	for _, b := range r.Builds(ctx, r.state) {
		v := ops.Version{Addr: b.Address, Role: b.Role, Alive: b.Answers, Release: b.Version, ClusterLevel: int(r.state.Settings.ReleaseLevel)}
		if b.Version != "" {
			v.KnownLevel = int(b.Level)
		}
		all = append(all, v)
	}
	return all, nil
}

func finalizeUpgrade(ctx context.Context, r request) (string, error) {
	level, err := r.FinalizeUpgrade(ctx, r.state)
	if level == r.state.Settings.ReleaseLevel {
		return fmt.Sprintf("nothing to finalize: the release level is %d, and no server reports a higher one", level), err
	}
	return fmt.Sprintf("the release level is now %d", level), err
}

func metaList(ctx context.Context, r request) (all ops.MetaList, _ error) {
	for _, m := range r.MetaGroup(ctx, r.state) {
		all = append(all, ops.MetaEntry{Addr: m.Address, ReplicaID: m.ReplicaID, NodeID: fmt.Sprintf("%016x", m.NodeID), State: m.State.String(), Role: m.Role})
	}
	return all, nil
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
		return r.args[0] + " is already leaving", nil
	}
	return fmt.Sprintf("%s (replica %d of the catalog) is leaving; stop it when meta.list shows it as removed",
		r.Address(id), id), nil
}

// clockList lists the clock offsets, based on the readings that servers have recently sent to this leader.
// Servers that are down or refused are not listed.
func clockList(_ context.Context, r request) (ops.ClockList, error) {
	var clocks []ops.Clock
	for id, by := range r.Clocks.Ahead() {
		clocks = append(clocks, ops.Clock{Addr: r.state.AddressOf(id), AheadMS: by.Round(time.Millisecond).Milliseconds()})
	}
	slices.SortFunc(clocks, func(a, b ops.Clock) int {
		return cmp.Or(cmp.Compare(a.Addr, b.Addr), cmp.Compare(a.AheadMS, b.AheadMS))
	})
	return ops.ClockList{Clocks: clocks, TooFew: len(clocks) < clock.Enough}, nil
}

// clockFollow makes the cluster's time follow the median of the servers' clocks. It changes only this
// leader's in-memory state and commits nothing.
func clockFollow(_ context.Context, r request) (string, error) {
	r.Clocks.Follow()
	return "the cluster's time will move to the median of the servers' clocks within seconds", nil
}
