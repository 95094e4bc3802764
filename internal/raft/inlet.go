package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/obs"
)

const (
	// maxInbound connections are enough for a hundred nodes with connectionsPerPeer each
	// and their snapshots.
	maxInbound = 1024
	// maxArriving bounds the frames on their way in, of all connections together: one of
	// the largest size from a peer that has sent nothing before, or many usual ones.
	maxArriving = maxFrame + maxFrame/2
)

// inlet limits the connections and the memory that peers of the raft port can take up. Without TLS,
// anybody who knows the cluster's name passes for a peer.
type inlet struct {
	gate   *admission.Gate
	budget *admission.Budget
	quiet  *obs.Throttle
}

func newInlet(nodes *admission.Nodes) inlet {
	return inlet{admission.NewGate(maxInbound, nodes), admission.NewBudget(maxArriving), obs.NewThrottle(10 * time.Second)}
}

// intake receives the frames of a connection.
func (i inlet) intake(c admission.Reader) *admission.Intake {
	return &admission.Intake{From: c, Budget: i.budget, Step: ioTimeout}
}

// refuse logs why a connection is closed, rate-limited per kind of error.
func (i inlet) refuse(log *logrus.Entry, c net.Conn, err error) {
	log = log.WithError(err).WithFields(logrus.Fields{"peer": c.RemoteAddr().String(), "open": i.gate.Open()})
	i.quiet.Log(log, logrus.WarnLevel, errorKind(err), "raft connection refused")
}

func errorKind(err error) string {
	for _, kind := range []error{errWire, admission.ErrMemory} {
		if errors.Is(err, kind) {
			return kind.Error()
		}
	}
	return err.Error()
}

// Messages and entries take more memory than they have bytes on the wire, up to a
// hundred times if they are empty. Those of a peer are not.
const (
	maxIdleMessages = 256
	maxMessages     = 4096 // in a batch, of 304 bytes each; dragonboat queues half as many
	minEntryBytes   = 32   // of an entry on the wire, on average; it takes 80
	uncountedFrames = 2 << 10
)

// crowded rejects an encoded batch with implausibly many messages or entries for its size, before
// decoding allocates memory for them. The field numbers 1 and 11 are those of MessageBatch.Requests
// and Message.Entries.
func crowded(body []byte) error {
	if len(body) <= uncountedFrames {
		return nil
	}
	messages, entries := 0, 0
	eachField(body, 1, func(message []byte) {
		messages++
		eachField(message, 11, func([]byte) { entries++ })
	})
	if messages > maxMessages || entries > maxMessages+len(body)/minEntryBytes {
		return fmt.Errorf("%w: %d messages and %d entries in %d bytes", errWire, messages, entries, len(body))
	}
	return nil
}

// eachField calls visit for each length-delimited occurrence of a field in a protobuf message,
// without allocating. It stops silently at malformed input and leaves the error to the real
// decoder.
func eachField(b []byte, field uint64, visit func(value []byte)) {
	const varint, fixed64, bytes, fixed32 = 0, 1, 2, 5
	for len(b) > 0 {
		tag, n := binary.Uvarint(b)
		if n <= 0 {
			return
		}
		b = b[n:]
		size := uint64(0)
		switch tag & 7 {
		case fixed64:
			size = 8
		case fixed32:
			size = 4
		case varint, bytes:
			v, n := binary.Uvarint(b)
			if n <= 0 {
				return
			}
			if b = b[n:]; tag&7 == bytes {
				size = v
			}
		default:
			return
		}
		if size > uint64(len(b)) {
			return
		}
		if tag == field<<3|bytes {
			visit(b[:size])
		}
		b = b[size:]
	}
}

// frames splits a batch into batches of at most fullFrame bytes and maxMessages messages, and sends
// them in order. A larger message is sent alone.
func frames(batch raftpb.MessageBatch, send func(raftpb.MessageBatch) error) error {
	for left := batch.Requests; len(left) > 0; left = left[len(batch.Requests):] {
		n, size := 1, left[0].SizeUpperLimit()
		for ; n < len(left); n++ {
			if size += left[n].SizeUpperLimit(); size > fullFrame || n == maxMessages {
				break
			}
		}
		batch.Requests = left[:n]
		if err := send(batch); err != nil {
			return err
		}
	}
	return nil
}
