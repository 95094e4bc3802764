package ops

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// This file defines the replies to the meta servers' listing commands, which package metacmd declares. Fields
// may be added to a reply. The output of its Text method must not change, because scripts parse it.

// NodeList is the reply to node.list.
type NodeList []NodeEntry

// NodeEntry describes a replica server as recorded in the catalog.
type NodeEntry struct {
	Addr     string `json:"address"`
	ID       string `json:"id"` // in hexadecimal
	Alive    bool   `json:"alive"`
	State    string `json:"state"` // active, draining, relieved or replaced
	Zone     string `json:"zone"`
	Replicas int    `json:"replicas"`
	Leaders  int    `json:"leaders"`
	Copies   int    `json:"copies"`   // replicas that are being copied to or from it
	AwaySec  *int64 `json:"away_sec"` // how long it has been unresponsive; nil if it is not
}

// Text returns the text form of the reply.
func (l NodeList) Text() string {
	rows := [][]any{{"address", "id", "alive", "state", "zone", "replicas", "leaders", "copies", "away"}}
	for _, n := range l {
		away := "-"
		if n.AwaySec != nil {
			away = (time.Duration(*n.AwaySec) * time.Second).String()
		}
		rows = append(rows, []any{n.Addr, n.ID, n.Alive, n.State, orDash(n.Zone), n.Replicas, n.Leaders, n.Copies, away})
	}
	return Aligned(rows)
}

// DrainList is the reply to node.drain-status.
type DrainList []Drain

// Drain is the progress of taking a node out of service.
type Drain struct {
	Addr     string `json:"address"`
	State    string `json:"state"` // as in NodeEntry
	Leaders  int    `json:"leaders"`
	Replicas int    `json:"replicas"`
	Copies   int    `json:"copies"`
	Stuck    int    `json:"stuck"`    // leaders or replicas that should move but have no target
	Needed   int    `json:"needed"`   // shards that still need the node for a quorum
	Progress string `json:"progress"` // moving, stuck, relieved or drained; active if the node is in service
}

// Text returns the text form of the reply. Each line ends with a word that scripts can wait for.
func (l DrainList) Text() string {
	var rows [][]any
	for _, d := range l {
		counts := fmt.Sprintf("stuck=%d", d.Stuck)
		if d.Needed > 0 {
			counts += fmt.Sprintf("  needed=%d", d.Needed)
		}
		rows = append(rows, []any{d.Addr, d.State, fmt.Sprintf("leaders=%d", d.Leaders), fmt.Sprintf("replicas=%d", d.Replicas),
			fmt.Sprintf("copies=%d", d.Copies), counts, d.Progress})
	}
	return cmp.Or(Aligned(rows), "no node is being drained")
}

// RefusalList is the reply to node.refused.
type RefusalList []Refusal

// Text returns the text form of the reply.
func (l RefusalList) Text() string {
	var rows [][]any
	for _, r := range l {
		rows = append(rows, []any{r.Addr, r.What + ": " + r.Why})
	}
	return cmp.Or(Aligned(rows), "no replica server is refused")
}

// ShardList is the reply to shard.list.
type ShardList []Shard

// Text returns the text form of the reply.
func (l ShardList) Text() string {
	rows := [][]any{{"shard", "slots", "partitions", "bytes", "leader", "followers", "state"}}
	for _, s := range l {
		rows = append(rows, []any{s.Name, s.Slots(), s.Partitions, s.Bytes, orDash(s.Leader), orDash(strings.Join(s.Followers, ",")), s.State})
	}
	return Aligned(rows)
}

// RepairStatus is the reply to repair.status.
type RepairStatus struct {
	Unhealthy int      `json:"unhealthy"` // total number of unhealthy shards; Repairs may be truncated
	Level     string   `json:"level"`     // the meta level
	Refused   int      `json:"refused"`   // replica servers that the meta servers refuse
	Repairs   []Repair `json:"repairs"`
}

// Repair describes a shard that is missing a replica or a leader, and the state of its repair.
type Repair struct {
	Shard string `json:"shard"`
	Text  string `json:"text"`
	// Code classifies the problem. The text form omits it.
	Code TroubleCode `json:"code,omitempty"`
}

// Headline returns the first line of Text.
func (s RepairStatus) Headline() string {
	if s.Unhealthy == 0 {
		return "every shard has all of its replicas at work"
	}
	line := fmt.Sprintf("%d shards are not as they should be; the meta level is %s", s.Unhealthy, s.Level)
	if s.Refused > 0 {
		line += fmt.Sprintf("; %d replica servers do not obey these metas, which comes first: `doctor` says why, and what to do", s.Refused)
	}
	return line
}

// Text returns the text form of the reply.
func (s RepairStatus) Text() string {
	if s.Unhealthy == 0 {
		return s.Headline()
	}
	rows := [][]any{{s.Headline()}}
	for _, r := range s.Repairs {
		rows = append(rows, []any{r.Shard, r.Text})
	}
	return Aligned(rows)
}

