package nodesync

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

func TestCertificateBelongsToOneNode(t *testing.T) {
	for name, tc := range map[string]struct {
		node, at  int64
		cert      string
		firstRuns bool
		refusal   string
	}{
		"the same":                           {node: 1, at: 1, cert: "one"},
		"none, while the cluster moves over": {node: 1, at: 1},
		"another":                            {node: 1, at: 1, cert: "two", refusal: "install its original certificate"},
		"a second node with its own":         {node: 2, at: 2, cert: "two"},
		"a second node with the same":        {node: 2, at: 2, cert: "one", refusal: "belongs to the server at"},
		"a new disk at its address":          {node: 2, at: 1, cert: "one"},
		"one that only claims its address":   {node: 2, at: 1, cert: "one", firstRuns: true, refusal: "belongs to the server at"},
	} {
		l := newLeader(t, 0)
		l.Sync(l.Context(), metatest.SyncOf(1, "c", nil), l.Time, "one")
		if tc.firstRuns {
			l.Answer = metatest.StatusOf(metatest.Address(1), 1, 1)
		}
		q, before := metatest.SyncOf(tc.node, "c", nil), l.Catalog.Nodes()
		q.Node.RPCAddress = metatest.Address(tc.at)
		r := l.Sync(l.Context(), q, l.Time, tc.cert)
		require.Equal(t, tc.refusal == "", r.Err.Code() == code.OK, name)
		require.Equal(t, "one", l.Catalog.Node(1).Cert, name)
		if tc.refusal != "" {
			require.Contains(t, r.Hint, tc.refusal, name)
			require.Equal(t, before, l.Catalog.Nodes(), name)
			require.Equal(t, map[string]string{q.Node.RPCAddress: r.Hint}, l.Tracker.WrongCertificates(), name)
			require.Empty(t, l.Tracker.Refusals(), "%s: a server that has not proven who it is changes nothing", name)
		} else {
			require.Empty(t, l.Tracker.WrongCertificates(), name)
		}
	}
}

// A log that is shorter than last time is a request that was late, or a machine that was put back with its memory.
func TestOnlyTheNodeCanSayWhyItsLogWentBack(t *testing.T) {
	for name, tc := range map[string]struct {
		says     int64 // its log ends here now; 0: no answer
		want     code.Code
		outdated bool
	}{"late": {200, code.OK, false}, "put back": {160, code.OK, true}, "silent": {0, code.Timeout, false}} {
		l := newLeader(t, 0)
		at := func(log int64) *arion.SyncResponse {
			q := metatest.SyncOf(1, "c", nil)
			q.Node.Life, q.Log, q.Lives = 5, log, []*arion.NodeLife{{Number: 5}}
			return l.Sync(l.Context(), q, l.Time, "")
		}
		at(100)
		l.Create("a", 1)
		at(200)
		l.Answer = func(addr, name string, arg, result frame.Message) error {
			err := metatest.StatusOf(addr, 1, min(tc.says, 5))(addr, name, arg, result)
			result.(*arion.StatusResponse).Log = tc.says
			return err
		}
		require.Equal(t, tc.want, at(150).Err.Code(), name)
		require.Equal(t, tc.outdated, l.Catalog.Shard(1, 0).Replicas[0].Outdated, name)
	}
}

// A meta server that was put back with its memory would reach the node's version in the same era, with other content.
func TestNodeThatIsAheadStaysRefused(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	q := metatest.SyncOf(1, "c", &arion.CatalogPosition{ClusterID: l.Catalog.Settings.ClusterID, Era: l.Catalog.Position().Era, Version: int64(l.Catalog.Version) + 1})
	require.Equal(t, code.InconsistentState, l.Sync(l.Context(), q, l.Time, "").Err.Code())
	l.Must(&catalog.RenameTable{OldName: "a", NewName: "b"})
	require.Equal(t, code.InconsistentState, l.Sync(l.Context(), q, l.Time, "").Err.Code())
}

// An operator may forget a dead node just as it starts again.
func TestNodeThatIsForgottenWhileItRegistersTriesAgain(t *testing.T) {
	l := newLeader(t, 0)
	l.Group = metatest.Followed{Fake: l.Fake, By: &catalog.ForgetNode{NodeID: 1}}
	require.NotPanics(t, func() {
		require.Equal(t, code.TryAgain, l.Sync(l.Context(), metatest.SyncOf(1, "c", nil), l.Time, "").Err.Code())
	})
	require.Equal(t, code.OK, l.Sync(l.Context(), metatest.SyncOf(1, "c", nil), l.Time, "").Err.Code())
}

