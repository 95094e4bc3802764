package raft

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/test/ports"
)

// forgerOf knows how the group of a leader is now.
func forgerOf(leader *member) Forger {
	return Forger{Shard: leader.spec.ShardID, Members: []uint64{1, 2, 3}, Leader: leader.node.id, Term: leader.term.Load(), Last: leader.logEnd()}
}

func (c *cluster) forge(to *member, messages ...proto.Message) {
	s := c.strangerAt(to.node)
	s.connect(s.hello(kindMessages), frameOf(messages...)).Close()
}

// Whatever lie a stranger tells, no replica fails and the group goes on, also after a restart.
func TestForgedMessages(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		members := c.found(Spec{ShardID: 1}, c.nodes...)
		leader, total := members[0], uint64(0)
		for _, name := range slices.Sorted(maps.Keys(Forger{}.lies())) {
			f := forgerOf(leader)
			for _, to := range members {
				for _, from := range f.Members {
					c.forge(to, f.sign(from, to.node.id, f.lies()[name]))
				}
			}
			total++
			require.Equal(t, total, leader.add(1), name)
			c.awaitTotal(total, members...)
		}
		for i, m := range members {
			require.Empty(t, m.failed())
			members[i] = m.reboot()
		}
		require.Equal(t, total+1, c.leaderAmong(members...).add(1))
	})
}

// What was true when a frame arrived need not be when a message of it is handled: the entries that it
// speaks of are cut off by the message before it.
func TestForgedCut(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		f := forgerOf(a)
		appended := func(term uint64, entries int) proto.Message {
			return f.sign(1, 2, proto.Message{
				Kind: proto.MsgAppend, Term: term, Index: f.Last, LogTerm: f.Term, Entries: slices.Repeat([]proto.Entry{{Term: term}}, entries),
			})
		}
		c.forge(b, appended(f.Term+1, 3))
		require.Equal(t, f.Last+3, b.logEnd())
		c.forge(b, appended(f.Term+2, 1), f.sign(1, 2, proto.Message{Kind: proto.MsgHeartbeat, Term: f.Term + 2, Commit: f.Last + 3}))
		require.Empty(t, b.failed())
		time.Sleep(testElection)
		c.awaitTotal(c.leaderAmong(a, b, d).add(1), a, b, d)
	})
}

// A leader whose log differs would repeat itself many times a second.
func TestTwoForgedAppendsFarApartAreNoDispute(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, _ := c.trio(1)
		f := forgerOf(a)
		for range 2 {
			c.forge(b, f.sign(1, 2, f.lies()["another past"]))
			time.Sleep(15 * time.Second)
		}
		require.Equal(t, 2, b.node.counted("messages_refused"))
		require.Empty(t, b.failed())
	})
}

var (
	forgeGames  = flag.Int("forge", 1, "groups that are tormented by random forgery")
	forgeRounds = flag.Int("forge.rounds", 60, "rounds of it for each")
)

// Random changes of true and false messages may be plausible enough to ruin the group that they are
// for. They do no harm to another group on the same hosts, and keep no host from starting.
func TestRandomForgery(t *testing.T) {
	for seed := range uint64(*forgeGames) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *cluster) { forgeAtRandom(t, c, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func forgeAtRandom(t *testing.T, c *cluster, r *rand.Rand) {
	victims, others := c.found(Spec{ShardID: 1, SnapshotEntries: 20}, c.nodes...), c.found(Spec{ShardID: 2}, c.nodes...)
	for round := range *forgeRounds {
		for _, to := range victims {
			f := forgerOf(to)
			models := f.truths()
			for _, name := range slices.Sorted(maps.Keys(f.lies())) {
				models = append(models, f.lies()[name])
			}
			for range 3 {
				c.forge(to, f.mutate(r, f.sign(f.Members[r.IntN(3)], to.node.id, models[r.IntN(len(models))])))
			}
			_ = to.Propose(number(1), ignoreOutcome) // only a leader takes it
		}
		time.Sleep(2 * testTick)
		require.EqualValues(t, round+1, others[0].add(1))
	}
	for i := range others {
		for _, err := range victims[i].failed() {
			require.NotErrorIs(t, err, errPanic)
		}
		others[i] = others[i].reboot()
		victims[i].node.start(victims[i].spec)
	}
	require.EqualValues(t, *forgeRounds+1, c.leaderAmong(others...).add(1))
}

func TestForgerReachesAHostOverARealSocket(t *testing.T) {
	o := testOptions(t, t.TempDir(), ports.Address(t))
	o.Registerer = prometheus.NewRegistry()
	h, err := Open(o)
	require.NoError(t, err)
	defer func() { _ = h.Close() }()
	machine, err := h.InMemory(1, 1, new(ledger))
	require.NoError(t, err)
	g, err := h.Start(t.Context(), Spec{ShardID: 1, ReplicaID: 1, Members: map[uint64]string{1: string(h.Self())}, Check: checkNumber}, machine)
	require.NoError(t, err)
	require.Eventually(t, func() bool { return g.Barrier(t.Context()) == nil }, time.Minute, time.Millisecond)

	f := Forger{Cluster: h.o.Cluster, Shard: 1, Members: []uint64{2}, Leader: 1, Term: 2, Last: 2}
	require.NoError(t, f.Attack(h.Address(), 1, nil, 0))
	require.Equal(t, len(f.lies())-2, counted(t, h, "messages_refused"), "a commit beyond the log may be true, and this log has that other past")
	require.NoError(t, g.Barrier(t.Context()))
}
