package ops

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

const (
	// unequalTimers describes the effect of differences in the settings from which raft's timeouts are derived.
	unequalTimers = "failover is only as fast as on the slowest server"
	// unequalPolicy describes the effect of differences in settings that only the meta leader uses.
	unequalPolicy = "the effective value changes when the meta leader changes"
)

// sharedSetting is a setting that should be equal on all servers of a role.
type sharedSetting struct {
	name            string
	replicas, metas bool
	severity        Severity
	effect          string
}

var sharedSettings = []sharedSetting{
	{"raft.tick", true, true, Warning, unequalTimers},
	{"raft.election_ticks", true, true, Warning, unequalTimers},
	{"raft.heartbeat_ticks", true, true, Warning, "a follower may wrongly consider a healthy leader dead"},
	{"raft.sync_interval", true, false, Warning, "writes are only as durable as on the server that syncs least often"},
	{"replica.read_consistency", true, false, Note,
		"the consistency check for reads depends on which server is the leader"},
	{"meta.suspect_after", false, true, Note, unequalPolicy},
	{"meta.replace_after", false, true, Note, unequalPolicy},
	{"meta.drop_reserve", false, true, Note, unequalPolicy},
	{"meta.trust_owners", false, true, Warning, unequalPolicy},
	{"meta.protect_controls", false, true, Warning, unequalPolicy},
	{"tls.mode", true, true, Note, "some servers accept connections that others refuse"},
}

// settings reports the sharedSettings that differ between servers of the same role. Servers that have not
// reported their settings are ignored.
func (d *doctor) settings() {
	var nodes []*Server
	for _, n := range d.now.Nodes {
		nodes = append(nodes, &n.Server)
	}
	for _, s := range sharedSettings {
		if s.replicas {
			d.compareSetting(s, "replica", nodes)
		}
		if s.metas {
			d.compareSetting(s, "meta", d.now.Metas)
		}
	}
}

func (d *doctor) compareSetting(s sharedSetting, role string, servers []*Server) {
	having := map[string][]string{}
	for _, server := range servers {
		if value, told := server.Settings[s.name]; told {
			having[value] = append(having[value], server.Addr)
		}
	}
	if len(having) < 2 {
		return
	}
	var values []string
	for _, value := range slices.Sorted(maps.Keys(having)) {
		values = append(values, value+" on "+some(having[value]))
	}
	d.find(codeSettingsDiffer, s.severity, "cluster",
		fmt.Sprintf("the %s servers have different values for the setting %s", role, s.name),
		strings.Join(values, "; ")+". So "+s.effect,
		"give all of them the same value, and restart the changed servers one at a time")
}