// livedSync is the SYNC of node 1 at a position of its log. The last of its lives is the present one.
func livedSync(log int64, lives ...*arion.NodeLife) *arion.SyncRequest {
	q := metatest.SyncOf(1, "c", nil)
	q.Node.Life, q.Log, q.Lives = lives[len(lives)-1].Number, log, lives
	return q
}

// A thousand nodes sync every second. That must cost neither a log entry nor a call.
func TestUsualSyncCostsNothing(t *testing.T) {
	l := newLeader(t, 0)
	for _, log := range []int64{10, 10, 20} {
		l.Time = l.Time.Add(time.Second)
		require.Equal(t, code.OK, l.Sync(l.Context(), livedSync(log, &arion.NodeLife{Number: 5}), l.Time, "").Err.Code())
	}
	require.Len(t, l.Proposed, 1, "the registration")
	require.Empty(t, l.Calls)
}

// A restart must continue from the last position that was heard of, whether that is still in this
// leader's memory or only a former leader has recorded it.
func TestRestartIsJudgedByTheLatestKnownPosition(t *testing.T) {
	first := &arion.NodeLife{Number: 5}
	for name, hear := range map[string]func(*leader){
		"tracker": func(l *leader) { l.Sync(l.Context(), livedSync(200, first), l.Time, "") },
		"catalog": func(l *leader) {
			l.Must(&catalog.NotePositions{Positions: map[int64]identity.Position{1: {Life: 5, Log: 200}}})
		},
	} {
		for from, outdated := range map[int64]bool{199: true, 200: false} {
			l := newLeader(t, 0)
			l.Sync(l.Context(), livedSync(100, first), l.Time, "")
			l.CreateShards([]int64{1})
			hear(l)

			r := l.Sync(l.Context(), livedSync(900, first, &arion.NodeLife{Number: 6, Log: from}), l.Time, "")
			require.Equal(t, outdated, r.Replicas[0].Outdated, "%s, restarted at %d", name, from)
		}
	}
}

// Two machines that boot from one image find nobody at the old address, so both pass that check.
func TestOfTwoCopiesThatStartTogetherOneRegisters(t *testing.T) {
	l, first := newLeader(t, 0), &arion.NodeLife{Number: 5}
	l.Sync(l.Context(), livedSync(100, first), l.Time, "")
	start := func(life int64) code.Code {
		q := livedSync(100, first, &arion.NodeLife{Number: life, Log: 100})
		q.Node.RPCAddress = metatest.Address(life)
		return l.Sync(l.Context(), q, l.Time, "").Err.Code()
	}

	l.BeforeNextProposal(func() { require.Equal(t, code.OK, start(6)) })
	require.Equal(t, code.InvalidState, start(7))
	require.Equal(t, metatest.Address(6), l.Catalog.Node(1).RPCAddress)
}

// Where addresses are handed out anew at each start, another node may answer at the old one.
func TestOtherNodeAtTheOldAddressIsNoSecondLife(t *testing.T) {
	l, q := newLeader(t, 1), metatest.SyncOf(1, "c", nil)
	q.Node.RPCAddress, q.Node.Life = metatest.Address(2), 6
	l.Answer = metatest.StatusOf(metatest.Address(1), 9, 5)
	require.Equal(t, code.OK, l.Sync(l.Context(), q, l.Time, "").Err.Code())
	require.Equal(t, metatest.Address(2), l.Catalog.Node(1).RPCAddress)
}

func TestWhatANodeSaysOfItselfReachesTheCatalog(t *testing.T) {
	l, q := newLeader(t, 0), metatest.SyncOf(1, "c", nil)
	q.Log, q.Node = 7, &arion.NodeEndpoint{
		NodeID: 1, Role: arion.NodeRole_REPLICA, Boot: 2, Life: 3, ReleaseLevel: 4,
		RPCAddress: "h:1", RaftAddress: "h:2", GossipAddress: "h:3", Version: "v", Zone: "z",
	}
	l.Sync(l.Context(), q, l.Time, "")
	require.Equal(t, &catalog.Node{
		ID: 1, Boot: 2, Position: identity.Position{Life: 3, Log: 7}, ReleaseLevel: 4, State: catalog.NodeActive, RegisteredUnixSec: l.Time.Unix(),
		RPCAddress: "h:1", RaftAddress: "h:2", GossipAddress: "h:3", Version: "v", Zone: "z",
	}, l.Catalog.Node(1))
}
