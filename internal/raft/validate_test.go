package raft

import (
	"errors"
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/require"
)

func changeEntry(index uint64, c raftpb.ConfigChange) raftpb.Entry {
	return raftpb.Entry{Type: raftpb.ConfigChangeEntry, Index: index, Term: 4, Cmd: raftpb.MustMarshal(&c)}
}

// validateAppend has one entry of each kind: a proposal, the empty one of a new leader, and a change of members.
func validateAppend() *raftpb.Message {
	m := message(raftpb.Replicate, 1, 2, 4)
	m.LogIndex, m.LogTerm, m.Commit = 10, 3, 10
	m.Entries = []raftpb.Entry{
		{Type: raftpb.EncodedEntry, Index: 11, Term: 3, Key: 1, ClientID: 1, Cmd: []byte("\x00good")},
		{Index: 12, Term: 4},
		changeEntry(13, raftpb.ConfigChange{Type: raftpb.AddNonVoting, ReplicaID: 4, Address: string(NodeTarget(4))}),
	}
	return m
}

func onlyGood(cmd []byte) error {
	if string(cmd) != "good" {
		return errors.New("unknown command")
	}
	return nil
}

// Each case breaks one rule only.
func TestRulesForAMessage(t *testing.T) {
	type msg = raftpb.Message
	require.NoError(t, validate(validateAppend(), onlyGood))
	for name, spoil := range map[string]func(*msg){
		"no term":                    func(m *msg) { *m = msg{Type: raftpb.Heartbeat} },
		"heartbeat with entries":     func(m *msg) { m.Type = raftpb.Heartbeat },
		"candidate that has led":     func(m *msg) { m.Type, m.Entries, m.LogTerm = raftpb.RequestVote, nil, m.Term },
		"predecessor without a term": func(m *msg) { m.LogTerm = 0 },
		"term without a predecessor": func(m *msg) { m.Entries, m.LogIndex = nil, 0 },
		"predecessor of the future":  func(m *msg) { m.Entries, m.LogTerm = nil, 5 },
		"index that may overflow":    func(m *msg) { m.Entries, m.LogIndex = nil, maxIndex+1 },
		"hole":                       func(m *msg) { m.Entries[2].Index++ },
		"older than its predecessor": func(m *msg) { m.Entries[0].Term = 2 },
		"terms fall":                 func(m *msg) { m.Entries[2].Term = 3 },
		"entry of the future":        func(m *msg) { m.Entries[2].Term = 5 },
		"session":                    func(m *msg) { m.Entries[0].SeriesID = 1 },
		"no key":                     func(m *msg) { m.Entries[0].Key = 0 },
		"no client":                  func(m *msg) { m.Entries[0].ClientID = 0 },
		"no command":                 func(m *msg) { m.Entries[0].Cmd = nil },
		"compressed":                 func(m *msg) { m.Entries[0].Cmd[0] = 2 },
		"unknown command":            func(m *msg) { m.Entries[0].Cmd[1]++ },
		"unchecked command":          func(m *msg) { m.Entries[1].Cmd = []byte("x") },
		"member 0":                   func(m *msg) { m.Entries[2] = changeEntry(13, raftpb.ConfigChange{Type: raftpb.RemoveNode}) },
		"witness": func(m *msg) {
			m.Entries[2] = changeEntry(13, raftpb.ConfigChange{Type: raftpb.AddWitness, ReplicaID: 4})
		},
		"address for a target": func(m *msg) { m.Entries[2] = changeEntry(13, raftpb.ConfigChange{ReplicaID: 4, Address: "a:1"}) },
	} {
		m := validateAppend()
		spoil(m)
		require.ErrorIs(t, validate(m, onlyGood), errInvalid, name)
	}
}

// A follower that catches up is sent many changes at once.
func TestAllButOneChangeOfMembersMustBeCommitted(t *testing.T) {
	m := validateAppend()
	m.Entries = append(m.Entries, changeEntry(14, raftpb.ConfigChange{Type: raftpb.RemoveNode, ReplicaID: 3}))
	m.Commit = 12
	require.ErrorIs(t, validate(m, onlyGood), errInvalid)
	m.Commit = 13
	require.NoError(t, validate(m, onlyGood))
}
