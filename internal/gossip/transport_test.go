package gossip

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/skip"
)

// message is what a stream carries: a label and memberlist's bytes.
func message(t *testing.T, b ...byte) []byte {
	t.Helper()
	body, err := memberlist.AddLabelHeaderToPacket(b, "test")
	require.NoError(t, err)
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}

// claim is the head of a state of so many nodes and bytes, which do not follow.
func claim(nodes, user uint32) []byte {
	b := append([]byte{kindPushPull, 0x83, 0xa5}, "Nodes\xce"...)
	b = append(binary.BigEndian.AppendUint32(b, nodes), "\xacUserStateLen\xce"...)
	return append(binary.BigEndian.AppendUint32(b, user), "\xa4Join\xc2"...)
}

// Strangers that say nothing, half or too much are cut off, hold no more than the budget
// meanwhile, and keep no node from joining.
func TestStrangersOnTheGossipPort(t *testing.T) {
	skip.IfShort(t)
	g, _ := open(t, 1, 1, arion.NodeRole_META, nil, nil)
	port := g.transport
	half := append([]byte{0, 0xff, 0, 0}, make([]byte, 4<<20)...)
	for i := range 60 {
		c, err := net.Dial("tcp", g.Addr())
		require.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
		hostile := [][]byte{nil, half, message(t, claim(1<<20, 0)...), message(t, claim(0, 20<<20)...), message(t, kindCompressed, 1, 2)}[i%5]
		go func() { _, _ = c.Write(hostile) }()
	}
	eventually(t, "they are in", func() bool { return port.limit.Open() > 20 })
	other, _ := open(t, 2, 1, arion.NodeRole_REPLICA, []string{g.Addr()}, nil)
	eventually(t, "a node joins", func() bool {
		require.LessOrEqual(t, port.budget.Used(), int64(maxArriving))
		return aliveCount(g) == 2 && aliveCount(other) == 2
	})
	eventually(t, "they are cut off", func() bool { return port.budget.Used() == 0 && port.limit.Open() == 0 })
}

func TestPlausible(t *testing.T) {
	require.True(t, plausible(append(claim(2, 10), make([]byte, 50)...)))
	require.False(t, plausible(append(claim(2, 11), make([]byte, 50)...)))
	require.True(t, plausible([]byte{kindPing, 0x80}))
	compound := []byte{kindCompound, 2, 0, 3, 0, 2, kindPing, 1, 1, kindCompressed, 1}
	require.True(t, packed(compound))
	require.True(t, packed(append([]byte{kindChecked, 1, 2, 3, 4}, compound...)))
	compound[9] = kindPing
	require.False(t, packed(compound))
}

func FuzzStrangers(f *testing.F) {
	f.Add(claim(1, 2))
	f.Add([]byte{kindPushPull, 0}) // a name of negative length
	f.Add([]byte{kindCompound, 2, 0, 3, 0, 2, kindPing, 1, 1, kindCompressed, 1})
	f.Fuzz(func(_ *testing.T, b []byte) {
		plausible(b)
		packed(b)
	})
}

// A node that joins tells of everything, however much it is.
func TestStatesOfAnySize(t *testing.T) { memnet.Run(t, testStatesOfAnySize) }

func testStatesOfAnySize(t *testing.T, network *memnet.Network) {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // memberlist's timers run out
	host := env.Env{Network: network.Host(netip.MustParseAddr("127.0.0.1"))}
	for _, n := range []int{0, 5, 100, 3000, 40_000} {
		g, _ := openOn(t, host, 1, 1, arion.NodeRole_REPLICA, nil, nil)
		all := make([]*arion.ReplicaReport, n)
		for i := range all {
			all[i] = report(1, int32(i), 1, 1, 1)
		}
		g.SetReports(all)
		other, v := openOn(t, host, 2, 1, arion.NodeRole_META, nil, nil)
		_, err := g.list.Join([]string{other.Addr()})
		require.NoError(t, err)
		eventually(t, "it has joined", func() bool {
			v.mu.Lock()
			defer v.mu.Unlock()
			return aliveCount(other) == 2 && len(v.reports[1]) == n
		})
		require.NoError(t, other.Close())
		require.NoError(t, g.Close())
	}
}

// withPipes runs a transport without sockets. Afterwards it must hold nothing.
func withPipes(t *testing.T, run func(*testing.T, *transport)) {
	synctest.Test(t, func(t *testing.T) {
		port := &transport{
			streams: make(chan net.Conn, maxStreams), stop: make(chan struct{}), turns: make(chan struct{}, handledAtOnce),
			limit: admission.NewConnLimit(maxStreams, nil), budget: admission.NewBudget(maxArriving), log: obs.Discard(), quiet: obs.NewThrottle(0),
		}
		run(t, port)
		close(port.stop)
		port.wg.Wait()
		for len(port.streams) > 0 {
			require.NoError(t, (<-port.streams).Close())
		}
		require.Equal(t, []any{0, 0, int64(0)}, []any{port.limit.Open(), len(port.turns), port.budget.Used()})
	})
}

// arrive is a peer that connects and sends b, as far as it is read.
func (t *transport) arrive(b []byte) net.Conn {
	near, far := net.Pipe()
	t.limit.Replace(far)
	t.wg.Go(func() { t.greet(far) })
	_, _ = near.Write(b)
	synctest.Wait()
	return near
}

