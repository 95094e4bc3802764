package raft

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/test/memnet"
)

// stranger writes bytes to the port of a node.
type stranger struct {
	node *node
	link *memnet.Host
	// replica is 1 of group 9, which has just joined. lines is what the node has logged.
	replica *member
	lines   *logtest.Hook
}

func (c *cluster) strangerAt(n *node) *stranger {
	return &stranger{node: n, link: c.net.Host(netip.MustParseAddr("10.0.0.99"))}
}

func withStranger(t *testing.T, test func(*testing.T, *stranger)) {
	t.Helper()
	log, lines := logtest.NewNullLogger()
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		s := c.strangerAt(c.nodes[0])
		s.replica, s.lines = s.node.start(Spec{ShardID: 9, Join: true}), lines
		lines.Reset()
		test(t, s)
		limits := s.node.port.limits
		s.node.close()
		require.Zero(t, limits.budget.Used())
		require.Zero(t, limits.conns.Open())
	}, func(o *Options) { o.Log = logrus.NewEntry(log) })
}

// connect opens a connection, sends the bytes and waits until they are dealt with.
func (s *stranger) connect(first ...[]byte) net.Conn {
	t := s.node.c.t
	c, err := s.link.Dial(t.Context(), "tcp", s.node.Address())
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	_, _ = c.Write(slices.Concat(first...)) // the node may have closed already
	synctest.Wait()
	return c
}

// open counts the connections that the node has.
func (s *stranger) open() int {
	synctest.Wait()
	return s.node.port.limits.conns.Open()
}

// hello is all that precedes the messages or the snapshot.
func (s *stranger) hello(kind byte) []byte {
	return slices.Clip(append(appendHello(nil, kind, s.node.options.deploymentID(), 0), framed([]byte(NodeTarget(2)))...))
}

// framed does not use the code that it tests.
func framed(body []byte) []byte {
	head := binary.BigEndian.AppendUint32(nil, uint32(len(body)))
	return append(binary.BigEndian.AppendUint32(head, crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))), body...)
}

func frameOf(messages ...proto.Message) []byte {
	var body []byte
	for i := range messages {
		body = messages[i].AppendTo(body)
	}
	return framed(body)
}

// toReplica addresses a message to the replica of withStranger.
func toReplica(m proto.Message) proto.Message {
	m.ShardID, m.From, m.To = 9, 2, 1
	return m
}

func heartbeatOf(term uint64) proto.Message {
	return toReplica(proto.Message{Kind: proto.MsgHeartbeat, Term: term})
}

// Many groups share a connection, and one of them must not disturb the rest.
func TestRefusedMessageIsDroppedAlone(t *testing.T) {
	withStranger(t, func(t *testing.T, s *stranger) {
		elsewhere := heartbeatOf(9)
		elsewhere.To = 3
		s.connect(s.hello(kindMessages), frameOf(heartbeatOf(0), elsewhere, heartbeatOf(4)))
		require.EqualValues(t, 4, s.replica.term.Load())
		require.Equal(t, 1, s.open())
		require.Equal(t, 1, s.node.counted("messages_refused"), "a correct peer may be late to hear that a replica has gone")
	})
}

func TestMessagesBeforeABadFrameTakeEffect(t *testing.T) {
	withStranger(t, func(t *testing.T, s *stranger) {
		s.connect(s.hello(kindMessages), frameOf(heartbeatOf(4)), framed([]byte("no message")))
		require.Zero(t, s.open())
		stored, _ := s.node.wal.Describe(9, 1)
		require.EqualValues(t, 4, stored.State.Term)
	})
}

func TestNoChangedOrCutFrameIsDelivered(t *testing.T) {
	withStranger(t, func(t *testing.T, s *stranger) {
		whole := frameOf(heartbeatOf(4))
		for at := range whole {
			s.connect(s.hello(kindMessages), whole[:at]).Close()
		}
		require.Zero(t, s.open())
		require.Zero(t, s.node.counted("bad_connections"), "a peer may die at any moment")
		for at := 4; at < len(whole); at++ {
			changed := bytes.Clone(whole)
			changed[at] ^= 1
			s.connect(s.hello(kindMessages), changed, whole)
		}
		require.Zero(t, s.open())
		require.Zero(t, s.replica.term.Load())
		require.Equal(t, len(whole)-4, s.node.counted("bad_connections"))
	})
}

