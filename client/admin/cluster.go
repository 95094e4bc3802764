package admin

import (
	"context"
	"strings"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// MetaServers returns the addresses of the meta servers as the cluster reports them. It never fails: if the
// cluster does not respond, it returns the initially known addresses, so that they can still be probed
// individually.
func (a *Admin) MetaServers(ctx context.Context) []string {
	if named := a.namedMetas(ctx); named != nil {
		return named
	}
	return a.knownMetas()
}

// namedMetas returns the meta server addresses that the cluster reports, or nil if it reports none.
func (a *Admin) namedMetas(ctx context.Context) []string {
	facts, err := a.ClusterInfo(ctx)
	if list := facts.Get("meta_servers"); err == nil && list != "" {
		return strings.Split(list, ",")
	}
	return nil
}

// MetaServer is a current or former member of the meta servers' raft group.
type MetaServer struct {
	Addr  string
	State string // joining, voting, leaving or removed
	Role  string // leader, follower, or the reason why it is not working; empty if it is joining or removed
}

// MetaGroup lists the meta servers.
func (a *Admin) MetaGroup(ctx context.Context) ([]MetaServer, error) {
	reply, err := Call(ctx, a, metacmd.MetaList)
	return converted(reply, func(m ops.MetaEntry) MetaServer { return MetaServer{m.Addr, m.State, m.Role} }), err
}

// VotingMetas returns the addresses of the voting meta servers. If they cannot be determined, it returns the
// result of MetaServers.
func (a *Admin) VotingMetas(ctx context.Context) (voting []string) {
	voting, _ = a.votingMetas(ctx)
	return voting
}

// votingMetas is VotingMetas, but also returns an error if the login is rejected.
func (a *Admin) votingMetas(ctx context.Context) (voting []string, _ error) {
	group, err := a.MetaGroup(ctx)
	if isRejectedLogin(err) {
		return a.knownMetas(), err
	}
	for _, m := range group {
		if m.State == "voting" {
			voting = append(voting, m.Addr)
		}
	}
	if len(voting) == 0 {
		return a.MetaServers(ctx), nil
	}
	return voting, nil
}

// AddMeta registers a new member of the meta servers' group. Start the new server with meta.join afterwards.
func (a *Admin) AddMeta(ctx context.Context, addr string) (report string, err error) {
	return Call(ctx, a, metacmd.MetaAdd, addr)
}

// RemoveMeta removes a live or dead meta server from the group. It fails if the remaining servers would not
// have a working quorum. Use MetaGroup to see when the removal is complete.
func (a *Admin) RemoveMeta(ctx context.Context, addr string) (report string, err error) {
	return Call(ctx, a, metacmd.MetaRemove, addr)
}

// Version describes the release that a server runs.
type Version struct {
	Addr, Role string // Role is meta or replica
	Alive      bool
	Release    string // empty if unknown
	// KnownLevel is the highest release level that the server supports. ClusterLevel is the release level that
	// is currently in effect.
	KnownLevel, ClusterLevel int
}

// Versions returns the version of every server that an upgrade must include.
func (a *Admin) Versions(ctx context.Context) ([]Version, error) {
	reply, err := Call(ctx, a, metacmd.UpgradeStatus)
	return converted(reply, func(v ops.Version) Version { return Version(v) }), err
}

// FinalizeUpgrade raises the cluster's release level to the highest level that all servers support.
// Afterwards, servers can no longer be downgraded to their previous release.
func (a *Admin) FinalizeUpgrade(ctx context.Context) (report string, err error) {
	return Call(ctx, a, metacmd.UpgradeFinalize)
}

// Setting is a cluster-wide setting and its current value.
type Setting struct{ Name, Value, Meaning string }

// Settings lists the settings for repair and balancing.
func (a *Admin) Settings(ctx context.Context) ([]Setting, error) {
	reply, err := Call(ctx, a, metacmd.Setting)
	return converted(reply, func(s ops.Setting) Setting { return Setting(s) }), err
}

// SetSetting changes one of the settings that Settings lists. The value "default" resets the setting.
func (a *Admin) SetSetting(ctx context.Context, name, value string) (report string, err error) {
	changed, err := Call(ctx, a, metacmd.Setting, name, value)
	return changed.Text(), err
}

// Event is an entry in the cluster's event timeline.
type Event = ops.Event

// Events returns the cluster's event timeline, newest first. It includes server failures, replica moves and
// administrative changes.
func (a *Admin) Events(ctx context.Context) ([]Event, error) {
	return Call(ctx, a, metacmd.EventList)
}
