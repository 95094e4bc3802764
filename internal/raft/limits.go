package raft

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/sirupsen/logrus"
	"google.golang.org/protobuf/encoding/protowire"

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

// portLimits bounds the connections and the memory that peers of the raft port can take up. Without TLS,
// anybody who knows the cluster's name passes for a peer.
type portLimits struct {
	conns  *admission.ConnLimit
	budget *admission.Budget
	quiet  *obs.Throttle
}

func newPortLimits(nodes *admission.Nodes) portLimits {
	return portLimits{admission.NewConnLimit(maxInbound, nodes), admission.NewBudget(maxArriving), obs.NewThrottle(10 * time.Second)}
}

// intake receives the frames of a connection.
func (i portLimits) intake(c admission.Reader) *admission.Intake {
	return &admission.Intake{From: c, Budget: i.budget, Step: ioTimeout}
}

// refuse logs why a connection is closed, rate-limited per kind of error.
func (i portLimits) refuse(log *logrus.Entry, c net.Conn, err error) {
	log = log.WithError(err).WithFields(logrus.Fields{"peer": c.RemoteAddr().String(), "open": i.conns.Open()})
	i.quiet.Log(log, logrus.WarnLevel, errorKind(err), "raft connection refused")
}

// errorKind is the key by which an error is throttled. It leaves out details that the peer chose.
func errorKind(err error) string {
	for _, kind := range []error{errWire, errPanic, admission.ErrMemory} {
		if errors.Is(err, kind) {
			return kind.Error()
		}
	}
	return err.Error()
}

// Decoded messages and entries take up to a hundred times the memory that they have on the wire, so
// their numbers are limited too. Each limit follows from one that the sender observes. It must not
// be a guess at what is usual: a leader repeats a refused message for ever.
const (
	maxMessages = 4096 // in a batch, of 304 bytes each; frames never sends more
	// maxEntries bounds the entries of a batch, of 80 bytes each. The sender counts at least
	// entryWeight for each (Entry.SizeUpperLimit), against sendBytes when it fills a message and
	// against fullFrame when it fills a frame. The factor is a margin.
	maxEntries  = 2 * max(sendBytes, fullFrame) / entryWeight
	entryWeight = 128
	// maxEnvelope bounds a message without its entries. It has only numbers and an empty snapshot;
	// real snapshots arrive as chunks.
	maxEnvelope = 1 << 10
)

// crowded rejects an encoded batch with more messages or entries than any peer sends, before
// decoding allocates memory for them. It also rejects whatever it cannot parse: dragonboat's
// decoder is more lenient than this one, and loops for ever on some negative lengths.
func crowded(body []byte) error {
	const requestsField, entriesField = 1, 11 // of MessageBatch and of Message
	messages, entries := 0, 0
	valid := eachField(body, requestsField, func(message []byte) bool {
		messages++
		return eachField(message, entriesField, func([]byte) bool { entries++; return true })
	})
	if !valid {
		return fmt.Errorf("%w: %d bytes are no batch of messages", errWire, len(body))
	}
	if messages > maxMessages || entries > maxEntries {
		return fmt.Errorf("%w: %d messages and %d entries in %d bytes", errWire, messages, entries, len(body))
	}
	return nil
}

// eachField calls visit for each occurrence of a length-delimited field in a protobuf message,
// without allocating. It returns false if visit does, if the message is malformed, or if its other
// fields exceed maxEnvelope.
func eachField(b []byte, field protowire.Number, visit func(value []byte) bool) bool {
	others := 0
	for len(b) > 0 {
		number, kind, value, n := nextField(b)
		if n < 0 {
			return false
		}
		if number != field {
			others += n
		} else if kind != protowire.BytesType || !visit(value) {
			return false
		}
		b = b[n:]
	}
	return others <= maxEnvelope
}

// nextField parses the first field of a protobuf message. n is its length with the tag, or negative
// if it is malformed or a group.
func nextField(b []byte) (number protowire.Number, kind protowire.Type, value []byte, n int) {
	number, kind, tag := protowire.ConsumeTag(b)
	switch {
	case tag < 0 || kind == protowire.StartGroupType:
		n = -1
	case kind == protowire.BytesType:
		value, n = protowire.ConsumeBytes(b[tag:])
	default:
		n = protowire.ConsumeFieldValue(number, kind, b[tag:])
	}
	if n >= 0 {
		n += tag
	}
	return number, kind, value, n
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
