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
	"github.com/arionkv/arion/internal/socket"
)

// The raft connection. The dialling side begins with a hello and then only
// sends; the listening side only receives, and closes to refuse.
//
//	hello:  "ARFT" | version u8 | kind u8 | 0 0 | deployment u64 BE | cluster u64 BE
//	frame:  length u32 BE | CRC-32C of the body u32 BE | body
//
// The deployment is a hash of the cluster's name, the cluster its random number: 0
// until the host has heard it.
const (
	wireMagic   = "ARFT"
	wireVersion = 1
	helloLen    = 24
	frameHeader = 8

	kindMessages  = 1 // bodies are raftpb.MessageBatch
	kindSnapshots = 2 // bodies are raftpb.Chunk
	kindPulses    = 3 // bodies are beats, see pulse.go
)

const (
	// fullFrame is the size at which a batch is split into another frame.
	fullFrame = 4 << 20
	// maxFrame bounds a frame in bytes. One message may go beyond fullFrame: it has
	// up to sendBytes of entries, or one that is larger.
	maxFrame = 32 << 20
	// ioStep is how much must move within ioTimeout: a peer that stalls is
	// dropped, one that is slow with a large frame is not.
	ioStep    = 1 << 20
	ioTimeout = 5 * time.Second
	// idleTimeout closes an inbound connection on which nothing arrives.
	// dragonboat closes its side after one idle minute.
	idleTimeout  = 2 * time.Minute
	dialTimeout  = 3 * time.Second
	closeTimeout = 5 * time.Second
)

var errWire = errors.New("malformed raft connection")

var crcTable = crc32.MakeTable(crc32.Castagnoli)

func appendHello(dst []byte, kind byte, deployment, cluster uint64) []byte {
	dst = append(dst, wireMagic...)
	dst = append(dst, wireVersion, kind, 0, 0)
	dst = binary.BigEndian.AppendUint64(dst, deployment)
	return binary.BigEndian.AppendUint64(dst, cluster)
}

// parseHello validates a peer's hello and returns the kind of connection. The deployment must
// match. Cluster ids are compared only if both sides know theirs.
func parseHello(b []byte, deployment, cluster uint64) (kind byte, err error) {
	switch {
	case len(b) != helloLen || string(b[:4]) != wireMagic:
		return 0, fmt.Errorf("%w: no hello", errWire)
	case b[4] != wireVersion:
		return 0, fmt.Errorf("%w: version %d, this build speaks %d", errWire, b[4], wireVersion)
	case b[5] < kindMessages || b[5] > kindPulses:
		return 0, fmt.Errorf("%w: kind %d", errWire, b[5])
	case binary.BigEndian.Uint64(b[8:]) != deployment:
		return 0, fmt.Errorf("%w: peer belongs to another cluster", errWire)
	}
	if theirs := binary.BigEndian.Uint64(b[16:]); theirs != cluster && theirs != 0 && cluster != 0 {
		return 0, fmt.Errorf("%w: peer belongs to another cluster of the same name, %016x, this is %016x", errWire, theirs, cluster)
	}
	return b[5], nil
}

// writeFrame sends body as one frame, each step of it within ioTimeout.
func writeFrame(c net.Conn, body []byte) error {
	if len(body) > maxFrame {
		return fmt.Errorf("%w: frame of %d bytes", errWire, len(body))
	}
	var head [frameHeader]byte
	binary.BigEndian.PutUint32(head[:], uint32(len(body)))
	binary.BigEndian.PutUint32(head[4:], crc32.Checksum(body, crcTable))
	bufs := net.Buffers{head[:], body[:min(len(body), ioStep)]}
	if err := c.SetWriteDeadline(time.Now().Add(ioTimeout)); err != nil {
		return err
	}
	if _, err := bufs.WriteTo(c); err != nil {
		return err
	}
	for step := range slices.Chunk(body[min(len(body), ioStep):], ioStep) {
		if err := c.SetWriteDeadline(time.Now().Add(ioTimeout)); err != nil {
			return err
		}
		if _, err := c.Write(step); err != nil {
			return err
		}
	}
	return nil
}

// bufferedConn gets header and body of a small frame with one system call.
type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

func newBufferedConn(c net.Conn) bufferedConn {
	return bufferedConn{c, bufio.NewReader(socket.NewReader(c))}
}

func (c bufferedConn) Read(b []byte) (int, error) { return c.in.Read(b) }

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
		return nil, fmt.Errorf("%w: frame of %d bytes", errWire, n)
	}
	body, err := in.Next(n)
	if err == nil && crc32.Checksum(body, crcTable) != binary.BigEndian.Uint32(head[4:]) {
		err = fmt.Errorf("%w: checksum", errWire)
	}
	return body, err
}
