package raft

import (
	"github.com/lni/dragonboat/v4/raftpb"
	"math"

	"github.com/arionkv/arion/internal/invariant"
)

// checkUpdate asserts raft's promises about what a replica saves on top of the state saved before.
func checkUpdate(before raftpb.State, u *raftpb.Update) {
	check := func(holds bool, what string) {
		if !holds {
			invariant.Check(false, "replica %d of group %x %s: saved %+v, then %+v", u.ReplicaID, u.ShardID, what, before, u.State)
		}
	}
	now := before
	if !raftpb.IsEmptyState(u.State) {
		now = u.State
	}
	check(now.Term >= before.Term, "goes back to an earlier term")
	check(now.Term > before.Term || before.Vote == 0 || now.Vote == before.Vote, "changes its vote within a term")
	check(now.Commit >= before.Commit, "takes back a commit")
	for i, e := range u.EntriesToSave {
		check(e.Index > before.Commit, "overwrites a committed entry")
		check(e.Term <= now.Term, "saves an entry of a future term")
		if i > 0 {
			previous := &u.EntriesToSave[i-1]
			check(e.Index == previous.Index+1 && e.Term >= previous.Term, "saves entries out of order")
		}
	}
}

func (l timedLog) checkUpdates(updates []raftpb.Update) {
	for i := range updates {
		u := &updates[i]
		if saved, err := l.ReadRaftState(u.ShardID, u.ReplicaID, math.MaxUint64); err == nil {
			checkUpdate(saved.State, u)
		}
	}
}
