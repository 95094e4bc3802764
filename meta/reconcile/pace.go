package reconcile

import (
	"maps"
	"time"

	"github.com/arionkv/arion/meta/catalog"
)

// Balancing is never urgent, and every move forces clients to refresh their routes. These pauses prevent
// moves that would soon be undone, and moves that would undo an operator's changes.
const (
	// nodePause is the pause after a node starts, stops or changes its state. As a result, a rolling restart or
	// the addition of several nodes leads to only one rebalancing, and a node that keeps crashing gets no
	// leaders.
	nodePause = 30 * time.Second
	// manualPause is the pause after a move that an operator requested.
	manualPause = 10 * time.Minute
	// noticePause is the pause after an imbalance is first detected. If a node crash caused the imbalance, the
	// crash is detected within this time, and the surviving nodes keep their leaders.
	noticePause = 10 * time.Second
	// busyPause is the pause after moving a busy leader, so that the next plan sees the load at its new
	// location.
	busyPause = 3 * time.Second
	// reviewEvery is the interval between two reviews of the load of all shards.
	reviewEvery = 5 * time.Second
)

// pace decides when balancing has to pause. Its state is local to one meta leader; a new leader starts with
// nodePause.
type pace struct {
	nodes    map[int64]nodeMark
	level    catalog.Level
	manual   time.Time // time of the last manual move that was taken into account
	until    time.Time
	reviewed time.Time
	wary     bool // the cluster was balanced, and no pause has started since
}

// nodeMark holds the properties of a node whose change triggers nodePause.
type nodeMark struct {
	alive bool
	state catalog.NodeState
	boot  int64
}

// observe updates the pauses for the cluster state of one round. The manual argument is the time of the last
// move that an operator requested.
func (p *pace) observe(cluster *clusterState, manual, now time.Time) {
	nodes := make(map[int64]nodeMark, len(cluster.nodes))
	for id, n := range cluster.nodes {
		nodes[id] = nodeMark{n.alive, n.State, n.Boot}
	}
	if !maps.Equal(nodes, p.nodes) {
		p.pauseUntil(now.Add(nodePause))
	}
	if manual.After(p.manual) {
		p.pauseUntil(manual.Add(manualPause))
	}
	level := cluster.state.Settings.Level
	if p.nodes != nil && p.level < catalog.LevelLively && level >= catalog.LevelLively {
		p.until, p.wary = now, false // the operator has just enabled balancing
	}
	p.nodes, p.level, p.manual = nodes, level, manual
}

// planned updates the pauses for the outcome of a balancing round.
func (p *pace) planned(found finding, now time.Time) {
	switch found {
	case foundEven:
		p.wary = true
	case foundUneven:
		p.pauseUntil(now.Add(noticePause))
	case foundBusy:
		p.pauseUntil(now.Add(busyPause))
	}
}

// finding is the outcome of a balancing round, as reported to pace. The zero value means that there is
// nothing to report.
type finding uint8

const (
	foundEven   finding = iota + 1 // there is nothing to move
	foundUneven                    // there is something to move, but Input.Wary has postponed it
	foundBusy                      // a busy leader is being moved
)

func (p *pace) pauseUntil(t time.Time) {
	p.wary = false
	if t.After(p.until) {
		p.until = t
	}
}

func (p *pace) paused(now time.Time) bool { return now.Before(p.until) }

// review reports whether the interval reviewEvery has elapsed since it last returned true. If so, it starts the
// next interval.
func (p *pace) review(now time.Time) bool {
	if now.Sub(p.reviewed) < reviewEvery {
		return false
	}
	p.reviewed = now
	return true
}
