package core

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	protobuf "google.golang.org/protobuf/proto"

	"github.com/arionkv/arion/internal/raft/proto"
)

// This file converts between Arion's types and the types of the raft library.

// libraryTypes maps each message kind that the raft library handles to the library's message type.
var libraryTypes = [...]raftpb.MessageType{
	proto.MsgAppend: raftpb.MsgApp, proto.MsgAppendReply: raftpb.MsgAppResp,
	proto.MsgHeartbeat: raftpb.MsgHeartbeat, proto.MsgHeartbeatReply: raftpb.MsgHeartbeatResp,
	proto.MsgPreVote: raftpb.MsgPreVote, proto.MsgPreVoteReply: raftpb.MsgPreVoteResp,
	proto.MsgVote: raftpb.MsgVote, proto.MsgVoteReply: raftpb.MsgVoteResp,
	proto.MsgTakeOver: raftpb.MsgTimeoutNow, proto.MsgSnapshot: raftpb.MsgSnap,
}

// transferContext is the context with which the raft library marks a vote request that results from a
// leadership transfer.
const transferContext = "CampaignTransfer"

// The raft library's fields are pointers. These structs hold a message or entry and the values that it points
// to in a single allocation.
type (
	boxedMessage struct {
		raftpb.Message
		kind                                         raftpb.MessageType
		from, to, term, index, logTerm, commit, hint uint64
		reject                                       bool
	}
	boxedEntry struct {
		raftpb.Entry
		index, term uint64
	}
)

func toLibrary(m *proto.Message) *raftpb.Message {
	b := &boxedMessage{
		kind: libraryTypes[m.Kind], from: m.From, to: m.To, term: m.Term,
		index: m.Index, logTerm: m.LogTerm, commit: m.Commit, hint: m.Hint, reject: m.Reject,
	}
	b.Type, b.From, b.To, b.Term, b.Reject = &b.kind, &b.from, &b.to, &b.term, &b.reject
	b.Index, b.LogTerm, b.Commit, b.RejectHint = &b.index, &b.logTerm, &b.commit, &b.hint
	b.Entries = toLibraryEntries(m.Entries)
	switch {
	case m.Kind == proto.MsgVote && m.Transfer:
		b.Context = []byte(transferContext)
	case m.Hint != 0 && (m.Kind == proto.MsgHeartbeat || m.Kind == proto.MsgHeartbeatReply):
		b.Context = binary.LittleEndian.AppendUint64(nil, m.Hint)
	}
	return &b.Message
}

// fromLibrary converts a message from the raft library. It panics on a forwarded request, which cannot occur
// because the core submits requests only on the leader.
func fromLibrary(m *raftpb.Message) proto.Message {
	kind := slices.Index(libraryTypes[:], m.GetType())
	if kind <= 0 {
		panic(fmt.Sprintf("unexpected message type %v from the raft library", m.GetType()))
	}
	out := proto.Message{
		Kind: proto.MessageKind(kind), To: m.GetTo(), Term: m.GetTerm(), Index: m.GetIndex(), LogTerm: m.GetLogTerm(),
		Commit: m.GetCommit(), Reject: m.GetReject(), Hint: m.GetRejectHint(), Entries: fromLibraryEntries(m.Entries),
	}
	if len(m.Context) > 0 {
		if out.Transfer = string(m.Context) == transferContext; !out.Transfer {
			out.Hint = binary.LittleEndian.Uint64(m.Context)
		}
	}
	return out
}

func toLibraryEntries(entries []proto.Entry) []*raftpb.Entry {
	if len(entries) == 0 {
		return nil
	}
	out := make([]*raftpb.Entry, len(entries))
	for i, e := range entries {
		b := &boxedEntry{index: e.Index, term: e.Term}
		b.Index, b.Term, b.Data = &b.index, &b.term, e.Cmd
		if e.Kind == proto.EntryChange {
			b.Type = raftpb.EntryConfChange.Enum()
			b.Data, _ = protobuf.Marshal(&raftpb.ConfChange{Context: e.Cmd}) // marshalling a single bytes field cannot fail
		}
		out[i] = &b.Entry
	}
	return out
}

func fromLibraryEntries(entries []*raftpb.Entry) []proto.Entry {
	if len(entries) == 0 {
		return nil
	}
	out := make([]proto.Entry, len(entries))
	for i, e := range entries {
		out[i] = fromLibraryEntry(e)
	}
	return out
}

// fromLibraryEntry converts an entry from the raft library, and unwraps membership changes. These are opaque
// to the library, because whether a change takes effect is decided only when it commits.
func fromLibraryEntry(e *raftpb.Entry) proto.Entry {
	out := proto.Entry{Index: e.GetIndex(), Term: e.GetTerm()}
	switch {
	case e.GetType() == raftpb.EntryConfChange:
		var change raftpb.ConfChange
		if err := protobuf.Unmarshal(e.Data, &change); err != nil {
			panic(err) // the data was encoded by this package
		}
		out.Kind, out.Cmd = proto.EntryChange, change.Context
	case len(e.Data) > 0:
		out.Kind, out.Cmd = proto.EntryCommand, e.Data
	}
	return out
}

func toLibraryChange(c proto.Change) *raftpb.ConfChange {
	kind := raftpb.ConfChangeAddNode
	switch c.Kind {
	case proto.AddNonVoter:
		kind = raftpb.ConfChangeAddLearnerNode
	case proto.Remove:
		kind = raftpb.ConfChangeRemoveNode
	}
	return &raftpb.ConfChange{Type: &kind, NodeId: &c.ReplicaID}
}

func toLibraryMembers(m proto.Members) *raftpb.ConfState {
	return &raftpb.ConfState{
		Voters: slices.Sorted(maps.Keys(m.Voting)), Learners: slices.Sorted(maps.Keys(m.NonVoting)), AutoLeave: new(false),
	}
}

func toLibrarySnapshot(s proto.Snapshot) *raftpb.Snapshot {
	return &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: &s.Index, Term: &s.Term, ConfState: toLibraryMembers(s.Members)}}
}

// silentLogger discards the raft library's log output, because the effects convey the same information. It
// panics on the library's fatal errors.
type silentLogger struct{}

func (silentLogger) Debug(...any)                   {}
func (silentLogger) Debugf(string, ...any)          {}
func (silentLogger) Info(...any)                    {}
func (silentLogger) Infof(string, ...any)           {}
func (silentLogger) Warning(...any)                 {}
func (silentLogger) Warningf(string, ...any)        {}
func (silentLogger) Error(...any)                   {}
func (silentLogger) Errorf(string, ...any)          {}
func (silentLogger) Fatal(v ...any)                 { panic(fmt.Sprint(v...)) }
func (silentLogger) Fatalf(format string, v ...any) { panic(fmt.Sprintf(format, v...)) }
func (silentLogger) Panic(v ...any)                 { panic(fmt.Sprint(v...)) }
func (silentLogger) Panicf(format string, v ...any) { panic(fmt.Sprintf(format, v...)) }
