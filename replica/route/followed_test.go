package route_test

import (
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// startTogether starts calls at once, and waits for them.
func startTogether(n *gatetest.Node, calls ...*route.Call) {
	var running sync.WaitGroup
	running.Add(len(calls))
	for _, c := range calls {
		c.Deadline = time.Now().Add(gatetest.Patience)
		c.Done = func(*route.Call) { running.Done() }
	}
	n.Router.Start(calls...)
	running.Wait()
}

func TestWritesStartedTogetherTakeOneEntryInEachShard(t *testing.T) {
	gatetest.Virtual(t, gatetest.Options{Shards: 4}, func(t *testing.T, n *gatetest.Node) {
		var puts []*route.Call
		for i := range 100 {
			puts = append(puts, gatetest.PutCall("root", strconv.Itoa(i), "v"))
		}
		synctest.Wait()
		began := time.Now()
		startTogether(n, append(puts, gatetest.GetCall("root", "0"))...)
		require.Zero(t, time.Since(began), "no shard waits for a further write")

		entries := map[[2]uint64]bool{} // by shard and version
		for _, c := range puts {
			require.NoError(t, c.Err)
			slot, _ := c.Write.Place().Slot()
			shard := n.Router.ShardAt(gatetest.Table, slot)
			entries[[2]uint64{uint64(shard.Slots.From), c.Outcome.Version}] = true
		}
		require.Len(t, entries, 4)
	})
}

// refusingPeers play a leader that notes the marks of each call's attempts. It makes the router retry once.
type refusingPeers struct {
	route.Peers
	t     *testing.T
	links []*refusingLink
}

func (p *refusingPeers) NewLink(r route.Receiver) route.Link {
	l := &refusingLink{t: p.t, to: r}
	p.links = append(p.links, l)
	return l
}

type refusingLink struct {
	t        *testing.T
	to       route.Receiver
	followed []bool
}

func (l *refusingLink) Send(_ string, request []byte, _ time.Duration) {
	head, err := route.HeadOf(request)
	assert.NoError(l.t, err)
	l.followed = append(l.followed, head.Followed)
	if len(l.followed) == 1 {
		l.to.Receive(nil, kv.ErrNotLeader)
	} else {
		l.to.Receive(nil, kv.ErrDenied)
	}
}

func TestOnlyFirstAttemptsAreForwardedAsFollowed(t *testing.T) {
	peers := &refusingPeers{Peers: newMetas(t), t: t}
	o := gatetest.Options{Follows: true, Peers: peers}
	gatetest.Virtual(t, o, func(t *testing.T, n *gatetest.Node) {
		n.SetLeader("127.0.0.1:1")
		startTogether(n, gatetest.PutCall("root", "a", "v"), gatetest.PutCall("root", "b", "v"))
		require.Len(t, peers.links, 2)
		require.Equal(t, []bool{true, false}, peers.links[0].followed)
		require.Equal(t, []bool{false, false}, peers.links[1].followed)
	})
}
