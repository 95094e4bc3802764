package core

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

var rewrite = flag.Bool("rewrite", false, "replace the expected output in testdata by the actual one")

// TestScripts runs the stories in testdata. A line that begins with ">" is a command, and the lines
// after it are all that happens until the group is at rest. "quietly" before a command hides the messages.
//
//	found N [rooted]           start a group of N
//	wait TICKS                 let time pass on all replicas
//	tick ID TICKS              let only one replica count ticks, while no time passes
//	propose ID TEXT, read ID, transfer ID TO, truncate ID
//	add ID, promote ID MEMBER, remove ID MEMBER
//	crash ID, restart ID, cut ID [ID], heal, hold-log ID, release-log ID, unfit ID, lose-entry ID
//	lose-entries ID            drop the entries that ID sends, until heal
//	delivering ID              ID's links report that its entries are arriving
//	hold-apply ID, release-apply ID
//	hold-commits ID, release-commits ID   stop and resume the calls of ReleaseCommits
//	settings ID ELECTION HEARTBEAT   restart with these numbers of ticks
//	status
func TestScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			want, err := os.ReadFile(file)
			require.NoError(t, err)
			s := &script{t: t, cuts: map[[2]uint64]bool{}, held: map[uint64]bool{}, unapplied: map[uint64]bool{}, losing: map[uint64]bool{}}
			for line := range strings.Lines(string(want)) {
				if line == "\n" || line[0] == '#' || line[0] == '>' {
					s.out.WriteString(line)
				}
				if line[0] == '>' {
					s.run(strings.Fields(line[1:]))
				}
			}
			if *rewrite {
				require.NoError(t, os.WriteFile(file, []byte(s.out.String()), 0o644))
				return
			}
			require.Equal(t, string(want), s.out.String())
		})
	}
}

type script struct {
	*world
	t                       *testing.T
	out                     strings.Builder
	quiet                   bool
	cuts                    map[[2]uint64]bool
	held, unapplied, losing map[uint64]bool
	holdingCommits          *node
}

func (s *script) print(format string, args ...any) {
	if line := fmt.Sprintf(format, args...); !s.quiet || !strings.Contains(line, " -> ") {
		s.out.WriteString(line + "\n")
	}
}

func (s *script) run(words []string) {
	if s.quiet = words[0] == "quietly"; s.quiet {
		words = words[1:]
	}
	var numbers [3]uint64
	for i, word := range words[1:] {
		numbers[i], _ = strconv.ParseUint(word, 10, 64)
	}
	switch first := numbers[0]; words[0] {
	case "found":
		s.world = newWorld(s.t, s.t.Name(), 1, int(first), slices.Contains(words, "rooted"), s.print)
		for _, n := range s.nodes {
			s.start(n)
			s.settle()
		}
	case "wait":
		for range first {
			s.now += testTick
			for _, n := range s.running() {
				s.tick(n)
				s.settle()
			}
		}
	case "heal":
		clear(s.cuts)
		clear(s.losing)
	case "settings":
		n := s.nodes[first-1]
		n.election, n.heartbeat = int(numbers[1]), int(numbers[2])
		s.crash(n)
		s.start(n)
	case "status":
		s.status()
	default:
		s.runOn(s.nodes[first-1], words, numbers[1])
	}
	s.settle()
}

func (s *script) runOn(n *node, words []string, other uint64) {
	switch words[0] {
	case "tick":
		for range other {
			s.tick(n)
			s.settle()
		}
	case "propose":
		s.propose(n, words[2])
	case "read":
		s.read(n)
	case "transfer":
		s.transfer(n, other)
	case "truncate":
		n.core.Truncate()
		s.collect(n)
	case "add":
		joiner := s.addNode()
		s.start(joiner)
		s.change(n, proto.AddNonVoter, joiner.id)
	case "promote":
		s.change(n, proto.AddVoter, other)
	case "remove":
		s.change(n, proto.Remove, other)
	case "crash":
		s.crash(n)
	case "restart":
		s.crash(n)
		s.start(n)
	case "cut":
		for _, peer := range s.nodes {
			if other == 0 || other == peer.id {
				s.cuts[[2]uint64{n.id, peer.id}], s.cuts[[2]uint64{peer.id, n.id}] = true, true
			}
		}
	case "hold-log", "release-log":
		s.held[n.id] = words[0] == "hold-log"
	case "hold-apply", "release-apply":
		s.unapplied[n.id] = words[0] == "hold-apply"
	case "hold-commits":
		s.holdingCommits = n
	case "release-commits":
		s.holdingCommits = nil
	case "lose-entries":
		s.losing[n.id] = true
	case "delivering":
		n.delivering = true
	case "unfit":
		n.Unfit = true
	case "lose-entry":
		s.crash(n)
		n.disk.entries = n.disk.entries[:len(n.disk.entries)-1]
		n.disk.Commit = min(n.disk.Commit, n.disk.last())
		s.start(n)
	default:
		s.t.Fatalf("there is no command %q", words[0])
	}
}

func (s *script) running() []*node {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return n.core == nil })
}

// settle carries out effects until there are none.
func (s *script) settle() {
	for steps := 0; s.workOnce() || s.carryOnce() || s.releaseOnce(); steps++ {
		s.require(steps < 10_000, "the group does not come to rest")
	}
}

func (s *script) workOnce() bool {
	for _, n := range s.running() {
		switch {
		case len(n.saves) > 0 && !s.held[n.id]:
			s.save(n)
		case len(n.applies) > 0 && !s.unapplied[n.id]:
			s.apply(n)
		case n.syncing:
			s.sync(n, true)
		case len(n.transfers) > 0:
			s.sendSnapshot(n, !s.cuts[[2]uint64{n.id, n.transfers[0].offer.To}], true)
		default:
			continue
		}
		return true
	}
	return false
}

func (s *script) carryOnce() bool {
	if len(s.network) == 0 {
		return false
	}
	m := s.network[0].Message
	if s.network = s.network[1:]; !s.cuts[[2]uint64{m.From, m.To}] && (len(m.Entries) == 0 || !s.losing[m.From]) {
		s.deliver(m)
	}
	return true
}

func (s *script) releaseOnce() bool {
	for _, n := range s.running() {
		if n.holdsCommit && n != s.holdingCommits {
			s.releaseCommits(n)
			return true
		}
	}
	return false
}

func (s *script) status() {
	for _, n := range s.running() {
		leader, term := n.core.Leader()
		line := fmt.Sprintf("%d: leader %d, term %d, log %d to %d, applied %d", n.id, leader, term, n.core.FirstIndex(), n.core.log.last, n.core.Position().Index)
		for i, set := range []bool{s.hasLease(n), n.core.Asleep(), n.core.LogShort()} {
			if set {
				line += []string{", has a lease", ", asleep", ", its log is short"}[i]
			}
		}
		s.print("%s", line)
	}
}

// BenchmarkPut is the processor time of one write on all three replicas together.
func BenchmarkPut(b *testing.B) {
	s := &script{world: newWorld(b, b.Name(), 1, 3, false, func(string, ...any) {})}
	for _, n := range s.nodes {
		s.start(n)
	}
	s.settle()
	cmd := make([]byte, 128)
	for b.Loop() {
		s.now += time.Microsecond
		require.NoError(b, s.nodes[0].core.Propose(cmd, func(Answer) {}))
		s.collect(s.nodes[0])
		for s.workOnce() || s.carryOnce() { //nolint:revive // the conditions do the work
		}
	}
}