func TestOnlyWholeMessagesTakeTurns(t *testing.T) {
	withPipes(t, func(t *testing.T, port *transport) {
		ping := message(t, kindPing, 0x80)
		for cut := range ping {
			port.arrive(ping[:cut])
		}
		for range handledAtOnce + 2 {
			port.arrive(ping)
		}
		for range 2 {
			require.Len(t, port.streams, handledAtOnce)
			s := <-port.streams
			require.NoError(t, errors.Join(s.Close(), s.Close()))
			synctest.Wait()
		}
		port.arrive(ping) // still waits for its turn at the shutdown
	})
}

func TestEncryptedMessagesPassOnlyWhereThereAreKeys(t *testing.T) {
	for _, tc := range []struct {
		keyed  bool
		kind   byte
		passed int
	}{{false, kindEncrypted, 0}, {true, kindEncrypted, 1}, {true, kindPing, 1}, {true, kindCompressed, 0}, {true, kindAck, 0}} {
		withPipes(t, func(t *testing.T, port *transport) {
			port.keyed = tc.keyed
			port.arrive(message(t, tc.kind, 0))
			require.Len(t, port.streams, tc.passed, "%+v", tc)
		})
	}
}

func TestAnswerLeavesWholeAndWithoutATurn(t *testing.T) {
	withPipes(t, func(t *testing.T, port *transport) {
		peer := port.arrive(message(t, kindPing, 0))
		s := <-port.streams
		_, _ = io.WriteString(s, "ab")
		_, _ = io.WriteString(s, "c")
		port.budget.Add(maxArriving)
		_, err := s.Write(make([]byte, admission.Modest+1))
		require.ErrorIs(t, err, admission.ErrMemory)
		port.budget.Add(-maxArriving)

		port.wg.Go(func() { _ = s.Close() })
		synctest.Wait()
		require.Empty(t, port.turns, "a peer that does not read holds nobody up")
		got, _ := io.ReadAll(peer)
		require.Equal(t, "\x00\x00\x00\x03abc", string(got))
	})
}

func TestClaimsInEveryWidthOfMessagePack(t *testing.T) {
	for number, want := range map[string]bool{
		"\x05": true, "\xcc\x05": true, "\xcd\x00\x05": true, "\xd1\x00\x05": true, "\xd3\x00\x00\x00\x00\x00\x00\x00\x05": true,
		"\x06": false, "\xcd\x05\x00": false, "\xff": false, "\xca\x00\x00\x00\x00": false,
		"\xcf\x40\x00\x00\x00\x00\x00\x00\x00": false, // times the size of a node, this wraps to 0
	} {
		state := "\x06\x83\xa4Join\xc3\xa5Nodes" + number + "\xacUserStateLen\x00" + strings.Repeat("x", 100)
		require.Equal(t, want, plausible([]byte(state)), "%q", number)
	}
	require.True(t, packed([]byte{kindCompound, 1, 0, 2, kindCompound, 0}), "nesting could hide a compressed message")
}

// UDP may lose packets, so they are sent until the good one has come through several times.
func TestHostilePacketsNeverReachMemberlist(t *testing.T) {
	g, _ := offline(1)
	port, err := g.listen("127.0.0.1", 0)
	require.NoError(t, err)
	defer func() { require.NoError(t, port.Shutdown()) }()
	own := port.udp.LocalAddr().String()
	largest := bytes.Repeat([]byte{kindAck}, largestPacket)
	for passed, deadline := 0, time.Now().Add(patience); passed < 3; {
		require.True(t, time.Now().Before(deadline))
		for _, packet := range [][]byte{{}, make([]byte, largestPacket+1), {kindCompressed, 0}, largest} {
			_, err := port.WriteTo(packet, own)
			require.NoError(t, err)
		}
		select {
		case got := <-port.packets:
			if got.From.String() == own { // nodes of other tests may still know this port
				require.Equal(t, largest, got.Buf)
				passed++
			}
		case <-time.After(time.Second):
		}
	}
}

func TestAnnouncedLengthIsJudgedBeforeTheMessageArrives(t *testing.T) {
	for length, kept := range map[uint32]time.Duration{0: 0, maxMessage: streamTimeout, maxMessage + 1: 0} {
		withPipes(t, func(t *testing.T, port *transport) {
			start := time.Now()
			_, _ = io.ReadAll(port.arrive(binary.BigEndian.AppendUint32(nil, length)))
			require.Equal(t, kept, time.Since(start), "%d bytes", length)
		})
	}
}

// memberlist's decoder takes other forms of the header, in which a huge claim would go unseen.
func TestOnlyTheUsualHeaderIsPlausible(t *testing.T) {
	const usual = "\x06\x83\xa4Join\xc3\xa5Nodes\x00\xacUserStateLen\x00"
	require.True(t, plausible([]byte(usual)))
	for name, change := range map[string][2]string{
		"a fourth field":        {"\x83", "\x84"},
		"an array":              {"\x83", "\x93"},
		"a longer form of name": {"\xa5", "\xd9\x05"},
		"an unknown name":       {"Nodes", "nodes"},
		"no boolean":            {"\xc3", "\xcc"},
	} {
		require.False(t, plausible([]byte(strings.Replace(usual, change[0], change[1], 1))), name)
	}
}
