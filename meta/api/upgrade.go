package api

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
)

// buildTimeout is the timeout for querying a meta server's release.
const buildTimeout = time.Second

// Build describes the release that one server runs. Level is the highest release level that it supports. For
// a meta server that does not respond, Version and Level are unknown and left at zero.
type Build struct {
	Address, Role, Version string
	Level                  int32
	Answers                bool
}

// Builds lists every server that an upgrade has to include. Replica servers register their build in the
// catalog, whereas meta servers are queried. The meta servers are the union of raft's voters and the
// catalog's members, since a founding member may not be recorded yet and a joining server is not a voter yet.
func (s *Service) Builds(ctx context.Context, state *catalog.State) (all []Build) {
	ids := slices.AppendSeq(s.Group.Members(), maps.Keys(state.LiveMetas()))
	slices.Sort(ids)
	ids = slices.Compact(ids)
	for i, r := range s.probeMetas(ctx, buildTimeout, ids) {
		b := Build{Address: s.Address(ids[i]), Role: "meta"}
		if r != nil && r.Node != nil {
			b.Version, b.Level, b.Answers = r.Node.Version, r.Node.ReleaseLevel, true
		}
		all = append(all, b)
	}
	for _, n := range s.Servers(state) {
		all = append(all, Build{
			Address: n.RPCAddress, Role: "replica", Version: n.Version, Level: n.ReleaseLevel, Answers: n.Alive,
		})
	}
	return all
}

// FinalizeUpgrade raises the cluster's release level to the highest level that any server supports, and
// returns the resulting level. Every server must be up and support that level. This is irreversible: older
// builds can no longer register afterwards.
func (s *Service) FinalizeUpgrade(ctx context.Context, state *catalog.State) (int32, error) {
	all, level := s.Builds(ctx, state), state.Settings.ReleaseLevel
	for _, b := range all {
		level = max(level, b.Level)
	}
	if level == state.Settings.ReleaseLevel {
		return level, nil
	}
	var behind []string
	for _, b := range all {
		switch {
		case !b.Answers:
			behind = append(behind, b.Address+" does not respond")
		case b.Level < level:
			behind = append(behind, fmt.Sprintf("%s only supports level %d", b.Address, b.Level))
		}
	}
	if len(behind) > 0 {
		return 0, fault.Errorf(fault.WrongState, "cannot raise the release level to %d yet: %s; start each of these "+
			"servers with the new release, or remove it from the cluster", level, strings.Join(behind, ", "))
	}
	return level, s.apply(ctx, &catalog.RaiseRelease{Level: level})
}
