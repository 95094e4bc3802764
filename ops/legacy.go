package ops

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Meta servers up to release 0.4.0 reply only with text, which this file parses. The parsers are frozen: the
// output of those servers cannot change, and fields that were added to a reply later stay zero. Only package
// metacmd should call these functions, and the file can be deleted once those releases are no longer
// supported.

// ParseNodeList parses the text reply of node.list. The zone may contain spaces, so it is taken to be
// everything between the first four and the last four columns.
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

// ParseDrainList parses the text reply of node.drain-status, whose lines have the form "ADDRESS draining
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

// Drains parses the text reply of node.drain-status and returns the drains as jobs.
func Drains(text string) []Job { return ParseDrainList(text).Jobs() }

// Refusals parses the text reply of node.refused, whose lines have the form "ADDRESS waits: why" or "ADDRESS
// refused …: why".
func Refusals(text string) (all RefusalList) {
	for line := range strings.Lines(text) {
		addr, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if what, why, ok := strings.Cut(strings.TrimSpace(rest), ": "); ok {
			all = append(all, Refusal{addr, what, why})
		}
	}
	return all
}

// Shards parses the text reply of shard.list. It skips lines that it cannot parse.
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

// parseCondition parses the text of Shard.State.
func parseCondition(state string) ShardCondition {
	phase, obstacle, _ := strings.Cut(state, ", but ")
	return ShardCondition{Phase: ShardPhase(phase), Obstacle: obstacle, NoLeader: strings.HasSuffix(state, "no leader")}
}

// ParseRepairStatus parses the text reply of repair.status. Values that are missing from the first line stay
// zero.
func ParseRepairStatus(text string) (s RepairStatus) {
	words := strings.ReplaceAll(text, ";", "")
	_, _ = fmt.Sscanf(words, "%d shards are not as they should be the meta level is %s %d replica servers", &s.Unhealthy, &s.Level, &s.Refused)
	for _, c := range rowsAfter(text, 1, 2) {
		s.Repairs = append(s.Repairs, Repair{Shard: c[0], Text: c[1]})
	}
	s.Unhealthy = max(s.Unhealthy, len(s.Repairs)) // never report healthy because the first line is unreadable
	return s
}

// ParseBalancePlan parses the text reply of balance.plan.
func ParseBalancePlan(text string) BalancePlan {
	p := BalancePlan{Imbalance: ParseImbalance(text)}
	for _, c := range rowsAfter(text, 1, 5) {
		p.Moves = append(p.Moves, Move{What: c[0], Shard: c[1], From: c[2], To: c[4]})
	}
	return p
}

// ParseImbalance parses the first line of the text reply of balance.plan. For any other text it returns the
// zero Imbalance.
func ParseImbalance(text string) (b Imbalance) {
	if _, err := fmt.Sscanf(text, "%d replicas and %d leaders would move; the meta level is %s", &b.Replicas, &b.Leaders, &b.Level); err != nil {
		return Imbalance{}
	}
	return b
}

// ParseMetaList parses the text reply of meta.list.
func ParseMetaList(text string) (all MetaList) {
	for _, c := range rowsAfter(text, 0, 5) {
		if id, err := strconv.ParseUint(c[1], 10, 64); err == nil { // skips the header
			all = append(all, MetaEntry{Addr: c[0], ReplicaID: id, NodeID: c[2], State: c[3], Role: c[4]})
		}
	}
	return all
}

// ParseVersionList parses the text reply of upgrade.status.
func ParseVersionList(text string) (all VersionList) {
	for _, c := range rowsAfter(text, 1, 6) {
		all = append(all, Version{Addr: c[0], Role: c[1], Alive: c[2] == "true", Release: c[3], KnownLevel: number(c[4]), ClusterLevel: number(c[5])})
	}
	return all
}

// ParseSettingList parses the text reply of the setting command.
func ParseSettingList(text string) (all SettingList) {
	for _, c := range rowsAfter(text, 0, 3) {
		all = append(all, Setting{Name: c[0], Value: c[1], Meaning: c[2]})
	}
	return all
}

// ParseClockList parses the text reply of clock.list, whose last line may be a warning.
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

// linesAfter returns the lines of text, omitting the first skip lines.
func linesAfter(text string, skip int) []string {
	lines := slices.Collect(strings.Lines(text))
	return lines[min(skip, len(lines)):]
}

// rowsAfter omits the first skip lines of text, and splits each remaining line into count cells.
func rowsAfter(text string, skip, count int) (rows [][]string) {
	for _, line := range linesAfter(text, skip) {
		rows = append(rows, cells(strings.Fields(line), count))
	}
	return rows
}

// cells distributes words over exactly count cells; the last cell takes all remaining words. A dash or a
// missing word gives an empty cell.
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

// number parses a numeric cell. An empty or malformed cell gives 0.
func number(cell string) int {
	n, _ := strconv.Atoi(cell)
	return n
}
