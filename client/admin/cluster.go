package admin

import (
	"context"
	"strings"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// MetaServers returns the addresses that the cluster gives for its meta servers. It never fails:
// without an answer it returns those known at first, so that they can still be probed one by one.
func (a *Admin) MetaServers(ctx context.Context) []string {
	if named := a.namedMetas(ctx); named != nil {
		return named
	}
	return a.knownMetas()
}

// namedMetas returns the meta servers as the cluster names them itself, none if it does not tell.
func (a *Admin) namedMetas(ctx context.Context) []string {
	facts, err := a.ClusterInfo(ctx)
	if list := facts.Get("meta_servers"); err == nil && list != "" {
		return strings.Split(list, ",")
	}
	return nil
}

// MetaServer is a present or former member of the meta servers' group.
type MetaServer struct {
	Addr  string
	State string // joining, voting, leaving or removed
	Role  string // leader, follower, or what keeps it from working; empty if it is joining or removed
}

// MetaGroup lists the meta servers.
func (a *Admin) MetaGroup(ctx context.Context) ([]MetaServer, error) {
	reply, err := Call(ctx, a, metacmd.MetaList)
	return converted(reply, func(m ops.MetaEntry) MetaServer { return MetaServer{m.Addr, m.State, m.Role} }), err
}

// VotingMetas returns the addresses of the meta servers that vote, or else MetaServers.
func (a *Admin) VotingMetas(ctx context.Context) (voting []string) {
	group, _ := a.MetaGroup(ctx)
	for _, m := range group {
		if m.State == "voting" {
			voting = append(voting, m.Addr)
		}
	}
	if len(voting) == 0 {
		return a.MetaServers(ctx)
	}
	return voting
}

// AddMeta makes a place in the group for a meta server, which is then started with meta.join.
func (a *Admin) AddMeta(ctx context.Context, addr string) (report string, err error) {
	return Call(ctx, a, metacmd.MetaAdd, addr)
}

// RemoveMeta takes a meta server out of the group, alive or dead, unless the rest would lack a working
// majority. MetaGroup shows when it is removed.
func (a *Admin) RemoveMeta(ctx context.Context, addr string) (report string, err error) {
	return Call(ctx, a, metacmd.MetaRemove, addr)
}

// Version is the release that a server runs.
type Version struct {
	Addr, Role string // the role is meta or replica
	Alive      bool
	Release    string // empty if it is not known
	// KnownLevel is the highest release level that it supports, and ClusterLevel the one in force.
	KnownLevel, ClusterLevel int
}

// Versions lists every server that an upgrade has to include.
func (a *Admin) Versions(ctx context.Context) ([]Version, error) {
	reply, err := Call(ctx, a, metacmd.UpgradeStatus)
	return converted(reply, func(v ops.Version) Version { return Version(v) }), err
}

// FinalizeUpgrade raises the release level to what all servers support. No server can go back to its
// former release afterwards.
func (a *Admin) FinalizeUpgrade(ctx context.Context) (report string, err error) {
	return Call(ctx, a, metacmd.UpgradeFinalize)
}

// Setting is a setting of the whole cluster, with the value in force.
type Setting struct{ Name, Value, Meaning string }

// Settings lists the settings of repair and balancing.
func (a *Admin) Settings(ctx context.Context) ([]Setting, error) {
	reply, err := Call(ctx, a, metacmd.Setting)
	return converted(reply, func(s ops.Setting) Setting { return Setting(s) }), err
}

// SetSetting changes one of Settings. The value "default" resets it.
func (a *Admin) SetSetting(ctx context.Context, name, value string) (report string, err error) {
	changed, err := Call(ctx, a, metacmd.Setting, name, value)
	return changed.Text(), err
}

// Event is a line of the cluster's timeline.
type Event = ops.Event

// Events returns the timeline, newest first: who failed, what moved, and who changed what.
func (a *Admin) Events(ctx context.Context) ([]Event, error) {
	return Call(ctx, a, metacmd.EventList)
}
