//go:build invariants

package raft

import (
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"net"
	"slices"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// Forger sends malformed and impossible raft messages, to test that a host survives them. It is
// built only with the invariants tag.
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
	for _, from := range f.Members {
		for _, messages := range f.lies() {
			if err := f.tell(addr, f.sign(from, to, messages)...); err != nil {
				return err
			}
		}
	}
	for range random {
		lies := slices.Concat(f.truths(), slices.Concat(slices.Collect(maps.Values(f.lies()))...))
		m := f.mutate(r, lies[r.IntN(len(lies))])
		if err := f.tell(addr, f.sign(f.Members[r.IntN(len(f.Members))], to, []raftpb.Message{m})...); err != nil {
			return err
		}
	}
	return nil
}

// hintSender is a placeholder that sign replaces with the sender's id. A vote request with that
// hint claims to be part of a leadership transfer.
const hintSender = 9

func (f Forger) sign(from, to uint64, messages []raftpb.Message) []raftpb.Message {
	for i := range messages {
		m := &messages[i]
		m.ShardID, m.To, m.From = f.Shard, to, from
		if m.Hint == hintSender {
			m.Hint = from
		}
	}
	return messages
}

// tell sends messages and returns once they have been read, or refused.
func (f Forger) tell(addr string, messages ...raftpb.Message) error {
	batch := raftpb.MessageBatch{BinVer: raftio.TransportBinVersion, DeploymentId: f.deployment(), Requests: messages}
	return f.send(addr, kindMessages, raftpb.MustMarshal(&batch))
}

func (f Forger) deployment() uint64 { return Options{Cluster: f.Cluster}.deploymentID() }

func (f Forger) send(addr string, kind byte, body []byte) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Write(appendHello(nil, kind, f.deployment(), 0)); err != nil {
		return err
	}
	if writeFrame(conn, body) != nil || conn.(*net.TCPConn).CloseWrite() != nil {
		return nil // refused before all of it was sent
	}
	_, _ = io.Copy(io.Discard, conn)
	return nil
}

func proposal(index, term uint64, cmd []byte) raftpb.Entry {
	return raftpb.Entry{Type: raftpb.EncodedEntry, Index: index, Term: term, Key: 1, ClientID: 1, Cmd: append([]byte{encodedPlain}, cmd...)}
}

// append is a message with entries behind the last one, which it commits.
func (f Forger) append(entries ...raftpb.Entry) []raftpb.Message {
	return []raftpb.Message{{Type: raftpb.Replicate, Term: f.Term, LogIndex: f.Last, LogTerm: f.Term,
		Commit: f.Last + uint64(len(entries)), Entries: entries}}
}

// lies returns messages that no correct member sends, by description. Most of them once crashed the
// receiver, some at every restart.
func (f Forger) lies() map[string][]raftpb.Message {
	cmd, next := make([]byte, 8), f.Last+1
	strange := proposal(next, f.Term, cmd)
	strange.Cmd[0] = 0xff
	nowhere := raftpb.MustMarshal(&raftpb.ConfigChange{Type: raftpb.AddNode, ReplicaID: 9})
	return map[string][]raftpb.Message{
		"commit beyond the log":         {{Type: raftpb.Heartbeat, Term: f.Term, Commit: f.Last + 1000}},
		"entries behind nothing":        {{Type: raftpb.Replicate, Term: f.Term, LogIndex: f.Last + 1000, Commit: f.Last + 1000}},
		"another past":                  {{Type: raftpb.Replicate, Term: f.Term, LogIndex: 3, LogTerm: 1, Entries: []raftpb.Entry{proposal(4, f.Term, cmd)}}},
		"a hole":                        f.append(proposal(f.Last+5, f.Term, cmd)),
		"terms that fall":               f.append(proposal(next, f.Term, cmd), proposal(next+1, 0, cmd)),
		"a command that does not parse": f.append(proposal(next, f.Term, []byte("nonsense!"))),
		"an encoding that nobody knows": f.append(strange),
		"a change that does not parse":  f.append(raftpb.Entry{Type: raftpb.ConfigChangeEntry, Index: next, Term: f.Term, Cmd: []byte{0xff}}),
		"a member without an address":   f.append(raftpb.Entry{Type: raftpb.ConfigChangeEntry, Index: next, Term: f.Term, Cmd: nowhere}),
		"a candidate without a term":    {{Type: raftpb.RequestPreVote, LogIndex: f.Last, LogTerm: f.Term}},
		"the last of all terms":         {{Type: raftpb.RequestVote, Term: math.MaxUint64, LogIndex: next, LogTerm: f.Term, Hint: hintSender}},
		"an acknowledgement of what was never sent": {
			{Type: raftpb.ReplicateResp, Term: f.Term, LogIndex: f.Last + 1000}, {Type: raftpb.ReplicateResp, Term: f.Term, LogIndex: math.MaxUint64}},
	}
}

// truths are what a member may really send now.
func (f Forger) truths() []raftpb.Message {
	return []raftpb.Message{
		{Type: raftpb.Heartbeat, Term: f.Term, Commit: f.Last}, {Type: raftpb.HeartbeatResp, Term: f.Term},
		{Type: raftpb.ReplicateResp, Term: f.Term, LogIndex: f.Last}, {Type: raftpb.Replicate, Term: f.Term, LogIndex: f.Last, LogTerm: f.Term, Commit: f.Last},
		{Type: raftpb.RequestPreVote, Term: f.Term + 1, LogIndex: f.Last, LogTerm: f.Term}, {Type: raftpb.RequestPreVoteResp, Term: f.Term + 1},
		{Type: raftpb.NoOP, Term: f.Term}, {Type: raftpb.SnapshotReceived}, {Type: raftpb.RateLimit, Term: f.Term, Hint: 1},
	}
}

// number picks a replacement for v, favouring boundary values and those near the current index or
// term.
func (f Forger) number(r *rand.Rand, v uint64) uint64 {
	return []uint64{0, v + 1, v - 1, f.Last + uint64(r.IntN(5)), f.Term + uint64(r.IntN(3)), r.Uint64(),
		math.MaxUint64 - uint64(r.IntN(2)), uint64(r.IntN(4))}[r.IntN(8)]
}

// mutate changes a message here and there.
func (f Forger) mutate(r *rand.Rand, m raftpb.Message) raftpb.Message {
	m.Entries = slices.Clone(m.Entries)
	numbers := []*uint64{&m.From, &m.Term, &m.Term, &m.LogTerm, &m.LogIndex, &m.Commit, &m.Commit, &m.Hint}
	for i := range m.Entries {
		e := &m.Entries[i]
		e.Cmd = slices.Clone(e.Cmd)
		numbers = append(numbers, &e.Index, &e.Term, &e.Key, &e.ClientID)
	}
	for range 1 + r.IntN(2) {
		at := r.IntN(len(numbers) + 3)
		switch {
		case at < len(numbers):
			*numbers[at] = f.number(r, *numbers[at])
		case at == len(numbers):
			m.Type = raftpb.MessageType(r.IntN(30))
		case at == len(numbers)+1:
			m.Reject = !m.Reject
		case len(m.Entries) > 0:
			f.spoil(r, &m.Entries[r.IntN(len(m.Entries))])
		}
	}
	return m
}

func (f Forger) spoil(r *rand.Rand, e *raftpb.Entry) {
	if len(e.Cmd) == 0 || r.IntN(3) == 0 {
		e.Type = raftpb.EntryType(r.IntN(5))
		return
	}
	e.Cmd[r.IntN(len(e.Cmd))] ^= byte(1 << r.IntN(8))
}
