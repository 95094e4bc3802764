package aerospike

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/route"
)

func TestPlanCoversEachPartitionOnce(t *testing.T) {
	two := func(end, begin uint32) plan {
		return plan{{Peer{NodeID: 1}, []key.Slots{{From: begin, To: key.SlotCount}}}, {Peer{NodeID: 2}, []key.Slots{{To: end}}}}
	}
	require.False(t, two(16, 32).complete(), "a shard without a leader")
	require.False(t, two(32, 16).complete(), "one with two")
	p := two(17, 17)
	require.True(t, p.complete())
	require.Equal(t, []byte{0, 0, 1, 0}, p.partitionsOf(2))
	require.Len(t, p.partitionsOf(1), 2*(aerospike.Partitions-2))
	require.Empty(t, p.partitionsOf(3))
}

func TestFirstPlanIsKept(t *testing.T) {
	p := plans{texts: map[planID]string{}}
	require.Empty(t, p.keep(planID{}, ""))
	require.Equal(t, "a", p.keep(planID{}, "a"))
	require.Equal(t, "a", p.keep(planID{}, "b"))
	for i := range uint64(maxPlans) {
		p.keep(planID{"n", i}, "c")
	}
	require.Len(t, p.texts, maxPlans)
}

// planOfThree gives the slots below cut to node 1, and the others to node 3.
func planOfThree(cut uint32) plan {
	return plan{{Peer{1, "1"}, []key.Slots{{To: cut}}}, {Peer: Peer{2, "2"}}, {Peer{3, "3"}, []key.Slots{{From: cut, To: key.SlotCount}}}}
}

// keeper makes a peer that takes offers as a server does.
func (p *fakePeers) keeper(address string) *plans {
	s := &session{front: &Front{plans: plans{texts: map[planID]string{}}}}
	p.restart(address, func(command string) string { return s.takePlan(nil, new(parseQuestion(command))) })
	return &s.front.plans
}

// Each of three nodes has no plan yet, the proposed one, or another.
func TestPlanNeedsTheConsentOfAllItsNodes(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		nodes, s := []*plans{p.keeper("1"), &p.plans, p.keeper("3")}, &session{front: p.Front}
		ours, theirs := asJSON(planOfThree(16)), asJSON(planOfThree(32))
		texts := []string{"", ours, theirs}
		for n := range uint64(27) {
			id, before := planID{"t", n}, []string{texts[n%3], texts[n/3%3], texts[n/9]}
			for i, node := range nodes {
				node.keep(id, before[i])
			}
			objector := slices.Index(before, theirs)
			require.Equal(t, objector < 0, s.propose(id, ours) != nil, before)
			for i, node := range nodes {
				learned := "" // the offer stops at the first objection
				if objector < 0 || i < objector {
					learned = ours
				} else if node == &p.plans {
					learned = theirs
				}
				require.Equal(t, cmp.Or(before[i], learned), node.keep(id, ""), "node %d of %q", i+1, before)
			}
		}
	})
}

func TestFailureOfANodeIsNoConsent(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		s, text := &session{front: p.Front}, asJSON(planOfThree(16))
		p.keeper("3")
		for _, answer := range []func(string) string{nil, saying(silence), saying(""), saying("ERROR:81:not allowed")} {
			p.restart("1", answer)
			require.Nil(t, s.propose(planID{"t", 1}, text))
			require.Empty(t, p.plans.texts, "nor is it a plan")
		}
		p.keeper("1")
		require.Nil(t, s.propose(planID{"t", 1}, asJSON(planOfThree(16)[1:])), "it leaves slots out")
		require.NotNil(t, s.propose(planID{"t", 1}, text), "although the kept connection is from before the restart")
	})
}

func TestAgreementWaitsForANodeButNotForEver(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		s, m, began := &session{front: p.Front}, inSet("s").asJob(-1), time.Now()
		p.plans.keep(planID{"t", math.MaxUint64}, asJSON(planOfThree(16)))
		p.keeper("1")
		_, code := s.agree(m.Fields)
		require.Equal(t, aerospike.Unavailable, code)
		require.Equal(t, route.RetryTimeout, time.Since(began))

		time.AfterFunc(time.Second+1, func() { p.keeper("3") })
		got, code := s.agree(m.Fields)
		require.Zero(t, code)
		require.Equal(t, planOfThree(16), got)
	})
}

func TestMalformedOffersAreNotKept(t *testing.T) {
	s := &session{front: &Front{plans: plans{texts: map[planID]string{}}}}
	offer := func(change string) string {
		return s.takePlan(nil, new(parseQuestion(offerPlan+":namespace=t;id=1;plan=[];"+change)))
	}
	longest := strings.Repeat("x", maxPlanBytes)
	for _, mistake := range []string{"id=", "id=x", "id=18446744073709551616", "namespace=" + longest[:32], "plan=x" + longest} {
		require.Regexp(t, "^ERROR:4:", offer(mistake))
	}
	require.Empty(t, s.front.plans.texts)
	require.Equal(t, longest, offer("plan="+longest))
	require.Equal(t, "[]", offer("namespace=u"), "ids are those of one namespace")
}

func TestSurveyOfLeaders(t *testing.T) {
	leader, follower := pair(t)
	for _, s := range []*server{leader, follower} {
		one, _ := s.detached()
		var p plan
		s.Await("both answers", func() bool { p, _ = one.survey("t"); return len(p) == 2 })
		require.True(t, p.complete())
		require.Less(t, p[0].NodeID, p[1].NodeID, "proposers that went in different orders could each bind some nodes")
		require.Empty(t, p.partitionsOf(follower.self.NodeID))
	}
	follower.setPeers()
	one, _ := follower.detached()
	p, known := one.survey("t")
	require.True(t, known && !p.complete(), "a namespace without leaders is waited for")
}
