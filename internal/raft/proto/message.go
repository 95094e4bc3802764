package proto

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// MessageKind says what a Message asks or answers.
type MessageKind uint8

// The kinds of messages. They are sent, so their numbers never change.
const (
	// MsgAppend carries the entries that follow Index and LogTerm, and the commit index.
	MsgAppend MessageKind = iota + 1
	// MsgAppendReply acknowledges the log up to Index, or rejects the append behind Index.
	MsgAppendReply
	MsgHeartbeat
	MsgHeartbeatReply
	// MsgPreVote asks whether the sender could win Term, without disturbing anybody.
	MsgPreVote
	MsgPreVoteReply
	MsgVote
	MsgVoteReply
	// MsgTakeOver tells a follower to campaign at once, because the leader hands over to it.
	MsgTakeOver
	// MsgPulse stands in for the heartbeat of a sleeping leader.
	MsgPulse
	// MsgPulseReply confirms a pulse, or rejects it and so wakes the leader.
	MsgPulseReply
	// MsgStarted tells the first member of a new group that another one can vote now.
	MsgStarted
	// MsgSnapshot opens the transfer of a snapshot, on a connection of its own.
	MsgSnapshot
)

var messageNames = [...]string{
	"", "append", "append reply", "heartbeat", "heartbeat reply", "pre-vote", "pre-vote reply", "vote", "vote reply",
	"take-over", "pulse", "pulse reply", "started", "snapshot",
}

// String names the kind in messages and traces.
func (k MessageKind) String() string {
	if k == 0 || int(k) >= len(messageNames) {
		return fmt.Sprintf("message of kind %d", uint8(k))
	}
	return messageNames[k]
}

// Message is what one replica says to another one of its group.
type Message struct {
	Kind MessageKind
	// Reject marks a negative reply.
	Reject bool
	// Unfit says that the sender can hardly write, and should not be made the leader.
	Unfit bool
	// Transfer marks a request for votes that the leader has ordered.
	Transfer bool
	// Saving says, in the reply to a heartbeat, that the sender has entries which wait for its log.
	Saving bool
	// Space is what the sender has left on its disks. Earlier releases send SpaceAmple.
	Space Space

	ShardID, From, To uint64
	Term              uint64
	// Index is, in the reply to a heartbeat or a pulse, the last entry that the sender has applied.
	Index, LogTerm uint64
	Commit         uint64
	// Hint is, in a rejected append, the last index at which the logs may agree. In a heartbeat
	// and its reply it numbers the reads that wait for confirmation; 0 means none.
	// In the offer of a snapshot it is the size in bytes, or 0 if the sender does not say.
	Hint    uint64
	Entries []Entry
}

const (
	flagReject = 1 << iota
	flagUnfit
	flagTransfer
	flagSaving

	spaceShift, spaceMask = 4, 3
)

// Space says how short of disk space a replica is. Raft only carries it to the leader.
type Space uint8

// The degrees of Space, from the best to the worst.
const (
	SpaceAmple Space = iota
	SpaceLow         // what is left belongs to the writes of clients
	SpaceFull        // what is left is for work that frees space
	SpaceSpent       // only the reserve is left
)

// Durations travel as microseconds, in a number that their kind of message has no other use for. Earlier
// releases send 0 there, and ignore what they receive.

// maxStated bounds a duration in a message.
const maxStated = time.Hour

func stated(microseconds uint64) time.Duration {
	return time.Duration(min(microseconds, uint64(maxStated.Microseconds()))) * time.Microsecond
}

// HeartbeatInterval is how often the sender of an append, a heartbeat or a pulse sends heartbeats, or 0 if it does not say.
func (m *Message) HeartbeatInterval() time.Duration { return stated(*m.intervalField()) }

// SetHeartbeatInterval is for an append, a heartbeat or a pulse.
func (m *Message) SetHeartbeatInterval(d time.Duration) {
	*m.intervalField() = uint64(d.Microseconds())
}

func (m *Message) intervalField() *uint64 {
	if m.Kind == MsgAppend {
		return &m.Hint
	}
	return &m.LogTerm
}

// Lease is the longest lease that may rest on this reply to a heartbeat, or 0 if it states no promise.
func (m *Message) Lease() time.Duration { return stated(m.LogTerm) }

// SetLease is for the reply to a heartbeat.
func (m *Message) SetLease(d time.Duration) { m.LogTerm = uint64(d.Microseconds()) }

// MaxMessageEntries bounds the entries of one message. Decoded, they take many times the memory that
// they have on the wire. A sender stays below it, since it fills a message with 1 MB at most and
// counts four bytes or more for each entry.
const MaxMessageEntries = 1 << 18

// ErrMessage means that bytes are no message.
var ErrMessage = errors.New("malformed raft message")

// AppendTo appends the encoding of m. The indexes of its entries are left out, since they follow m.Index.
func (m *Message) AppendTo(dst []byte) []byte {
	flags := byte(m.Space) << spaceShift
	for i, set := range [...]bool{m.Reject, m.Unfit, m.Transfer, m.Saving} {
		if set {
			flags |= 1 << i
		}
	}
	dst = binary.BigEndian.AppendUint64(append(dst, byte(m.Kind), flags), m.ShardID)
	for _, n := range [...]uint64{m.From, m.To, m.Term, m.Index, m.LogTerm, m.Commit, m.Hint, uint64(len(m.Entries))} {
		dst = binary.AppendUvarint(dst, n)
	}
	for i := range m.Entries {
		e := &m.Entries[i]
		dst = binary.AppendUvarint(append(dst, byte(e.Kind)), e.Term)
		dst = append(binary.AppendUvarint(dst, uint64(len(e.Cmd))), e.Cmd...)
	}
	return dst
}

// Decode replaces m by the message at the start of b, and returns the bytes after it. The commands
// are copied.
func (m *Message) Decode(b []byte) (rest []byte, err error) {
	const fixed, leastEntry = 10, 3
	if len(b) < fixed {
		return nil, ErrMessage
	}
	*m = Message{
		Kind: MessageKind(b[0]), ShardID: binary.BigEndian.Uint64(b[2:]),
		Reject: b[1]&flagReject != 0, Unfit: b[1]&flagUnfit != 0, Transfer: b[1]&flagTransfer != 0, Saving: b[1]&flagSaving != 0,
		Space: Space(b[1] >> spaceShift & spaceMask),
	}
	var count uint64
	b, ok := cutNumbers(b[fixed:], &m.From, &m.To, &m.Term, &m.Index, &m.LogTerm, &m.Commit, &m.Hint, &count)
	if !ok || count > min(MaxMessageEntries, uint64(len(b)/leastEntry)) {
		return nil, ErrMessage
	}
	if count > 0 {
		m.Entries = make([]Entry, count)
	}
	for i := range m.Entries {
		if len(b) == 0 {
			return nil, ErrMessage
		}
		e, length := &m.Entries[i], uint64(0)
		e.Kind, e.Index = EntryKind(b[0]), m.Index+1+uint64(i)
		if b, ok = cutNumbers(b[1:], &e.Term, &length); !ok || length > uint64(len(b)) {
			return nil, ErrMessage
		}
		if length > 0 {
			e.Cmd, b = bytes.Clone(b[:length]), b[length:]
		}
	}
	return b, nil
}

// cutNumbers reads one varint into each of numbers.
func cutNumbers(b []byte, numbers ...*uint64) (rest []byte, ok bool) {
	for _, number := range numbers {
		value, n := binary.Uvarint(b)
		if n <= 0 {
			return nil, false
		}
		*number, b = value, b[n:]
	}
	return b, true
}
