// Package logtest writes raft logs for the tests of tools that read them.
package logtest

import (
	"errors"
	"os"

	pb "github.com/lni/dragonboat/v4/raftpb"

	"github.com/arionkv/arion/internal/raft/logread"
	"github.com/arionkv/arion/internal/raft/wal"
)

// Write makes a log of commands in dir. Their terms and payloads need not make sense.
func Write(dir string, entries []logread.Entry) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	log, err := wal.Open(wal.Options{Dir: dir})
	if err != nil {
		return err
	}
	for _, e := range entries {
		u := pb.Update{ShardID: e.Shard, ReplicaID: e.Replica, State: pb.State{Term: e.Term}, EntriesToSave: []pb.Entry{{Index: e.Index, Term: e.Term, Cmd: e.Payload}}}
		err = errors.Join(err, log.SaveRaftState([]pb.Update{u}, 0))
	}
	return errors.Join(err, log.Close())
}