// BalancePlan is the reply to balance.plan.
type BalancePlan struct {
	Imbalance Imbalance `json:"imbalance"` // total number of moves; Moves may be truncated
	Moves     []Move    `json:"moves"`
}

// Move is one planned move of a replica or a leader.
type Move struct {
	What  string `json:"what"` // replica or leader
	Shard string `json:"shard"`
	From  string `json:"from"`
	To    string `json:"to"`
	Why   string `json:"why,omitempty"` // not in the text form
}

// Headline returns the first line of Text.
func (p BalancePlan) Headline() string {
	return fmt.Sprintf("%d replicas and %d leaders would move; the meta level is %s", p.Imbalance.Replicas, p.Imbalance.Leaders, p.Imbalance.Level)
}

// Text returns the text form of the reply.
func (p BalancePlan) Text() string {
	rows := [][]any{{p.Headline()}}
	for _, m := range p.Moves {
		rows = append(rows, []any{m.What, m.Shard, m.From, "->", m.To})
	}
	return Aligned(rows)
}

// MetaList is the reply to meta.list.
type MetaList []MetaEntry

// MetaEntry describes a current or former member of the meta group.
type MetaEntry struct {
	Addr      string `json:"address"`
	ReplicaID uint64 `json:"replica"`
	NodeID    string `json:"node"`  // in hexadecimal
	State     string `json:"state"` // joining, voting, leaving or removed
	// leader, follower, or a description of its problem; empty if it is joining or removed
	Role string `json:"role"`
}

// Text returns the text form of the reply.
func (l MetaList) Text() string {
	rows := [][]any{{"address", "replica", "node", "state", "role"}}
	for _, m := range l {
		rows = append(rows, []any{m.Addr, m.ReplicaID, m.NodeID, m.State, orDash(m.Role)})
	}
	return Aligned(rows)
}

// VersionList is the reply to upgrade.status.
type VersionList []Version

// Version describes the release that a server runs.
type Version struct {
	Addr         string `json:"address"`
	Role         string `json:"role"` // meta or replica
	Alive        bool   `json:"alive"`
	Release      string `json:"version"`       // empty if it is not known
	KnownLevel   int    `json:"knows_level"`   // the highest release level that it supports; 0 if Release is empty
	ClusterLevel int    `json:"cluster_level"` // the cluster's current release level
}

// Text returns the text form of the reply.
func (l VersionList) Text() string {
	rows := [][]any{{"address", "role", "alive", "version", "knows_level", "cluster_level"}}
	for _, v := range l {
		known := "-"
		if v.Release != "" {
			known = strconv.Itoa(v.KnownLevel)
		}
		rows = append(rows, []any{v.Addr, v.Role, v.Alive, orDash(v.Release), known, v.ClusterLevel})
	}
	return Aligned(rows)
}

// SettingList is the reply to the setting command.
type SettingList []Setting

// Setting is a cluster-wide setting with its effective value.
type Setting struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	Meaning string `json:"meaning"`
}

// Text returns the text form of the reply, which has no header.
func (l SettingList) Text() string {
	var rows [][]any
	for _, s := range l {
		rows = append(rows, []any{s.Name, s.Value, s.Meaning})
	}
	return Aligned(rows)
}

// ClockList is the reply to clock.list.
type ClockList struct {
	Clocks []Clock `json:"clocks"`
	TooFew bool    `json:"too_few"` // too few clocks to outvote an incorrect one
}

// Clock is the offset by which a server's clock is ahead of the cluster's time.
type Clock struct {
	Addr    string `json:"address"`
	AheadMS int64  `json:"ahead_ms"`
}

// Text returns the text form of the reply.
func (l ClockList) Text() string {
	rows := [][]any{{"address", "ahead"}}
	for _, c := range l.Clocks {
		rows = append(rows, []any{c.Addr, time.Duration(c.AheadMS) * time.Millisecond})
	}
	text := Aligned(rows)
	if l.TooFew {
		text += fmt.Sprintf("only %d clocks: if they differ, nobody can tell which is right\n", len(l.Clocks))
	}
	return text
}

// Identity is the reply to whoami.
type Identity struct {
	Checked bool   `json:"asked"` // whether access control is enabled
	Node    bool   `json:"node"`  // the caller is a server of the cluster
	User    string `json:"user"`
	// Outdated means that the caller's password or token would no longer be accepted.
	Outdated bool `json:"outdated,omitempty"`
	// Rights has the caller's rights on each table that the request names, where "" is the cluster. RightsAnywhere is
	// set along with it. Both hold names of rights, separated by commas.
	Rights         []string `json:"rights,omitempty"`
	RightsAnywhere string   `json:"rights_anywhere,omitempty"`
}

// Aligned formats rows as aligned columns, separated by at least two spaces.
func Aligned(rows [][]any) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = fmt.Sprint(cell)
		}
		_, _ = fmt.Fprintln(w, strings.Join(cells, "\t"))
	}
	_ = w.Flush() // writing to a strings.Builder cannot fail
	return b.String()
}

func orDash(text string) string { return cmp.Or(text, "-") }
