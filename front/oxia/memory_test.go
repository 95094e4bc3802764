package oxia

import (
	"bytes"
	"context"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/listen"
)

func TestWhoIsCutOff(t *testing.T) {
	const limit = 64 << 20
	m := newMemory(limit)
	var cut []string
	open := func(name string, holds int) *account {
		a := m.open(func(int64) { cut = append(cut, name) })
		a.add(holds)
		return a
	}
	small, deaf := open("small", 100), open("deaf", limit/2-100)
	m.reclaimFor(2 * stallTime)
	require.Empty(t, cut, "nobody misses what it holds")
	deaf.add(limit / 4)
	require.False(t, deaf.fits(0))
	require.True(t, small.fits(1<<20))

	open("flood", 2*limit)
	require.Equal(t, []string{"flood"}, cut)
	m.reclaimFor(2 * stallTime)
	require.Equal(t, []string{"flood", "deaf"}, cut)
	deaf.add(-limit / 4)
	require.EqualValues(t, 100, m.bytes.Used())
}

func TestCallsAreBounded(t *testing.T) {
	m := newMemory(100 * callBytes)
	greedy, calls := m.open(nil), 0
	for calls < 100 && greedy.beginCall() {
		calls++
	}
	require.Equal(t, 50, calls)
	require.True(t, m.open(nil).beginCall())
}

func FuzzArrivals(f *testing.F) {
	f.Add([]byte("\x00\x00\x02\x00\x00\x00\x00\x00\x01ab\x00\x00\x01\x06\x00\x00\x00\x00\x00c"), uint8(3))
	f.Fuzz(func(t *testing.T, b []byte, size uint8) {
		var r arrivals
		sum := 0
		for piece := range slices.Chunk(b, 1+int(size)) {
			sum += r.count(piece)
		}
		require.Equal(t, new(arrivals).count(b), sum)
		require.LessOrEqual(t, countItems(b, new(wire.WriteRequest).ProtoReflect().Descriptor()), len(b)/2)
	})
}

func TestEmptyItemsAreCountedBeforeTheyAreDecoded(t *testing.T) {
	p := parcel{message: new(wire.WriteRequest), account: newMemory(1 << 20).open(nil)}
	require.Equal(t, errManyItems, p.decode(bytes.Repeat([]byte("\x12\x02\x42\x00"), maxItems/2+1)))
}

// lavish answers reads for ever, and writes with nothing.
type lavish struct {
	wire.UnimplementedOxiaClientServer
}

func (lavish) Read(_ *wire.ReadRequest, s grpc.ServerStreamingServer[wire.ReadResponse]) (err error) {
	for err == nil {
		err = s.Send(&wire.ReadResponse{Gets: []*wire.GetResponse{{Value: make([]byte, messageBytes)}}})
	}
	return err
}

func (lavish) WriteStream(s grpc.BidiStreamingServer[wire.WriteRequest, wire.WriteResponse]) (err error) {
	for err == nil {
		if _, err = s.Recv(); err == nil {
			err = s.Send(&wire.WriteResponse{})
		}
	}
	return err
}

// accounted gives connections an account.
type accounted struct {
	credentials.TransportCredentials
	memory *memory
}

func (a accounted) ServerHandshake(nc net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c := &conn{Peeked: listen.Peeked{Conn: nc}, closed: make(chan struct{}), account: a.memory.open(nil), arrivals: arrivals{left: prefaceLen}}
	return c, c, nil
}

// The accounts rest on when grpc lets go of bytes.
func TestAccountsComeOutEven(t *testing.T) {
	m := newMemory(1 << 30)
	server := grpc.NewServer(grpc.Creds(accounted{insecure.NewCredentials(), m}), grpc.ForceServerCodecV2(patientCodec{encoding.GetCodecV2("proto")}))
	server.RegisterService(metered(wire.OxiaClient_ServiceDesc), lavish{})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go server.Serve(l)
	defer server.Stop()
	cc, err := grpc.NewClient(l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer cc.Close()
	client := wire.NewOxiaClientClient(cc)

	put := &wire.WriteRequest{Puts: []*wire.PutRequest{{Key: "k", Value: make([]byte, 100_000)}}}
	_, err = client.Write(t.Context(), put)
	require.ErrorContains(t, err, "not implemented")
	writes, err := client.WriteStream(t.Context())
	require.NoError(t, err)
	require.NoError(t, writes.Send(put))
	_, err = writes.Recv()
	require.NoError(t, err)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err = client.Read(ctx, &wire.ReadRequest{})
	require.NoError(t, err)
	require.Eventually(t, func() bool { return m.bytes.Used() > messageBytes }, time.Minute, time.Millisecond, "unread answers count")
	cancel()
	require.Eventually(t, func() bool { return m.bytes.Used() == 0 && m.calls.Used() == callBytes }, time.Minute, time.Millisecond)
}

// reclaimFor acts like a call that waits for memory that long.
func (m *memory) reclaimFor(d time.Duration) {
	if m.reclaimed.IsZero() {
		m.reclaimed = time.Now()
	}
	for range d / reclaimEvery {
		m.reclaim(m.reclaimed.Add(reclaimEvery))
	}
}

func TestSlowReaderIsNotTakenForAStalledOne(t *testing.T) {
	m, cut := newMemory(1<<20), false
	a := m.open(func(int64) { cut = true })
	m.reclaimFor(2 * stallTime) // idle, with nothing held
	a.add(1 << 20)
	for range 5 {
		m.reclaimFor(stallTime)
		require.False(t, cut)
		a.add(-1)
	}
	m.reclaimFor(stallTime)
	a.add(1) // to send more is no progress
	m.reclaimFor(reclaimEvery)
	require.True(t, cut)
}

func TestSlowServerBlamesNoClient(t *testing.T) {
	m, cut := newMemory(1<<20), false
	a := m.open(func(int64) { cut = true })
	a.add(1 << 20)
	a.served.Add(1)
	m.reclaimFor(10 * stallTime)
	require.False(t, cut, "its request is at the gate")
	a.served.Add(-1)
	for range 5 {
		m.reclaim(m.reclaimed.Add(2 * stallTime))
	}
	require.False(t, cut, "the process has hardly run")
	m.reclaimFor(stallTime)
	require.True(t, cut)
}

func TestWaitingReadGetsTheMemoryOfAStalledConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, began := newMemory(1<<20), time.Now()
		m.open(func(int64) {}).addAnswer(1 << 20)
		r := &reservation{account: m.open(nil), weight: 1}
		require.False(t, r.admit(pageBytes))
		require.NoError(t, r.await(t.Context()))
		require.WithinRange(t, time.Now(), began.Add(stallTime-2*reclaimEvery), began.Add(stallTime+2*reclaimEvery))
		require.True(t, r.admit(pageBytes))
	})
}
