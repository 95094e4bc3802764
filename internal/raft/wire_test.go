package raft

import (
	"bytes"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

// inert is a connection that has all it will ever have.
type inert struct{ *bytes.Reader }

func (inert) SetReadDeadline(time.Time) error { return nil }

func TestFrames(t *testing.T) {
	bodies := [][]byte{{1}, bytes.Repeat([]byte{2}, ioStep), bytes.Repeat([]byte{3}, 3*ioStep+17)}
	var sent []byte
	for _, body := range bodies {
		sent = appendFrame(sent, body)
	}
	in := newPortLimits(nil).intake(inert{bytes.NewReader(sent)})
	for _, want := range bodies {
		body, err := readFrame(in)
		require.NoError(t, err)
		require.True(t, bytes.Equal(want, body))
	}
	_, err := readFrame(in)
	require.ErrorIs(t, err, io.EOF)
}

func TestLargeFrameMayBeSlowButMustNotStall(t *testing.T) {
	for pause, want := range map[time.Duration]error{ioTimeout - 1: nil, ioTimeout + 1: os.ErrDeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			written := make(chan error, 1)
			go func() {
				written <- writeSteps(near, make([]byte, 2*ioStep+1), ioTimeout)
				near.Close()
			}()
			for _, n := range []int64{ioStep, ioStep, 1} {
				_, _ = io.CopyN(io.Discard, far, n)
				time.Sleep(pause)
			}
			require.ErrorIs(t, <-written, want)
		})
	}
}

func TestHello(t *testing.T) {
	good := appendHello(nil, kindSnapshots, 7, 5)
	kind, err := parseHello(good, 7, 5)
	require.NoError(t, err)
	require.EqualValues(t, kindSnapshots, kind)
	_, err = parseHello(good, 8, 5)
	require.ErrorContains(t, err, "another cluster")
	_, err = parseHello(good, 7, 0)
	require.NoError(t, err, "it has not heard yet")
	_, err = parseHello(appendHello(nil, kindSnapshots, 7, 0), 7, 5)
	require.NoError(t, err)
	_, err = parseHello(good, 7, 6)
	require.ErrorContains(t, err, "of the same name")
	for at, want := range []error{errWire, errWire, errWire, errWire, errRelease, errWire} {
		bad := bytes.Clone(good)
		bad[at] ^= 0x40
		_, err = parseHello(bad, 7, 5)
		require.ErrorIs(t, err, want, at)
	}
}

func FuzzReadFrame(f *testing.F) {
	f.Add(framed([]byte("body")))
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0, 1})
	f.Add([]byte{0x01, 0xff, 0, 0, 0, 0, 0, 0, 1}) // claims 32 MB
	f.Fuzz(func(t *testing.T, b []byte) {
		portLimits := newPortLimits(nil)
		body, err := readFrame(portLimits.intake(inert{bytes.NewReader(b)}))
		require.LessOrEqual(t, portLimits.budget.Used(), int64(len(b)+2*ioStep), "memory for what did not arrive")
		if err == nil {
			require.Equal(t, b[frameHeader:frameHeader+len(body)], body)
		}
	})
}

// Whatever a frame holds, its replica neither fails nor is kept from starting again, and the host goes on.
func FuzzDeliver(f *testing.F) {
	entries := proto.FoundingEntries(map[uint64]Target{1: NodeTarget(1), 2: NodeTarget(2)})
	entries = append(entries, proto.Entry{Term: 4, Kind: proto.EntryCommand, Cmd: number(1)})
	f.Add(false, frameOf(toReplica(proto.Message{Kind: proto.MsgAppend, Term: 4, Commit: 3, Entries: entries}), heartbeatOf(4))[frameHeader:])
	f.Add(true, offer(func(*proto.Message, *proto.Snapshot) {})[frameHeader:])
	f.Fuzz(func(t *testing.T, snapshot bool, body []byte) {
		withStranger(t, func(t *testing.T, s *stranger) {
			if snapshot {
				s.connect(s.hello(kindSnapshots), framed(body), piecesOf(number(7)))
			} else {
				s.connect(s.hello(kindMessages), framed(body))
			}
			require.Empty(t, s.replica.failed())
			s.replica.restart()
			require.EqualValues(t, 1, s.node.c.found(Spec{ShardID: 1}, s.node)[0].add(1))
		})
	})
}
