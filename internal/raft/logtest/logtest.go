// Package logtest writes raft logs for the tests of tools that read them.
package logtest

import (
	"errors"
	"os"

	"github.com/arionkv/arion/internal/raft/logread"
	"github.com/arionkv/arion/internal/raft/proto"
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
		entry := proto.Entry{Index: e.Index, Term: e.Term, Cmd: e.Payload}
		if len(e.Payload) > 0 {
			entry.Kind = proto.EntryCommand
		}
		u := proto.Update{ShardID: e.Shard, ReplicaID: e.Replica, State: proto.State{Term: e.Term}, EntriesToSave: []proto.Entry{entry}}
		err = errors.Join(err, log.SaveRaftState([]proto.Update{u}))
	}
	return errors.Join(err, log.Close())
}
