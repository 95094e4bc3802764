package proto

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// MessageKind is the type of a Message.
type MessageKind uint8

// The message kinds. They are part of the wire format, so their values must never change.
const (
	// MsgAppend carries the commit index and the entries that follow the entry identified by Index and LogTerm.
	MsgAppend MessageKind = iota + 1
	// MsgAppendReply acknowledges the log up to Index, or rejects the append that follows Index.
	MsgAppendReply
	MsgHeartbeat
	MsgHeartbeatReply
	// MsgPreVote asks whether the sender could win an election for Term, without changing any replica's term.
	MsgPreVote
	MsgPreVoteReply
	MsgVote
	MsgVoteReply
	// MsgTakeOver orders a follower to campaign immediately, as part of a leadership transfer.
	MsgTakeOver
	// MsgPulse replaces the heartbeat while the leader of an idle group is asleep.
	MsgPulse
	// MsgPulseReply acknowledges a pulse, or rejects it, which wakes the leader.
	MsgPulseReply
	// MsgStarted notifies the lowest-numbered member of a new group that the sender has started and can vote.
	MsgStarted
	// MsgSnapshot starts a snapshot transfer, on a separate connection.
	MsgSnapshot
)

var messageNames = [...]string{
	"", "append", "append reply", "heartbeat", "heartbeat reply", "pre-vote", "pre-vote reply", "vote", "vote reply",
	"take-over", "pulse", "pulse reply", "started", "snapshot",
}

// String returns the name of the kind, for error messages and traces.
func (k MessageKind) String() string {
	if k == 0 || int(k) >= len(messageNames) {
		return fmt.Sprintf("message of kind %d", uint8(k))
	}
	return messageNames[k]
}

// Message is a message between two replicas of a group.
type Message struct {
	Kind MessageKind
	// Reject marks a negative reply.
	Reject bool
	// Unfit means that the sender has trouble writing, and should not be made the leader.
	Unfit bool
	// Transfer marks a vote request that results from a leadership transfer.
	Transfer bool
	// Saving, in a heartbeat reply, means that the sender has entries that are waiting to be written to its
	// log.
	Saving bool
	// Space is the sender's disk space level. Earlier releases always send SpaceAmple.
	Space Space

	ShardID, From, To uint64
	Term              uint64
	// In a reply to a heartbeat or a pulse, Index is the sender's applied index.
	Index, LogTerm uint64
	Commit         uint64
	// The meaning of Hint depends on the kind. In a rejected append, it is the last index at which the logs may
	// match. In a heartbeat and its reply, it identifies the round of reads that await confirmation, or is 0 if
	// there are none. In a snapshot offer, it is the size in bytes, or 0 if the size is not given.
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

// Space indicates how low a replica is on disk space. Raft only passes it on to the leader.
type Space uint8

// The levels of Space, from best to worst.
const (
	SpaceAmple Space = iota
	SpaceLow         // the remaining space is reserved for client writes
	SpaceFull        // the remaining space is reserved for work that frees space
	SpaceSpent       // only the reserve is left
)

// Durations are sent as microseconds, in a field that the message's kind does not otherwise use. Earlier
// releases send 0 in that field, and ignore the received value.

// maxStated is the upper bound for a duration in a message.
const maxStated = time.Hour

func stated(microseconds uint64) time.Duration {
	return time.Duration(min(microseconds, uint64(maxStated.Microseconds()))) * time.Microsecond
}

// HeartbeatInterval returns the heartbeat interval of the sender of an append, heartbeat or pulse, or 0 if
// the message does not include it.
func (m *Message) HeartbeatInterval() time.Duration { return stated(*m.intervalField()) }

// SetHeartbeatInterval stores the sender's heartbeat interval in an append, heartbeat or pulse.
func (m *Message) SetHeartbeatInterval(d time.Duration) {
	*m.intervalField() = uint64(d.Microseconds())
}

func (m *Message) intervalField() *uint64 {
	if m.Kind == MsgAppend {
		return &m.Hint
	}
	return &m.LogTerm
}

// Lease returns the longest lease that the leader may base on this heartbeat reply, or 0 if the reply does
// not include one.
func (m *Message) Lease() time.Duration { return stated(m.LogTerm) }

// SetLease stores d in a heartbeat reply, as the longest lease that the sender supports.
func (m *Message) SetLease(d time.Duration) { m.LogTerm = uint64(d.Microseconds()) }

// MaxMessageEntries limits the number of entries in a message, because decoded entries use many times more
// memory than encoded ones. A correct sender stays below the limit, since it puts at most 1 MB into a message
// and counts at least four bytes per entry.
const MaxMessageEntries = 1 << 18

// ErrMessage means that the input is not a valid message.
var ErrMessage = errors.New("malformed raft message")

// AppendTo appends the encoding of m to dst. The entries' indexes are omitted, because they follow
// consecutively from m.Index.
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

// Decode decodes the message at the start of b into m, and returns the remaining bytes. Commands are copied.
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
