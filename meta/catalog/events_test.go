package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
)

// viaLog applies a command as the log carries it.
func viaLog(t *testing.T, s *State, c Command, want fault.Code) *State {
	t.Helper()
	c, err := Decode(Encode(c))
	require.NoError(t, err)
	s, r := s.Apply(s.Index+1, c)
	require.Equal(t, want, r.Code, r.Hint)
	restored, err := Restore(s.Snapshot())
	require.NoError(t, err)
	require.Equal(t, s, restored)
	return s
}

func TestEventsAreBoundedByKind(t *testing.T) {
	failure := Event{UnixMS: 1, Kind: "node", Warning: true, Subject: "a", Text: "b", By: "c"}
	first := viaLog(t, New(), &WithEvents{&SetLevel{LevelLively}, []Event{failure}}, fault.OK)
	var moves []Event
	for i := range EventsPerKind + 5 {
		moves = append(moves, Event{UnixMS: int64(i), Kind: "shard"})
	}
	s := viaLog(t, first, &WithEvents{&ConfirmLeaders{}, moves}, fault.OK)
	require.Equal(t, append([]Event{failure}, moves[5:]...), s.Events())
	require.Len(t, first.Events(), 1, "an earlier state does not change")
	require.Equal(t, first.Edited, s.Edited, "new leaders are no reason to copy the catalog")
}

func TestRefusedCommandLeavesNoEvent(t *testing.T) {
	s := viaLog(t, New(), &WithEvents{&ForgetNode{7}, []Event{{Kind: "node"}}}, fault.NotFound)
	require.Empty(t, s.Events())
}

func TestEventsDoNotNest(t *testing.T) {
	_, err := Decode(Encode(&WithEvents{Command: &WithEvents{Command: &ForgetNode{}}}))
	require.ErrorIs(t, err, ErrMalformed)
}

func TestReleaseLevel(t *testing.T) {
	starts := func(level int32) Command {
		return &RegisterNode{Node: Node{ID: 1, RPCAddress: "a", ReleaseLevel: level}}
	}
	s := viaLog(t, New(), starts(1), fault.OK)
	s = viaLog(t, s, starts(0), fault.OK)
	s = viaLog(t, s, &RaiseRelease{1}, fault.WrongState)
	s = viaLog(t, s, starts(1), fault.OK)
	s = viaLog(t, s, &RaiseRelease{1}, fault.OK)
	require.Equal(t, s.Index, s.Version, "nodes are told")
	s = viaLog(t, s, starts(0), fault.Inconsistent)
	viaLog(t, s, &RaiseRelease{0}, fault.WrongState)
}
