package shard

import "github.com/arionkv/arion/internal/raft"

// LogEnd describes the last entry in the log of a closed replica, committed or not. It serves to
// choose among outdated copies of a shard, none of which may be opened.
type LogEnd struct {
	Term, Index uint64
	WrittenMS   uint64 // Unix time of the last command near the end, 0 = there is none
	// CommandIndex is the index of that command. AppliedIndex stops there once the whole log is
	// applied, because it does not count elections and changes of membership.
	CommandIndex uint64
	// DataIndex is the command that a database must include for the log to bring it up to date.
	DataIndex uint64
}

// EndOfLog reads the end of the log of a replica that need not be open.
func EndOfLog(host *raft.Host, group, replicaID int64) (LogEnd, error) {
	end, err := host.End(uint64(group), uint64(replicaID))
	l := LogEnd{Term: end.Term, Index: end.Index, CommandIndex: end.CommandIndex, DataIndex: end.DataIndex}
	if _, e, unreadable := decodeEntry(end.Command); unreadable == nil {
		l.WrittenMS = e.StampMS
	}
	return l, err
}