func TestHowLongAPeerIsKept(t *testing.T) {
	withStranger(t, func(t *testing.T, s *stranger) {
		s.replica.stop() // its ticks would take most of the time
		hello := s.hello(kindMessages)
		announce := func(n uint64) []byte { return binary.BigEndian.AppendUint64(hello, n<<32) }
		for name, tc := range map[string]struct {
			sent []byte
			kept time.Duration
		}{
			"half a hello":         {[]byte(wireMagic), ioTimeout},
			"between frames":       {hello, idleTimeout},
			"in the largest frame": {announce(maxFrame), ioTimeout},
			"in a larger one":      {announce(maxFrame + 1), 0},
			"an empty frame":       {announce(0), 0},
			"HTTP":                 {[]byte("GET / HTTP/1.1\r\nHost: raft\r\n\r\n"), 0},
			"another cluster":      {appendHello(nil, kindMessages, 1, 0), 0},
			"nameless":             {slices.Concat(hello[:helloLen], framed([]byte("nobody"))), 0},
			"no snapshot":          {append(s.hello(kindSnapshots), frameOf(heartbeatOf(4))...), 0},
		} {
			began := time.Now()
			_, _ = io.ReadAll(s.connect(tc.sent))
			require.Equal(t, tc.kept, time.Since(began), name)
		}
	})
}

func TestPortRefusesANamesakeClusterAndACrowd(t *testing.T) {
	withStranger(t, func(t *testing.T, s *stranger) {
		s.node.SetCluster(5)
		synctest.Wait()
		s.node.port.limits.conns = admission.NewConnLimit(4, nil)
		s.connect(appendHello(nil, kindMessages, s.node.options.deploymentID(), 6))
		require.Zero(t, s.open())
		for range 3 {
			s.connect(appendHello(nil, kindMessages, s.node.options.deploymentID(), 5))
		}
		require.Equal(t, 2, s.open(), "one address gets half")
		require.Equal(t, 2, s.node.counted("bad_connections"))
	})
}

func TestPeerOfTheFormerReleaseIsNamedInTheLog(t *testing.T) {
	withStranger(t, func(t *testing.T, s *stranger) {
		s.connect([]byte("a port scan comes first, and is throttled by itself"))
		for kind := range byte(3) { // messages, snapshots and pulses
			hello := s.hello(1 + kind)
			hello[len(wireMagic)] = 1
			s.connect(hello, frameOf(heartbeatOf(4)))
		}
		require.Zero(t, s.open())
		require.Zero(t, s.replica.term.Load())
		require.Len(t, s.lines.AllEntries(), 2)
		told := s.lines.LastEntry().Data
		require.ErrorIs(t, told[logrus.ErrorKey].(error), errRelease)
		require.ErrorContains(t, told[logrus.ErrorKey].(error), "docs/operating/upgrading.md")
		require.Contains(t, told["peer"], "10.0.0.99")
	})
}

// Strangers may use three quarters of the port's memory. The rest keeps replication going.
func TestPeerThatHasSentAFrameMayUseTheReserve(t *testing.T) {
	withStranger(t, func(t *testing.T, s *stranger) {
		const taken = maxArriving*3/4 - 1000
		s.node.port.limits.budget.Add(taken)
		defer s.node.port.limits.budget.Add(-taken)
		small, large := frameOf(heartbeatOf(4)), frameOf(slices.Repeat([]proto.Message{heartbeatOf(5)}, 1000)...)

		_, _ = io.ReadAll(s.connect(s.hello(kindMessages), large))
		require.Equal(t, 1, s.node.counted("bad_connections"))
		s.connect(s.hello(kindMessages), small, large)
		require.EqualValues(t, 5, s.replica.term.Load())
	})
}

// The errors quote what the peer sent, which must not get each of them past the throttle.
func TestStrangerCannotFloodTheLog(t *testing.T) {
	withStranger(t, func(t *testing.T, s *stranger) {
		for i := range byte(10) {
			s.connect(s.hello(100 + i))
			s.connect(s.hello(kindMessages), frameOf(toReplica(proto.Message{Kind: proto.MessageKind(100 + i)})))
		}
		require.Len(t, s.lines.AllEntries(), 2, "one for connections and one for messages")
		require.Equal(t, 10, s.node.counted("bad_connections"))
		require.Equal(t, 10, s.node.counted("messages_refused"))
	})
}

// A leader repeats what is refused, so the checks of a port must accept all that one sends. The densest
// messages consist of the empty entries that elections leave behind, and here there are more than one takes.
func TestDensestRealTrafficIsAccepted(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *cluster) {
		a := c.found(Spec{ShardID: 1}, c.nodes[0])[0]
		require.NoError(t, a.change(AddNonVoter, c.nodes[1]))
		a.stop()
		var entries []proto.Entry
		for index := a.logEnd() + 1; index <= 70_000; index++ {
			entries = append(entries, proto.Entry{Index: index, Term: 2})
		}
		require.NoError(t, a.node.wal.SaveRaftState([]proto.Update{{ShardID: 1, ReplicaID: 1, EntriesToSave: entries}}))
		c.leaderAmong(a.restart()).add(1)
		c.awaitTotal(1, c.nodes[1].start(Spec{ShardID: 1, Join: true}))
		require.Zero(t, c.nodes[1].counted("bad_connections")+c.nodes[1].counted("messages_refused"))
	})
}
