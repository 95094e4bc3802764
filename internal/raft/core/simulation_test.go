package core

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/test/skip"
)

var (
	firstSeed = flag.Uint64("core.seed", 1, "the first seed of TestSeeds")
	seeds     = flag.Int("core.seeds", 40, "how many seeds TestSeeds runs")
	printing  = flag.Bool("core.trace", false, "print every event of TestSeeds")
)

const (
	simStep = 10 * time.Millisecond
	simTime = time.Minute
)

// simulation draws faults and requests for a world from its seed.
type simulation struct {
	*world
	random *rand.Rand
	calm   bool
	// Per mille for each step: the rate of requests, and of lost, repeated and very late messages.
	load, loss, repeats, late int
	troubles                  []trouble // by id - 1
	commands                  int
}

// trouble says until when something is wrong with a node.
type trouble struct {
	down, paused, slowLog, slowMachine, unfit, noVotes time.Duration
	cutFrom                                            map[uint64]time.Duration
	losesEntries                                       time.Duration
	nextTick                                           time.Duration
}

func simulate(t testing.TB, seed uint64, trace func(string, ...any)) *world {
	random := rand.New(rand.NewPCG(seed, 0))
	name := fmt.Sprintf("-core.seed=%d -core.seeds=1", seed)
	s := &simulation{random: random, world: newWorld(t, name, seed, []int{1, 2, 3, 3, 3, 3, 5, 5}[random.IntN(8)], random.IntN(3) == 0, trace)}
	for s.now < simTime {
		s.step()
	}
	s.heal()
	return s.world
}

func (s *simulation) chance(perMille int) bool { return s.random.IntN(1000) < perMille }

// soon is a time up to some election timeouts ahead.
func (s *simulation) soon() time.Duration {
	return s.now + time.Duration(s.random.Int64N(int64(testTick)<<s.random.IntN(6)))
}

func (s *simulation) step() {
	s.now += simStep
	for len(s.troubles) < len(s.nodes) {
		s.nodes[len(s.troubles)].drift = time.Duration(s.random.IntN(201) - 100)
		s.nodes[len(s.troubles)].ageStep = time.Duration(s.seed%2) * time.Second
		s.troubles = append(s.troubles, trouble{cutFrom: map[uint64]time.Duration{}, down: s.now + time.Duration(s.random.IntN(5))*simStep})
	}
	if !s.calm {
		s.disturb()
		s.request()
	}
	for range 3 { // several hops take less than a step
		s.carry()
		for _, n := range s.nodes {
			s.work(n)
		}
	}
	s.checkLeases()
}

// victim prefers the latest leader, where faults matter most.
func (s *simulation) victim() *node {
	if leader := s.leaders[s.lastTerm]; leader != 0 && s.chance(500) {
		return s.nodes[leader-1]
	}
	return s.nodes[s.random.IntN(len(s.nodes))]
}

func (s *simulation) disturb() {
	if s.chance(2) || s.now == simStep { // a new kind of day
		s.load, s.loss = []int{0, 20, 200, 700}[s.random.IntN(4)], []int{0, 0, 10, 200}[s.random.IntN(4)]
		s.repeats, s.late = s.random.IntN(3)*20, s.random.IntN(3)*20
	}
	if !s.chance(3 + s.load/30) {
		return
	}
	n := s.victim()
	t := &s.troubles[n.id-1]
	switch s.random.IntN(11) {
	case 0:
		t.down = s.soon()
		s.crash(n)
	case 1: // back before anybody has missed it
		s.crash(n)
	case 2:
		t.paused = s.soon()
	case 3:
		t.slowLog = s.soon()
	case 4:
		t.slowMachine = s.soon()
	case 5:
		t.unfit, t.noVotes = s.soon(), s.soon()*time.Duration(s.random.IntN(2))
	case 8:
		t.losesEntries = s.soon()
	case 6, 7: // one direction or both, of one link
		other, until := s.victim(), s.soon()
		if t.cutFrom[other.id] = until; s.chance(700) {
			s.troubles[other.id-1].cutFrom[n.id] = until
		}
	default:
		until := s.soon()
		for _, other := range s.nodes {
			t.cutFrom[other.id], s.troubles[other.id-1].cutFrom[n.id] = until, until
		}
	}
}

func (s *simulation) request() {
	for _, n := range s.nodes {
		if n.core == nil || s.troubles[n.id-1].paused > s.now || !n.core.leads() && !s.chance(10) || !s.chance(s.load) {
			continue
		}
		switch draw := s.random.IntN(200); {
		case draw < 80:
			s.commands++
			s.propose(n, fmt.Sprint("command ", s.commands))
		case draw < 194:
			s.read(n)
		case draw < 196:
			s.transfer(n, uint64(1+s.random.IntN(len(s.nodes))))
		case draw < 197:
			n.core.Truncate()
			s.collect(n)
		default:
			s.changeMembers(n)
			return // there may be a node without a trouble yet
		}
	}
}

func (s *simulation) changeMembers(n *node) {
	m := n.core.Position().Members
	voters, others := slices.Sorted(maps.Keys(m.Voting)), slices.Sorted(maps.Keys(m.NonVoting))
	switch {
	case len(others) > 0:
		s.change(n, []proto.ChangeKind{proto.AddVoter, proto.AddVoter, proto.Remove}[s.random.IntN(3)], others[0])
	case len(voters) > 1+s.random.IntN(5):
		if id := voters[s.random.IntN(len(voters))]; id != n.id { // a leader hands over first
			s.change(n, proto.Remove, id)
		}
	case len(s.nodes) < 12:
		s.troubles = append(s.troubles, trouble{cutFrom: map[uint64]time.Duration{}})
		s.change(n, proto.AddNonVoter, s.addNode().id)
	}
}

