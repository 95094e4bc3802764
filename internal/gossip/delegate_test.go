package gossip

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/memberlist"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/obs"
)

// offline is a node without a network: tests take the place of memberlist.
func offline(id int64) (*Gossip, *view) {
	v := &view{reports: map[int64]map[replicaKey]*arion.ReplicaReport{}, alive: map[int64]bool{}}
	g := &Gossip{log: obs.Discard(), metrics: newMetrics(nil), opts: Options{
		Endpoint: &arion.NodeEndpoint{NodeID: id, Boot: 1}, OnMember: v.onMember, OnReport: v.onReport, Nodes: new(admission.Nodes),
	}}
	g.reports.init(id, 1, &g.members)
	g.queue = &memberlist.TransmitLimitedQueue{NumNodes: g.members.count, RetransmitMult: 1}
	return g, v
}

func peerNode(id, boot int64) *memberlist.Node {
	return &memberlist.Node{Name: memberName(id, boot), Addr: net.IPv4(10, 0, 0, byte(id)), Meta: appendEndpoint(nil, &arion.NodeEndpoint{NodeID: id, Boot: boot})}
}

func (g *Gossip) packets() [][]byte { return (*delegate)(g).GetBroadcasts(0, 1<<20) }

// Packets and states arrive late, twice, out of order or by way of others. No node is ever told an
// older term than it knows, and one exchange with the origin tells the truth.
func TestReportsThroughABadNetwork(t *testing.T) {
	for seed := range uint64(20) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		var nodes [3]*Gossip
		var views [3]*view
		for i := range nodes {
			nodes[i], views[i] = offline(int64(i + 1))
		}
		var underWay []func(*delegate)
		var truth []*arion.ReplicaReport
		for term := range int64(60) {
			truth = []*arion.ReplicaReport{report(1, 0, 1, term, 1), report(2, rnd.Int32N(4), 1, term, 1)}
			nodes[0].SetReports(truth)
			from := nodes[rnd.IntN(3)]
			state := (*delegate)(from).LocalState(false)
			underWay = append(underWay, func(d *delegate) { d.MergeRemoteState(state, false) })
			for _, packet := range from.packets() {
				underWay = append(underWay, func(d *delegate) { d.NotifyMsg(packet) })
			}
			for to := 1; to < 3; to++ {
				before := views[to].term(1, 1, 0, 1)
				underWay[max(0, len(underWay)-1-rnd.IntN(12))]((*delegate)(nodes[to]))
				require.GreaterOrEqual(t, views[to].term(1, 1, 0, 1), before, "seed %d", seed)
			}
		}
		(*delegate)(nodes[1]).MergeRemoteState((*delegate)(nodes[0]).LocalState(false), false)
		require.ElementsMatch(t, truth, slices.Collect(maps.Values(views[1].reports[1])))
		require.Equal(t, len(truth), nodes[1].reports.others, "the count behind the bound on memory")
	}
}

func TestOnlyNewsIsBroadcast(t *testing.T) {
	origin, _ := offline(1)
	carrier, _ := offline(2)
	origin.SetReports([]*arion.ReplicaReport{report(1, 0, 1, 1, 1)})
	origin.SetReports([]*arion.ReplicaReport{report(1, 0, 1, 2, 1)})
	packets := origin.packets()
	require.Len(t, packets, 1, "the second report replaces the first")
	for _, passedOn := range []int{1, 0} {
		(*delegate)(carrier).NotifyMsg(packets[0])
		require.Len(t, carrier.packets(), passedOn)
	}
	grown := report(1, 0, 1, 2, 1)
	grown.AppliedIndex, grown.SizeBytes = 100, 100
	origin.SetReports([]*arion.ReplicaReport{grown})
	require.Empty(t, origin.packets())
}

func TestDeathOfAnEarlierBootIsIgnored(t *testing.T) {
	g, v := offline(1)
	(*events)(g).NotifyJoin(peerNode(2, 1))
	(*events)(g).NotifyJoin(peerNode(2, 2))
	(*delegate)(g).NotifyMsg(delta{2, 2, 1, report(1, 0, 1, 1, 1)}.encode())
	require.True(t, g.opts.Nodes.Know(netip.MustParseAddr("10.0.0.2")))
	for boot, lives := range []bool{true, true, false} {
		(*events)(g).NotifyLeave(peerNode(2, int64(boot)))
		reported := false
		g.EachReport(func(int64, *arion.ReplicaReport) { reported = true })
		require.Equal(t, []bool{lives, lives}, []bool{v.alive[2], reported}, "boot %d has died", boot)
	}
}

func TestWhoMayBeAMember(t *testing.T) {
	g, _ := offline(1)
	admit, impostor := (*alive)(g).NotifyAlive, peerNode(2, 1)
	impostor.Name = memberName(3, 1)
	for _, n := range []*memberlist.Node{impostor, peerNode(0, 1), {Name: "consul"}} {
		require.ErrorIs(t, admit(n), errMalformed)
	}
	for id := range int64(maxOrigins) {
		g.members.put(&arion.NodeEndpoint{NodeID: id + 1}, "", true)
	}
	require.Error(t, admit(peerNode(maxOrigins+1, 1)))
	require.NoError(t, admit(peerNode(7, 2)), "a restart needs no room")
	(*events)(g).NotifyLeave(peerNode(7, 2))
	require.NoError(t, admit(peerNode(maxOrigins+1, 1)))
}

func TestFloodOfReportsIsBounded(t *testing.T) {
	g, _ := offline(1)
	for i := range int64(maxQueuedDeltas + 2*maxOrigins) {
		(*delegate)(g).NotifyMsg(delta{2 + i%(maxOrigins+100), 1, 1, report(1, 0, i, 1, 1)}.encode())
	}
	require.LessOrEqual(t, g.queue.NumQueued(), maxQueuedDeltas)
	require.Len(t, g.reports.lives, maxOrigins)
}

