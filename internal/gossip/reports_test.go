package gossip

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

// In whatever order messages arrive, a node knows what it would know had they come as they were sent.
func TestOrderOfArrivalDoesNotMatter(t *testing.T) {
	for seed := range uint64(100) {
		rnd, want := rand.New(rand.NewPCG(seed, 0)), map[int32]*arion.ReplicaReport{}
		var s reports
		s.init(1, 1, new(members))
		var messages []func()
		for step := range int64(16) {
			boot, seq, r := 1+step/8, uint64(1+step%8), report(1, rnd.Int32N(4), 1, step, 1)
			full := rnd.IntN(4) == 0
			if full || seq == 1 {
				clear(want)
			}
			if want[r.Shard] = r; full {
				messages = append(messages, func() { s.takeFull(origin{2, boot, seq, []*arion.ReplicaReport{r}}) })
			} else {
				messages = append(messages, func() { s.takeDelta(delta{2, boot, seq, r}) })
			}
		}
		for _, i := range rnd.Perm(2 * len(messages)) {
			messages[i/2]()
		}
		require.ElementsMatch(t, slices.Collect(maps.Values(want)), s.of(2), "seed %d", seed)
		s.forget(2, 2)
		require.Zero(t, s.others)
	}
}

func TestWhichChangesTravelAtOnce(t *testing.T) {
	for want, changes := range [][]*arion.ReplicaReport{
		{{}, {LeaseValid: true}, {AppliedIndex: 1}, {SizeBytes: 1}},
		{{State: 1}, {Term: 1}, {LeaderReplicaID: 1}, {EndSlot: 1}, {ReplicaID: 1}, {Shard: 1}, {TableID: 1}},
	} {
		for _, r := range changes {
			g, _ := offline(1)
			g.reports.setOwn([]*arion.ReplicaReport{{}})
			g.SetReports([]*arion.ReplicaReport{r})
			require.Len(t, g.packets(), want, r)
			require.Equal(t, []*arion.ReplicaReport{r}, g.reports.state()[0].reports)
		}
	}
}

func TestKnownReplicasStayCurrentAtTheLimit(t *testing.T) {
	var s reports
	s.init(1, 1, new(members))
	s.others = maxStateReports - 1
	both := []*arion.ReplicaReport{report(1, 0, 1, 1, 1), report(1, 1, 1, 1, 1)}
	require.True(t, s.takeDelta(delta{2, 1, 1, both[0]}))
	require.False(t, s.takeDelta(delta{2, 1, 2, both[1]}))
	require.False(t, s.takeFull(origin{2, 1, 2, both}))
	require.True(t, s.takeDelta(delta{2, 1, 3, both[0]}))
	require.True(t, s.takeFull(origin{2, 1, 4, both[1:]}))
	require.True(t, s.takeDelta(delta{2, 2, 1, both[0]}), "a restart frees what the node had")
}

func TestJoinSpreadsOnlyTheNewcomersOwnReports(t *testing.T) {
	g, _ := offline(1)
	r := report(1, 0, 1, 1, 1)
	state := encodeState([]origin{{2, 1, 1, []*arion.ReplicaReport{r}}, {3, 1, 1, []*arion.ReplicaReport{r}}})
	(*delegate)(g).MergeRemoteState(state, false)
	require.Empty(t, g.packets())
	(*delegate)(g).MergeRemoteState(state, true)
	require.Equal(t, [][]byte{delta{2, 1, 1, r}.encode()}, g.packets())
	require.Empty(t, g.reports.laterDeltas())
}

func TestStateForANewcomerStaysReadable(t *testing.T) {
	g, _ := offline(1)
	for i := range int64(maxQueuedDeltas + 1) {
		g.reports.takeDelta(delta{2 + i%2, 1, 1, report(1, 0, i, 1, 1)})
	}
	_, later, err := decodeState((*delegate)(g).LocalState(true))
	require.NoError(t, err)
	require.Len(t, later, maxQueuedDeltas)
}

// A full set replaces all that the callback knew of a node. One that was overtaken by a delta
// must not take the callback back to a former leader.
func TestLateFullSetIsReportedWithTheNewerDeltas(t *testing.T) {
	g, told := offline(1)
	old, current := report(1, 0, 1, 1, 1), report(1, 0, 1, 2, 3)
	(*delegate)(g).NotifyMsg(delta{2, 1, 6, current}.encode())
	(*delegate)(g).MergeRemoteState(encodeState([]origin{{2, 1, 5, []*arion.ReplicaReport{old}}}), false)

	require.EqualValues(t, 2, told.term(2, 1, 0, 1))
	require.Equal(t, origin{2, 1, 5, []*arion.ReplicaReport{old}}, g.reports.state()[1], "it is passed on as it came")
}

// When a node dies, many shards elect at once. No report may displace that of another replica.
func TestEveryChangedReplicaIsBroadcast(t *testing.T) {
	g, _ := offline(1)
	var all []*arion.ReplicaReport
	for i := range int32(400) { // several packets, and names such as 1.11 and 11.1
		all = append(all, report(i/20, i%20, 1, 1, 1))
	}
	g.SetReports(all)
	other, told := offline(2)
	for _, packet := range g.packets() {
		(*delegate)(other).NotifyMsg(packet)
	}
	require.Len(t, told.reports[1], len(all))
}

func TestStateOfAThousandNodesFits(t *testing.T) {
	const nodes, replicasEach = 1000, 300
	var sender, receiver reports
	sender.init(1, 1, new(members))
	receiver.init(2, 1, new(members))
	own := make([]*arion.ReplicaReport, replicasEach)
	for i := range own {
		own[i] = report(10000, int32(i), 1000, 1000, 3)
		own[i].AppliedIndex, own[i].SizeBytes = 1<<32, 16<<30
	}
	for node := range int64(nodes) {
		require.True(t, sender.takeFull(origin{1<<62 + node, 100, 1 << 20, own}))
	}
	state := encodeState(sender.state())
	require.Less(t, len(state), maxMessage)
	origins, _, err := decodeState(state)
	require.NoError(t, err)
	for _, o := range origins {
		require.True(t, receiver.takeFull(o))
	}
	require.Equal(t, nodes*replicasEach, receiver.others)
}
