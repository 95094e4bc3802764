package ops

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Meta servers up to release 0.4.0 reply only with text, and this file parses it. It is frozen: what those
// servers write cannot change, and fields that a reply has gained since stay zero. Nothing but package
// metacmd should call these functions, and the file can go when those releases are no longer supported.

// ParseNodeList reads the text of node.list. The zone may contain blanks, so it is whatever lies between
// the first four columns and the last four.
func ParseNodeList(text string) (all NodeList) {
	const columns, zone = 9, 4
	for _, line := range linesAfter(text, 1) {
		words := strings.Fields(line)
		if extra := len(words) - columns; extra > 0 {
			words = slices.Replace(words, zone, zone+extra+1, strings.Join(words[zone:zone+extra+1], " "))
		}
		c := cells(words, columns)
		n := NodeEntry{Addr: c[0], ID: c[1], Alive: c[2] == "true", State: c[3], Zone: c[zone], Replicas: number(c[5]), Leaders: number(c[6]), Copies: number(c[7])}
		if away, err := time.ParseDuration(c[8]); err == nil {
			n.AwaySec = new(int64(away / time.Second))
		}
		all = append(all, n)
	}
	return all
}

// ParseDrainList reads the text of node.drain-status, whose lines have the form "ADDRESS draining
// leaders=2 replicas=8 … PROGRESS".
func ParseDrainList(text string) (all DrainList) {
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) < 2 || !strings.Contains(line, "=") {
			continue // nothing is being drained
		}
		counts := map[string]int{}
		for _, word := range words {
			name, value, _ := strings.Cut(word, "=")
			counts[name] += number(value)
		}
		all = append(all, Drain{Addr: words[0], State: words[1], Leaders: counts["leaders"], Replicas: counts["replicas"],
			Copies: counts["copies"], Stuck: counts["stuck"], Needed: counts["needed"], Progress: words[len(words)-1]})
	}
	return all
}

// Drains reads the text of node.drain-status as jobs.
func Drains(text string) []Job { return ParseDrainList(text).Jobs() }

// Refusals reads the text of node.refused, whose lines have the form "ADDRESS waits: why" or
// "ADDRESS refused …: why".
func Refusals(text string) (all RefusalList) {
	for line := range strings.Lines(text) {
		addr, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if what, why, ok := strings.Cut(strings.TrimSpace(rest), ": "); ok {
			all = append(all, Refusal{addr, what, why})
		}
	}
	return all
}

// Shards reads the text of shard.list. It skips any line that it does not understand.
//
//	shard  slots      partitions  bytes  leader  followers  state
//	1.0    0000-7fff  128         4096   a:1     b:1,c:1    serves
//	1.1    8000-ffff  128         0      -       -          begins
func Shards(text string) (all ShardList) {
	for _, c := range rowsAfter(text, 1, 7) {
		s := Shard{Name: c[0], Partitions: number(c[2]), Leader: c[4], State: c[6]}
		if _, err := fmt.Sscanf(c[1], "%x-%x", &s.FirstSlot, &s.LastSlot); err != nil || s.State == "" {
			continue
		}
		s.Bytes, _ = strconv.ParseInt(c[3], 10, 64)
		if c[5] != "" {
			s.Followers = strings.Split(c[5], ",")
		}
		s.Condition = parseCondition(s.State)
		all = append(all, s)
	}
	return all
}

// parseCondition reads a Shard.State.
func parseCondition(state string) ShardCondition {
	phase, obstacle, _ := strings.Cut(state, ", but ")
	return ShardCondition{Phase: ShardPhase(phase), Obstacle: obstacle, NoLeader: strings.HasSuffix(state, "no leader")}
}

// ParseRepairStatus reads the text of repair.status. What the first line lacks stays zero.
func ParseRepairStatus(text string) (s RepairStatus) {
	words := strings.ReplaceAll(text, ";", "")
	_, _ = fmt.Sscanf(words, "%d shards are not as they should be the meta level is %s %d replica servers", &s.Unhealthy, &s.Level, &s.Refused)
	for _, c := range rowsAfter(text, 1, 2) {
		s.Repairs = append(s.Repairs, Repair{Shard: c[0], Text: c[1]})
	}
	s.Unhealthy = max(s.Unhealthy, len(s.Repairs)) // an unreadable first line must not give the all-clear
	return s
}

// ParseBalancePlan reads the text of balance.plan.
func ParseBalancePlan(text string) BalancePlan {
	p := BalancePlan{Imbalance: ParseImbalance(text)}
	for _, c := range rowsAfter(text, 1, 5) {
		p.Moves = append(p.Moves, Move{What: c[0], Shard: c[1], From: c[2], To: c[4]})
	}
	return p
}

// ParseImbalance reads the first line of balance.plan. Any other text gives no imbalance.
func ParseImbalance(text string) (b Imbalance) {
	if _, err := fmt.Sscanf(text, "%d replicas and %d leaders would move; the meta level is %s", &b.Replicas, &b.Leaders, &b.Level); err != nil {
		return Imbalance{}
	}
	return b
}

// ParseMetaList reads the text of meta.list.
func ParseMetaList(text string) (all MetaList) {
	for _, c := range rowsAfter(text, 0, 5) {
		if id, err := strconv.ParseUint(c[1], 10, 64); err == nil { // not the header
			all = append(all, MetaEntry{Addr: c[0], ReplicaID: id, NodeID: c[2], State: c[3], Role: c[4]})
		}
	}
	return all
}

// ParseVersionList reads the text of upgrade.status.
func ParseVersionList(text string) (all VersionList) {
	for _, c := range rowsAfter(text, 1, 6) {
		all = append(all, Version{Addr: c[0], Role: c[1], Alive: c[2] == "true", Release: c[3], KnownLevel: number(c[4]), ClusterLevel: number(c[5])})
	}
	return all
}

// ParseSettingList reads the text of setting.
func ParseSettingList(text string) (all SettingList) {
	for _, c := range rowsAfter(text, 0, 3) {
		all = append(all, Setting{Name: c[0], Value: c[1], Meaning: c[2]})
	}
	return all
}

// ParseClockList reads the text of clock.list, whose last line may be a warning.
func ParseClockList(text string) (l ClockList) {
	for _, c := range rowsAfter(text, 1, 2) {
		if ahead, err := time.ParseDuration(c[1]); err == nil {
			l.Clocks = append(l.Clocks, Clock{Addr: c[0], AheadMS: ahead.Milliseconds()})
		} else {
			l.TooFew = true
		}
	}
	return l
}

// linesAfter returns the lines of text without the first skip.
func linesAfter(text string, skip int) []string {
	lines := slices.Collect(strings.Lines(text))
	return lines[min(skip, len(lines)):]
}

// rowsAfter splits each line of text but the first skip into count cells.
func rowsAfter(text string, skip, count int) (rows [][]string) {
	for _, line := range linesAfter(text, skip) {
		rows = append(rows, cells(strings.Fields(line), count))
	}
	return rows
}

// cells returns exactly count cells, of which the last takes the remaining words. A dash and a missing
// cell are empty.
func cells(words []string, count int) []string {
	row := make([]string, count)
	for i, word := range words {
		if i >= count {
			row[count-1] += " " + word
		} else if word != "-" {
			row[i] = word
		}
	}
	return row
}

// number reads a cell that a server has written as a number; an empty cell is 0.
func number(cell string) int {
	n, _ := strconv.Atoi(cell)
	return n
}
