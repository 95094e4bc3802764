package raft

import (
	"path/filepath"
	"sync/atomic"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"

	"github.com/arionkv/arion/internal/raft/wal"
)

// LogDir is the directory of the log, below that of the deployment.
const LogDir = "log"

// logFactory makes dragonboat use package wal. dragonboat chooses the directory, and opens and
// closes the store. made gives the Host access to it as well, for reading the logs of replicas that
// are not running.
type logFactory struct {
	wal.Options
	made    *atomic.Pointer[wal.Store]
	delays  *delays
	stepped func(worker uint64)
}

// Name implements config.LogDBFactory. It is recorded in the directory.
func (f logFactory) Name() string { return wal.Name }

// Create implements config.LogDBFactory.
func (f logFactory) Create(_ config.NodeHostConfig, _ config.LogDBCallback, dirs, _ []string) (raftio.ILogDB, error) {
	o := f.Options
	o.Dir = filepath.Join(dirs[0], LogDir)
	s, err := wal.Open(o)
	if err != nil {
		return nil, err
	}
	f.made.Store(s)
	return timedLog{s, f.delays, f.stepped}, nil
}
