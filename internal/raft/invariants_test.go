package raft

import (
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/require"
)

func TestUpdatesThatBreakRaftsPromisesPanic(t *testing.T) {
	before := raftpb.State{Term: 5, Vote: 1, Commit: 10}
	for name, u := range map[string]raftpb.Update{
		"earlier term": {State: raftpb.State{Term: 4, Vote: 1, Commit: 10}},
		"second vote":  {State: raftpb.State{Term: 5, Vote: 2, Commit: 10}},
		"lower commit": {State: raftpb.State{Term: 6, Commit: 9}},
		"overwrite":    {EntriesToSave: []raftpb.Entry{{Index: 10, Term: 5}}},
		"future term":  {EntriesToSave: []raftpb.Entry{{Index: 11, Term: 6}}},
		"gap":          {EntriesToSave: []raftpb.Entry{{Index: 11, Term: 5}, {Index: 13, Term: 5}}},
	} {
		require.Panics(t, func() { checkUpdate(before, &u) }, name)
	}
	next := raftpb.Update{State: raftpb.State{Term: 6, Vote: 2, Commit: 11}, EntriesToSave: []raftpb.Entry{{Index: 11, Term: 5}, {Index: 12, Term: 6}}}
	require.NotPanics(t, func() { checkUpdate(before, &next) })
}
