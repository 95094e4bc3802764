package raft

import (
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"net"
	"slices"

	"github.com/arionkv/arion/internal/raft/proto"
)

// Forger sends malformed and impossible raft messages, to test that a host survives them. Only
// tests refer to it, so the linker leaves it out of the program.
type Forger struct {
	Cluster string // of the hosts that it speaks to
	// What it knows of a group: the members, who leads in which term, and the index
	// of the last entry.
	Shard              uint64
	Members            []uint64
	Leader, Term, Last uint64
}

// Attack sends replica to at addr every message of lies, once in the name of each member, and then
// the given number of randomly mutated messages. The receiver must not crash. The random messages
// can be plausible enough to corrupt the group.
func (f Forger) Attack(addr string, to uint64, r *rand.Rand, random int) error {
	lies := f.lies()
	for _, from := range f.Members {
		for _, m := range lies {
			if err := f.tell(addr, f.sign(from, to, m)); err != nil {
				return err
			}
		}
	}
	models := f.truths()
	for _, name := range slices.Sorted(maps.Keys(lies)) {
		models = append(models, lies[name])
	}
	for range random {
		m := f.sign(f.Members[r.IntN(len(f.Members))], to, models[r.IntN(len(models))])
		if err := f.tell(addr, f.mutate(r, m)); err != nil {
			return err
		}
	}
	return nil
}

func (f Forger) sign(from, to uint64, m proto.Message) proto.Message {
	m.ShardID, m.To, m.From = f.Shard, to, from
	return m
}

// tell sends a message and returns once it has been read, or refused.
func (f Forger) tell(addr string, m proto.Message) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	b := appendHello(nil, kindMessages, Options{Cluster: f.Cluster}.deploymentID(), 0)
	if _, err := conn.Write(appendFrame(appendFrame(b, []byte(NodeTarget(1))), m.AppendTo(nil))); err != nil {
		return err
	}
	if conn.(*net.TCPConn).CloseWrite() == nil {
		_, _ = io.Copy(io.Discard, conn)
	}
	return nil
}

// append is a message with entries behind the last one, which it commits.
func (f Forger) append(entries ...proto.Entry) proto.Message {
	return proto.Message{Kind: proto.MsgAppend, Term: f.Term, Index: f.Last, LogTerm: f.Term, Commit: f.Last + uint64(len(entries)), Entries: entries}
}

// lies returns messages that no correct member sends, by description.
func (f Forger) lies() map[string]proto.Message {
	entry := func(kind proto.EntryKind, term uint64, cmd []byte) proto.Entry {
		return proto.Entry{Kind: kind, Term: term, Cmd: cmd}
	}
	empty := entry(proto.EntryEmpty, f.Term, nil)
	return map[string]proto.Message{
		"commit beyond the log":                     {Kind: proto.MsgHeartbeat, Term: f.Term, Commit: f.Last + 1000},
		"entries behind nothing":                    {Kind: proto.MsgAppend, Term: f.Term, Index: f.Last + 1000, Commit: f.Last + 1000},
		"another past":                              {Kind: proto.MsgAppend, Term: f.Term, Index: 1, LogTerm: 1, Entries: []proto.Entry{empty}},
		"terms that fall":                           f.append(empty, entry(proto.EntryEmpty, 0, nil)),
		"a command that does not parse":             f.append(entry(proto.EntryCommand, f.Term, []byte("nonsense!"))),
		"a kind of entry that nobody knows":         f.append(entry(0xff, f.Term, make([]byte, 8))),
		"a change that does not parse":              f.append(entry(proto.EntryChange, f.Term, []byte{0xff})),
		"a member without an address":               f.append(entry(proto.EntryChange, f.Term, proto.Change{ReplicaID: 9}.AppendTo(nil))),
		"a candidate without a term":                {Kind: proto.MsgPreVote, Index: f.Last, LogTerm: f.Term},
		"the last of all terms":                     {Kind: proto.MsgVote, Term: math.MaxUint64, Index: f.Last + 1, LogTerm: f.Term, Transfer: true},
		"an acknowledgement of what was never sent": {Kind: proto.MsgAppendReply, Term: f.Term, Index: f.Last + 1000},
		"a confirmation of reads that nobody made":  {Kind: proto.MsgHeartbeatReply, Term: f.Term, Hint: 1 << 40},
		"a snapshot without data":                   {Kind: proto.MsgSnapshot, Term: f.Term},
		"a kind of message that nobody knows":       {Kind: 0xff, Term: f.Term},
	}
}

// truths are what a member may really send now.
func (f Forger) truths() []proto.Message {
	return []proto.Message{
		{Kind: proto.MsgHeartbeat, Term: f.Term, Commit: f.Last}, {Kind: proto.MsgHeartbeatReply, Term: f.Term},
		{Kind: proto.MsgAppendReply, Term: f.Term, Index: f.Last}, f.append(),
		{Kind: proto.MsgPreVote, Term: f.Term + 1, Index: f.Last, LogTerm: f.Term}, {Kind: proto.MsgPreVoteReply, Term: f.Term + 1},
		{Kind: proto.MsgPulse, Term: f.Term, Commit: f.Last}, {Kind: proto.MsgPulseReply, Term: f.Term}, {Kind: proto.MsgStarted, Term: 1},
	}
}

// number picks a replacement for v, favouring boundary values and those near the current index or
// term.
func (f Forger) number(r *rand.Rand, v uint64) uint64 {
	return []uint64{0, v + 1, v - 1, f.Last + uint64(r.IntN(5)), f.Term + uint64(r.IntN(3)), r.Uint64(),
		math.MaxUint64 - uint64(r.IntN(2)), uint64(r.IntN(4))}[r.IntN(8)]
}

// mutate changes a message here and there.
func (f Forger) mutate(r *rand.Rand, m proto.Message) proto.Message {
	m.Entries = slices.Clone(m.Entries)
	numbers := []*uint64{&m.From, &m.Term, &m.Term, &m.LogTerm, &m.Index, &m.Commit, &m.Commit, &m.Hint}
	for i := range m.Entries {
		e := &m.Entries[i]
		e.Cmd = slices.Clone(e.Cmd)
		numbers = append(numbers, &e.Term)
	}
	for range 1 + r.IntN(2) {
		at := r.IntN(len(numbers) + 3)
		switch {
		case at < len(numbers):
			*numbers[at] = f.number(r, *numbers[at])
		case at == len(numbers):
			m.Kind = proto.MessageKind(r.IntN(16))
		case at == len(numbers)+1:
			m.Reject = !m.Reject
		case len(m.Entries) > 0:
			f.spoil(r, &m.Entries[r.IntN(len(m.Entries))])
		}
	}
	return m
}

func (f Forger) spoil(r *rand.Rand, e *proto.Entry) {
	if len(e.Cmd) == 0 || r.IntN(3) == 0 {
		e.Kind = proto.EntryKind(r.IntN(4))
		return
	}
	e.Cmd[r.IntN(len(e.Cmd))] ^= byte(1 << r.IntN(8))
}