func TestCutStateChangesNothing(t *testing.T) {
	g, v := offline(1)
	one := []*arion.ReplicaReport{report(1, 0, 1, 1, 1)}
	state := encodeState([]origin{{2, 1, 1, one}, {3, 1, 1, one}})
	for n := range state {
		(*delegate)(g).MergeRemoteState(state[:n], false)
	}
	require.Empty(t, v.reports)
}

func TestKeyRotation(t *testing.T) {
	old, next := bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 32)
	g, _ := offline(1)
	g.ring, _ = memberlist.NewKeyring(nil, old)
	for _, keys := range [][][]byte{{old, next}, {next, old}, {next}} {
		for _, file := range [][][]byte{keys, nil, {old[:5]}} { // then one that is being written, and a damaged one
			g.opts.Keys = func() [][]byte { return file }
			g.rekey()
			require.Equal(t, keys, g.ring.GetKeys())
		}
	}
}

// Without keys anybody can become a member, and is then asked for its state.
func TestAnswersAreCheckedLikeRequests(t *testing.T) {
	header := func(nodes string) string {
		return "\x06\x83\xa4Join\xc2\xa5Nodes" + nodes + "\xacUserStateLen\x00" + strings.Repeat("x", 6000)
	}
	for answer, ok := range map[string]bool{
		header("\x01"): true, "\x02ack": true,
		header("\xce\x00\x0f\x00\x00"): false, "\x09compressed": false,
	} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			go func() { _, _ = far.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(answer))), answer...)) }()
			s := (&transport{budget: admission.NewBudget(maxArriving)}).stream(near, true)
			_, err := s.Read(make([]byte, 1))
			require.Equal(t, ok, err == nil, "%.20q: %v", answer, err)
			require.NoError(t, s.Close())
			require.Zero(t, s.t.budget.Used())
		})
	}
}

// join exchanges states as memberlist does: each side sends its own before it merges the other's.
func join(newcomer, seed *Gossip) {
	sent, answer := (*delegate)(newcomer).LocalState(true), (*delegate)(seed).LocalState(true)
	(*delegate)(seed).MergeRemoteState(sent, true)
	(*delegate)(newcomer).MergeRemoteState(answer, true)
}

// Servers forward requests by these reports, and the periodic exchange comes too late for a client.
func TestLeaderIsKnownInWhateverOrderNodesJoin(t *testing.T) {
	// a and b join through the seed; at e, a is elected.
	for _, order := range []string{"abe", "aeb", "bae", "bea", "eab", "eba"} {
		seed, _ := offline(1)
		a, _ := offline(2)
		b, seenByB := offline(3)
		a.SetReports([]*arion.ReplicaReport{report(1, 0, 1, 1, 0)})
		members := []*Gossip{seed}
		for _, step := range order {
			if newcomer := map[rune]*Gossip{'a': a, 'b': b}[step]; newcomer != nil {
				join(newcomer, seed)
				members = append(members, newcomer)
			} else {
				a.SetReports([]*arion.ReplicaReport{report(1, 0, 1, 2, 1)})
			}
			// Packets go only by way of the seed, as they do while a and b have not heard of each other.
			for _, hop := range [][2]*Gossip{{a, seed}, {seed, b}} {
				for _, packet := range hop[0].packets() {
					if slices.Contains(members, hop[0]) && slices.Contains(members, hop[1]) {
						(*delegate)(hop[1]).NotifyMsg(packet)
					}
				}
			}
		}
		assert.EqualValues(t, 2, seenByB.term(2, 1, 0, 1), order)
	}
}

// News of a death takes a moment to spread. A peer that lacks it still passes the dead node's reports
// on, and they would then circulate for ever and direct requests to that node.
func TestReportsOfADeadNodeDoNotComeBack(t *testing.T) {
	r := report(1, 0, 1, 1, 1)
	for name, tc := range map[string]struct {
		then  func(*Gossip)
		shown bool
	}{
		"it stays dead":                               {func(*Gossip) {}, false},
		"it was a false alarm":                        {func(g *Gossip) { (*events)(g).NotifyJoin(peerNode(2, 1)) }, true},
		"its next boot reports before it is a member": {func(g *Gossip) { (*delegate)(g).NotifyMsg(delta{2, 2, 1, r}.encode()) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			g, _ := offline(1)
			(*events)(g).NotifyJoin(peerNode(2, 1))
			(*events)(g).NotifyLeave(peerNode(2, 1))
			(*delegate)(g).MergeRemoteState(encodeState([]origin{{2, 1, 1, []*arion.ReplicaReport{r}}}, delta{2, 1, 2, r}), false)
			tc.then(g)

			shown := false
			g.EachReport(func(int64, *arion.ReplicaReport) { shown = true })
			assert.Equal(t, tc.shown, shown)
			newcomer, told := offline(3)
			join(newcomer, g)
			assert.Equal(t, tc.shown, len(told.reports[2]) > 0, "passed on")
		})
	}
}

// A server goes on serving for a moment after it has said goodbye.
func TestNodeThatHasLeftStillSeesItsOwnReports(t *testing.T) {
	g, _ := offline(1)
	g.SetReports([]*arion.ReplicaReport{report(1, 0, 1, 1, 1)})
	(*events)(g).NotifyJoin(peerNode(1, 1))
	(*events)(g).NotifyLeave(peerNode(1, 1))
	var nodes []int64
	g.EachReport(func(node int64, _ *arion.ReplicaReport) { nodes = append(nodes, node) })
	require.Equal(t, []int64{1}, nodes)
}
