package ops

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Event is a line of the cluster's timeline, as the meta servers report it.
type Event struct {
	UnixMS  int64  `json:"unix_ms"`
	Kind    string `json:"kind"` // node, disk, leader, shard, table, setting or access
	Warning bool   `json:"warning"`
	Subject string `json:"subject"`
	Text    string `json:"text"`
	By      string `json:"by"` // empty: the cluster acted by itself
}

// The catalog stores the details of an event only as text. Events that programs read are therefore written and parsed
// with these formats, which are part of the stored data.
const (
	// ReplicaRemovedFormat takes the name of a shard and the address of a node.
	ReplicaRemovedFormat = "shard %s: removed the replica on %s"
	// LeadersMovedFormat takes the address of the former leader and the names of shards, separated by ", ".
	LeadersMovedFormat = "took over from %s as leader of %s"
)

var replicaRemoved, leadersMoved = parserOf(ReplicaRemovedFormat), parserOf(LeadersMovedFormat)

func parserOf(format string) *regexp.Regexp {
	return regexp.MustCompile("^" + fmt.Sprintf(regexp.QuoteMeta(format), "(.+)", "(.+)") + "$")
}

// LastMoveMS returns the last time at which a replica that has since been removed stopped leading its shard, or 0. The
// requests that such a replica counted are lost with it. The events are ordered newest first. An empty table stands
// for all tables.
func LastMoveMS(events []Event, table string) int64 {
	removed := map[[2]string]bool{}
	for _, e := range events {
		if m := replicaRemoved.FindStringSubmatch(e.Text); m != nil && (table == "" || e.Subject == table) {
			removed[[2]string{m[1], m[2]}] = true
		}
		m := leadersMoved.FindStringSubmatch(e.Text)
		isGone := func(shard string) bool { return removed[[2]string{shard, m[1]}] }
		if m != nil && slices.ContainsFunc(strings.Split(m[2], ", "), isGone) {
			return e.UnixMS
		}
	}
	return 0
}
