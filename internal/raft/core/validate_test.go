package core

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

// settledGroup has replica 1 as its leader in term 2, and five committed entries.
func settledGroup(t *testing.T) *script {
	s := &script{t: t}
	s.run(strings.Fields("quietly found 3"))
	s.run(strings.Fields("quietly propose 1 a"))
	for _, n := range s.nodes {
		n.core.cfg.Check = func(cmd []byte) error {
			if string(cmd) == "unreadable" {
				return errors.New("it is of a newer release")
			}
			return nil
		}
	}
	return s
}

// step passes m to a replica, and returns what that sends at once.
func (s *script) step(to uint64, m proto.Message) ([]Envelope, error) {
	n := s.nodes[to-1]
	m.ShardID, m.To = 1, to
	for i := range m.Entries {
		m.Entries[i].Index = m.Index + 1 + uint64(i)
	}
	n.core.Effects().Reset()
	err := n.core.Step(s.conditions(n), target(m.From), &m)
	return n.core.Effects().Messages, err
}

func appendOf(entries ...proto.Entry) proto.Message {
	return proto.Message{Kind: proto.MsgAppend, From: 1, Term: 2, Index: 5, LogTerm: 2, Commit: 5, Entries: entries}
}

func command(text string) proto.Entry {
	return proto.Entry{Kind: proto.EntryCommand, Term: 2, Cmd: []byte(text)}
}

func TestImpossibleMessagesChangeNothing(t *testing.T) {
	change := func(c proto.Change) proto.Entry {
		return proto.Entry{Kind: proto.EntryChange, Term: 2, Cmd: c.AppendTo(nil)}
	}
	removal := change(proto.Change{Kind: proto.Remove, ReplicaID: 3})
	for name, tc := range map[string]struct {
		to uint64
		m  proto.Message
	}{
		"no kind":                   {2, proto.Message{From: 1, Term: 2}},
		"no sender":                 {2, proto.Message{Kind: proto.MsgHeartbeat, Term: 2}},
		"from itself":               {2, proto.Message{Kind: proto.MsgHeartbeat, From: 2, Term: 2}},
		"from the library's thread": {2, proto.Message{Kind: proto.MsgHeartbeat, From: 1<<64 - 1, Term: 2}},
		"no term":                   {2, proto.Message{Kind: proto.MsgHeartbeat, From: 1}},
		"a term far ahead":          {2, proto.Message{Kind: proto.MsgHeartbeat, From: 1, Term: 3 + maxTermStep}},
		"a heartbeat with entries":  {2, proto.Message{Kind: proto.MsgHeartbeat, From: 1, Term: 2, Entries: []proto.Entry{command("b")}}},
		"a log from the future":     {2, proto.Message{Kind: proto.MsgVote, From: 3, Term: 3, Index: 9, LogTerm: 3, Transfer: true}},
		"an entry from the future":  {2, appendOf(proto.Entry{Term: 3})},
		"terms that fall":           {2, appendOf(proto.Entry{Term: 1})},
		"an empty command":          {2, appendOf(command(""))},
		"an unreadable command":     {2, appendOf(command("b"), command("unreadable"))},
		"a member without a target": {2, appendOf(change(proto.Change{ReplicaID: 4}))},
		"two changes at once":       {2, appendOf(removal, removal)},
		"another past":              {2, proto.Message{Kind: proto.MsgAppend, From: 1, Term: 2, Index: 4, LogTerm: 1}},
		"an entry never sent":       {1, proto.Message{Kind: proto.MsgAppendReply, From: 2, Term: 2, Index: 6}},
		"a read never begun":        {1, proto.Message{Kind: proto.MsgHeartbeatReply, From: 2, Term: 2, Hint: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			s := settledGroup(t)
			c := s.nodes[tc.to-1].core
			before := c.state
			sent, err := s.step(tc.to, tc.m)
			require.ErrorIs(t, err, ErrInvalid)
			require.Empty(t, sent)
			require.Empty(t, c.Effects().Saves)
			require.Equal(t, before, c.state)
		})
	}
}

func TestLeaderWithUnreadableEntriesLosesItsFollower(t *testing.T) {
	s := settledGroup(t)
	answers := func() bool {
		sent, err := s.step(2, proto.Message{Kind: proto.MsgHeartbeat, From: 1, Term: 2})
		require.NoError(t, err)
		return len(sent) == 1
	}
	for end := s.now + rejectTime; s.now <= end; s.now += testTick {
		require.True(t, answers())
		_, err := s.step(2, appendOf(command("unreadable")))
		require.ErrorIs(t, err, ErrInvalid)
	}
	require.False(t, answers())
	s.now += streakPause
	require.True(t, answers(), "the entries have stopped coming")
}

func TestDisputeFailsAReplicaOnlyIfItLasts(t *testing.T) {
	for pause, fails := range map[time.Duration]bool{testTick: true, streakGap + 1: false} {
		s := settledGroup(t)
		for end := s.now + 2*disputeTime; s.now <= end; s.now += pause {
			_, err := s.step(2, proto.Message{Kind: proto.MsgAppend, From: 1, Term: 2, Index: 4, LogTerm: 1})
			require.ErrorIs(t, err, ErrInvalid)
		}
		require.Equal(t, fails, errors.Is(s.nodes[1].core.Effects().Failure, ErrDisputed))
	}
}

func TestLateHeartbeatDoesNotShortenThePromise(t *testing.T) {
	s := settledGroup(t)
	for _, at := range []time.Duration{time.Second, time.Second - 2*testTick} {
		s.now = at
		_, err := s.step(2, proto.Message{Kind: proto.MsgHeartbeat, From: 1, Term: 2})
		require.NoError(t, err)
	}
	require.Equal(t, epoch.Add(time.Second+(testElection-promiseMarginTicks)*testTick), s.nodes[1].core.promised)
}

func TestReplicaWithoutVotesStillFollows(t *testing.T) {
	s := settledGroup(t)
	s.nodes[1].NoVotes = true
	s.run(strings.Fields("quietly transfer 1 2"))
	s.run(strings.Fields("quietly wait 6"))
	s.run(strings.Fields("quietly propose 1 b"))
	require.Equal(t, s.nodes[0].machine, s.nodes[1].machine)
	s.run(strings.Fields("crash 1"))
	s.run(strings.Fields("quietly wait 40"))
	require.EqualValues(t, 2, s.lastTerm, "replica 3 has no majority without the vote of replica 2")
}

func TestUnfitReplicaLeadsOnlyIfNoOtherDoes(t *testing.T) {
	s := settledGroup(t)
	s.nodes[1].Unfit, s.nodes[2].Unfit = true, true
	s.run(strings.Fields("crash 1"))
	s.run(strings.Fields("quietly wait 29"))
	require.EqualValues(t, 2, s.lastTerm)
	s.run(strings.Fields("quietly wait 11"))
	require.EqualValues(t, 3, s.lastTerm)
}
