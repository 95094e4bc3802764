package service

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
)

// build is the release that one server runs. level is the highest release level that it supports.
// For a meta server that does not answer, version and level are unknown and left zero.
type build struct {
	address, role, version string
	level                  int32
	answers                bool
}

// builds lists every server that an upgrade has to include. Replica servers register their build in
// the catalog, but meta servers are asked. Their list joins raft's voters with the catalog's
// members, since a founder may not be recorded yet and a joining server does not vote yet.
func (s *Service) builds(ctx context.Context, state *catalog.State) []build {
	ctx, cancel := context.WithTimeout(ctx, whoTimeout)
	defer cancel()
	ids := slices.AppendSeq(s.o.Group.Members(), maps.Keys(state.LiveMetas()))
	slices.Sort(ids)
	ids = slices.Compact(ids)
	all := make([]build, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() { all[i] = s.metaBuild(ctx, s.o.Address(id)) })
	}
	asking.Wait()
	for _, n := range state.Nodes() {
		if n.State != catalog.NodeReplaced {
			all = append(all, build{n.RPCAddress, "replica", n.Version, n.ReleaseLevel, s.o.Tracker.Alive(n.ID)})
		}
	}
	return all
}

func (s *Service) metaBuild(ctx context.Context, address string) build {
	r := arion.NewStatusResponse()
	if err := s.o.Caller.Call(ctx, address, frame.RPCArionStatus, arion.NewStatusRequest(), r); err != nil || r.Node == nil {
		return build{address: address, role: "meta"}
	}
	return build{address, "meta", r.Node.Version, r.Node.ReleaseLevel, true}
}

// target returns the highest release level that any server supports. If some servers are
// unreachable or support less, it also returns an error that names them.
func target(all []build) (level int32, err error) {
	for _, b := range all {
		level = max(level, b.level)
	}
	var behind []string
	for _, b := range all {
		switch {
		case !b.answers:
			behind = append(behind, b.address+" does not answer")
		case b.level < level:
			behind = append(behind, fmt.Sprintf("%s knows only level %d", b.address, b.level))
		}
	}
	if len(behind) > 0 {
		err = fmt.Errorf("release level %d must wait: %s; start each with the new release, or remove it from the cluster", level, strings.Join(behind, ", "))
	}
	return level, err
}

func (s *Service) upgradeStatus(ctx context.Context, state *catalog.State, _ []string) (string, error) {
	rows := [][]string{{"address", "role", "alive", "version", "knows_level", "cluster_level"}}
	for _, b := range s.builds(ctx, state) {
		knows := "-"
		if b.version != "" {
			knows = fmt.Sprint(b.level)
		}
		rows = append(rows, []string{b.address, b.role, fmt.Sprint(b.answers), orDash(b.version), knows, fmt.Sprint(state.Settings.ReleaseLevel)})
	}
	return lines(rows), nil
}

// finalizeUpgrade raises the cluster's release level, provided that every server is up and supports
// the new one. This is irreversible: older builds can no longer register afterwards.
func (s *Service) finalizeUpgrade(ctx context.Context, state *catalog.State, _ []string) (string, error) {
	level, err := target(s.builds(ctx, state))
	if level <= state.Settings.ReleaseLevel {
		return fmt.Sprintf("nothing to finalize: the release level is %d, and no server reports a higher one", state.Settings.ReleaseLevel), nil
	}
	if err == nil {
		_, err = s.commit(ctx, &catalog.RaiseRelease{Level: level})
	}
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("the release level is now %d", level), nil
}
