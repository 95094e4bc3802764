// Package listing lets a test write the reply of a fake meta server as a table of text, which is shorter than the
// structure that clients receive.
package listing

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// Typed converts the text form of a listing command's reply to the typed form. It does not change errors, or the
// replies to other commands.
func Typed(command, text string) string {
	if strings.HasPrefix(text, "error: ") {
		return text
	}
	switch command {
	case metacmd.NodeList.Name:
		return encode(metacmd.NodeList, nodes(text))
	case metacmd.NodeDrainStatus.Name:
		return encode(metacmd.NodeDrainStatus, Drains(text))
	case metacmd.NodeRefused.Name:
		return encode(metacmd.NodeRefused, refusals(text))
	case metacmd.ShardList.Name:
		return encode(metacmd.ShardList, shards(text))
	case metacmd.RepairStatus.Name:
		return encode(metacmd.RepairStatus, repairs(text))
	case metacmd.BalancePlan.Name:
		return encode(metacmd.BalancePlan, moves(text))
	case metacmd.MetaList.Name:
		return encode(metacmd.MetaList, metas(text))
	case metacmd.UpgradeStatus.Name:
		return encode(metacmd.UpgradeStatus, versions(text))
	case metacmd.Setting.Name:
		return encode(metacmd.Setting, settings(text))
	}
	return text
}

func encode[T any](c metacmd.Command[T], reply T) string {
	typed, err := c.Encode(reply, true)
	if err != nil {
		panic(err)
	}
	return typed
}

func nodes(text string) (all ops.NodeList) {
	for _, c := range rows(text, 1, 9) {
		n := ops.NodeEntry{
			Addr: c[0], ID: c[1], Alive: c[2] == "true", State: c[3], Zone: c[4],
			Replicas: number(c[5]), Leaders: number(c[6]), Copies: number(c[7]),
		}
		if away, err := time.ParseDuration(c[8]); err == nil {
			n.AwaySec = new(int64(away / time.Second))
		}
		all = append(all, n)
	}
	return all
}

// Drains parses lines of the form "ADDRESS draining leaders=2 replicas=8 PROGRESS".
func Drains(text string) (all ops.DrainList) {
	for line := range strings.Lines(text) {
		if !strings.Contains(line, "=") {
			continue
		}
		words, counts := strings.Fields(line), map[string]int{}
		for _, word := range words {
			name, value, _ := strings.Cut(word, "=")
			counts[name] += number(value)
		}
		all = append(all, ops.Drain{
			Addr: words[0], State: words[1], Leaders: counts["leaders"], Replicas: counts["replicas"],
			Copies: counts["copies"], Stuck: counts["stuck"], Needed: counts["needed"], Progress: words[len(words)-1],
		})
	}
	return all
}

func refusals(text string) (all ops.RefusalList) {
	for _, c := range rows(text, 0, 2) {
		if what, why, ok := strings.Cut(c[1], ": "); ok {
			all = append(all, ops.Refusal{Addr: c[0], What: what, Why: why})
		}
	}
	return all
}

func shards(text string) (all ops.ShardList) {
	for _, c := range rows(text, 1, 7) {
		s := ops.Shard{Name: c[0], Partitions: number(c[2]), Bytes: int64(number(c[3])), Leader: c[4], State: c[6]}
		if _, err := fmt.Sscanf(c[1], "%x-%x", &s.FirstSlot, &s.LastSlot); err != nil {
			continue
		}
		if c[5] != "" {
			s.Followers = strings.Split(c[5], ",")
		}
		phase, obstacle, _ := strings.Cut(s.State, ", but ")
		s.Condition = ops.ShardCondition{
			Phase: ops.ShardPhase(phase), Obstacle: obstacle, NoLeader: strings.HasSuffix(s.State, "no leader"),
		}
		all = append(all, s)
	}
	return all
}

func repairs(text string) (s ops.RepairStatus) {
	const headline = "%d shards are not as they should be the meta level is %s %d replica servers"
	// A shorter headline leaves the remaining fields zero.
	_, _ = fmt.Sscanf(strings.ReplaceAll(text, ";", ""), headline, &s.Unhealthy, &s.Level, &s.Refused)
	for _, c := range rows(text, 1, 2) {
		s.Repairs = append(s.Repairs, ops.Repair{Shard: c[0], Text: c[1]})
	}
	return s
}

func moves(text string) (p ops.BalancePlan) {
	const headline = "%d replicas and %d leaders would move; the meta level is %s"
	var b ops.Imbalance
	if _, err := fmt.Sscanf(text, headline, &b.Replicas, &b.Leaders, &b.Level); err == nil {
		p.Imbalance = b
	}
	for _, c := range rows(text, 1, 5) {
		p.Moves = append(p.Moves, ops.Move{What: c[0], Shard: c[1], From: c[2], To: c[4]})
	}
	return p
}

func metas(text string) (all ops.MetaList) {
	for _, c := range rows(text, 0, 5) {
		if id, err := strconv.ParseUint(c[1], 10, 64); err == nil { // skips the header
			all = append(all, ops.MetaEntry{Addr: c[0], ReplicaID: id, NodeID: c[2], State: c[3], Role: c[4]})
		}
	}
	return all
}

func versions(text string) (all ops.VersionList) {
	for _, c := range rows(text, 1, 6) {
		all = append(all, ops.Version{
			Addr: c[0], Role: c[1], Alive: c[2] == "true", Release: c[3],
			KnownLevel: number(c[4]), ClusterLevel: number(c[5]),
		})
	}
	return all
}

func settings(text string) (all ops.SettingList) {
	for _, c := range rows(text, 0, 3) {
		all = append(all, ops.Setting{Name: c[0], Value: c[1], Meaning: c[2]})
	}
	return all
}

// rows omits the first skip lines, and splits each of the others into count cells. The last cell takes all remaining
// words. A dash or a missing word gives an empty cell.
func rows(text string, skip, count int) (all [][]string) {
	lines := slices.Collect(strings.Lines(text))
	for _, line := range lines[min(skip, len(lines)):] {
		row := make([]string, count)
		for i, word := range strings.Fields(line) {
			if i >= count {
				row[count-1] += " " + word
			} else if word != "-" {
				row[i] = word
			}
		}
		all = append(all, row)
	}
	return all
}

// number returns 0 for an empty cell.
func number(cell string) int {
	n, _ := strconv.Atoi(cell)
	return n
}
