package raft

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"slices"
	"time"

	"github.com/arionkv/arion/internal/admission"
)

// The raft connection. The dialling side sends a hello, a frame with its target, and then
// further frames. The listening side closes to refuse. It sends receipts,
// and signals to the sender of a snapshot.
//
//	hello:    "ARFT" | version u8 | kind u8 | flags u8 | 0 | deployment u64 BE | cluster u64 BE
//	frame:    length u32 BE | CRC-32C of the body u32 BE | body
//	signal:   1
//	receipt:  2 | bytes received after the hello u64 BE
//
// The deployment is a hash of the cluster's name, the cluster its random number: 0
// until the host has heard it.
const (
	wireMagic   = "ARFT"
	wireVersion = 2
	helloLen    = 24
	frameHeader = 8

	kindMessages  = 1 // each body is one or more proto.Message
	kindSnapshots = 2 // see transfer.go

	// flagReceipts says that the dialling host sends and expects receipts; see receipt.go. Every host sets it,
	// and the previous release reads it.
	flagReceipts = 1

	replySignal  = 1
	replyReceipt = 2
	replyNoRoom  = 3
)

const (
	// fullFrame is the size at which a frame takes no further message.
	fullFrame = 1 << 20
	// maxFrame bounds a frame in bytes. Its last message may go beyond fullFrame, with a command of
	// up to core.MaxCommandBytes.
	maxFrame = 32 << 20
	// ioStep is how much must move within ioTimeout: a peer that stalls is
	// dropped, one that is slow with a large frame is not.
	ioStep    = 1 << 20
	ioTimeout = 5 * time.Second
	// idleTimeout closes an inbound connection on which nothing arrives.
	idleTimeout = 2 * time.Minute
	dialTimeout = 3 * time.Second
)

var (
	errWire = errors.New("malformed raft connection")
	// errRelease means that the peer runs a release whose raft messages are not those of this one.
	errRelease = errors.New("the peer runs a different release with an incompatible raft protocol")
)

var crcTable = crc32.MakeTable(crc32.Castagnoli)

func appendHello(dst []byte, kind byte, deployment, cluster uint64) []byte {
	dst = append(dst, wireMagic...)
	dst = append(dst, wireVersion, kind, flagReceipts, 0)
	dst = binary.BigEndian.AppendUint64(dst, deployment)
	return binary.BigEndian.AppendUint64(dst, cluster)
}

// parseHello validates a peer's hello and returns the kind of connection. The deployment must
// match. Cluster ids are compared only if both sides know theirs.
func parseHello(b []byte, deployment, cluster uint64) (kind byte, err error) {
	switch {
	case len(b) != helloLen || string(b[:4]) != wireMagic:
		return 0, fmt.Errorf("%w: invalid hello", errWire)
	case b[4] < wireVersion:
		return 0, fmt.Errorf(
			"%w: stop the peer, and start it with this release and --convert, as described in "+
				"docs/operating/upgrading.md", errRelease)
	case b[4] > wireVersion:
		return 0, fmt.Errorf("%w: the peer uses version %d and this build uses version %d; upgrade this server", errRelease,
			b[4], wireVersion)
	case b[5] < kindMessages || b[5] > kindSnapshots:
		return 0, fmt.Errorf("%w: unknown connection kind %d", errWire, b[5])
	case binary.BigEndian.Uint64(b[8:]) != deployment:
		return 0, fmt.Errorf("%w: peer belongs to another cluster", errWire)
	}
	if theirs := binary.BigEndian.Uint64(b[16:]); theirs != cluster && theirs != 0 && cluster != 0 {
		return 0, fmt.Errorf(
			"%w: peer belongs to another cluster of the same name (its id is %016x, this cluster's is %016x)", errWire, theirs,
			cluster)
	}
	return b[5], nil
}

// beginFrame appends room for the header of a frame.
func beginFrame(dst []byte) []byte { return append(dst, make([]byte, frameHeader)...) }

// endFrame fills in the header at the start of frame.
func endFrame(frame []byte) {
	body := frame[frameHeader:]
	binary.BigEndian.PutUint32(frame, uint32(len(body)))
	binary.BigEndian.PutUint32(frame[4:], crc32.Checksum(body, crcTable))
}

func appendFrame(dst, body []byte) []byte {
	start := len(dst)
	dst = append(beginFrame(dst), body...)
	endFrame(dst[start:])
	return dst
}

// writeSteps writes b, each ioStep of it within timeout, and leaves no deadline behind.
func writeSteps(c net.Conn, b []byte, timeout time.Duration) error {
	for step := range slices.Chunk(b, ioStep) {
		if err := c.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
			return err
		}
		if _, err := c.Write(step); err != nil {
			return err
		}
	}
	return c.SetWriteDeadline(time.Time{})
}

// bufferedConn gets header and body of a small frame with one system call.
type bufferedConn struct {
	net.Conn
	in *bufio.Reader
	// patient lets a frame arrive at any rate, as long as it does not pause for ioTimeout.
	patient bool
}

func newBufferedConn(c net.Conn, from io.Reader) *bufferedConn {
	return &bufferedConn{Conn: c, in: bufio.NewReaderSize(from, 16<<10)}
}

func (c *bufferedConn) Read(b []byte) (int, error) {
	n, err := c.in.Read(b)
	if c.patient && err == nil && n < len(b) {
		err = c.SetReadDeadline(time.Now().Add(ioTimeout))
	}
	return n, err
}

// readFrame reads one frame, whose body is valid until the next. It returns io.EOF if
// the peer closed between frames.
func readFrame(in *admission.Intake) ([]byte, error) {
	var head [frameHeader]byte
	if err := in.From.SetReadDeadline(time.Now().Add(idleTimeout)); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(in.From, head[:]); err != nil {
		return nil, err
	}
	n := int(binary.BigEndian.Uint32(head[:]))
	if n == 0 || n > maxFrame {
		return nil, fmt.Errorf("%w: invalid frame size of %d bytes", errWire, n)
	}
	body, err := in.Next(n)
	if err == nil && crc32.Checksum(body, crcTable) != binary.BigEndian.Uint32(head[4:]) {
		err = fmt.Errorf("%w: checksum mismatch", errWire)
	}
	return body, err
}

// hasFrame reports whether the next frame can be read without waiting.
func (c *bufferedConn) hasFrame() bool {
	if c.in.Buffered() < frameHeader {
		return false
	}
	head, _ := c.in.Peek(frameHeader) // it is there
	return c.in.Buffered()-frameHeader >= int(binary.BigEndian.Uint32(head))
}