// carry delivers the messages that are due.
func (s *simulation) carry() {
	packets := s.network
	s.network = nil
	for _, p := range packets {
		if p.due == 0 {
			if p.due = s.now + time.Duration(s.random.IntN(2))*simStep; s.chance(s.late) {
				p.due = s.soon()
			}
		}
		switch t := &s.troubles[p.To-1]; {
		case p.due > s.now || t.paused > s.now:
			s.network = append(s.network, p)
		case t.cutFrom[p.From] > s.now || s.chance(s.loss):
		case len(p.Entries) > 0 && s.troubles[p.From-1].losesEntries > s.now:
		default:
			if s.chance(s.repeats) {
				s.network = append(s.network, packet{p.Message, s.soon()})
			}
			s.deliver(p.Message)
		}
	}
}

// work lets a node do some of what it has to.
func (s *simulation) work(n *node) {
	t := &s.troubles[n.id-1]
	if n.gone || t.down > s.now || t.paused > s.now {
		return
	}
	n.Unfit, n.NoVotes, n.Stalled = t.unfit > s.now, t.noVotes > s.now, t.slowLog > s.now+time.Second
	if n.core == nil {
		s.configure(n)
		s.start(n)
	}
	for _, action := range []struct {
		due func() bool
		do  func(*node)
	}{
		{func() bool { return t.nextTick <= s.now }, func(n *node) { t.nextTick = s.now + testTick*1000/(1000+n.drift) - simStep/2; s.tick(n) }},
		{func() bool { return len(n.saves) > 0 && t.slowLog <= s.now && s.chance(700) }, s.save},
		{func() bool { return len(n.applies) > 0 && t.slowMachine <= s.now && s.chance(700) }, s.apply},
		{func() bool { return n.syncing && s.chance(200) }, func(n *node) { s.sync(n, s.chance(900)) }},
		{func() bool { return n.holdsCommit && s.chance(200) }, s.releaseCommits},
		{func() bool { return len(n.transfers) > 0 && s.chance(100) }, func(n *node) { s.sendSnapshot(n, s.calm || s.chance(800), s.calm || s.chance(700)) }},
	} {
		if n.core != nil && action.due() {
			action.do(n)
			// Most mistakes in the order of writes show only if the crash comes between two of them.
			if !s.calm && s.chance(1) && s.chance(300) {
				s.crash(n)
			}
		}
	}
}

// configure draws the settings of a node's next life. Some seeds leave them equal.
func (s *simulation) configure(n *node) {
	if s.seed%2 == 0 {
		n.election = []int{4, 5, 5, 9, 15}[s.random.IntN(5)]
		n.heartbeat = 1 + s.random.IntN((n.election-1)/2)
	}
}

// heal ends all faults. The group must then take a write, bring all members level, and fall asleep.
func (s *simulation) heal() {
	s.calm, s.loss, s.repeats, s.late = true, 0, 0, 0
	run := func(d time.Duration) {
		for end := s.now + d; s.now < end; {
			s.step()
		}
	}
	run(20 * time.Second)
	leader, writes := s.nodes[s.leaders[s.lastTerm]-1], s.counts["writes"]
	s.require(leader.core != nil && leader.core.leads(), "nobody leads after the faults")
	s.requireLevel(leader)
	s.propose(leader, "last command")
	run(10 * time.Second)
	s.require(s.counts["writes"] == writes+1, "no write goes through after the faults")
	s.requireLevel(leader)
}

func (s *simulation) requireLevel(leader *node) {
	members := leader.core.Position().Members
	for _, n := range s.nodes {
		if _, member := members.TargetOf(n.id); member {
			s.require(n.machine == leader.machine, "replica %d stays at entry %d of %d", n.id, n.machine.index, leader.machine.index)
			s.require(n.core.Asleep() == (len(members.NonVoting) == 0), "replica %d of an idle group: asleep is %v", n.id, n.core.Asleep())
			s.require(len(n.core.proposed)+len(n.core.waiting)+len(n.core.log.recent) == 0, "replica %d keeps requests or entries", n.id)
		}
	}
}

// TestSeeds runs a minute of random faults and requests for each seed. See world for what is checked.
func TestSeeds(t *testing.T) {
	skip.IfShort(t)
	total := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+uint64(*seeds); seed++ {
		trace := func(string, ...any) {}
		if *printing {
			trace = t.Logf
		}
		for what, n := range simulate(t, seed, trace).counts {
			total[what] += n
		}
	}
	t.Log(total)
	if *seeds >= 10 {
		for _, what := range []string{"writes", "reads", "elections", "changes", "snapshots", "ticks asleep"} {
			require.Greater(t, total[what], *seeds, "too few %s to test anything", what)
		}
	}
}

func TestASeedAlwaysGivesTheSameTrace(t *testing.T) {
	traceOf := func(seed uint64) string {
		sum := sha256.New()
		simulate(t, seed, func(format string, args ...any) { _, _ = fmt.Fprintf(sum, format, args...) })
		return fmt.Sprintf("%x", sum.Sum(nil))
	}
	for seed := range uint64(3) {
		require.Equal(t, traceOf(seed), traceOf(seed))
	}
	require.NotEqual(t, traceOf(1), traceOf(2))
}
