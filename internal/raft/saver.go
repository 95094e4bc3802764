package raft

import (
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/raft/proto"
)

// maxUnsavedBytes bounds the entries of all groups that wait for the log. Beyond it, proposals are
// refused, and the entries of other leaders are dropped to be sent again.
const maxUnsavedBytes = 256 << 20

// maxWriteBytes ends a write, so that a long queue is acknowledged in steps and does not look like a stalled disk.
const maxWriteBytes = 16 << 20

// saver writes the updates of all groups to the log, in the order of their arrival. Those that gather
// during one sync share the next.
type saver struct {
	host    *Host
	bytes   atomic.Int64
	running atomic.Bool // changed only with mu held

	mu    sync.Mutex
	queue []queuedSave

	// The worker's buffers.
	taken   []queuedSave
	updates []proto.Update
	batch   batch
}

type queuedSave struct {
	core.Save
	group *Group
	bytes int64
}

func (s *saver) overloaded() bool { return s.bytes.Load() > maxUnsavedBytes }

// add queues the saves of a locked group. start must follow.
func (s *saver) add(g *Group, saves []core.Save) {
	g.saves.Add(len(saves))
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, save := range saves {
		q := queuedSave{Save: save, group: g}
		for i := range save.EntriesToSave {
			q.bytes += int64(len(save.EntriesToSave[i].Cmd))
		}
		s.bytes.Add(q.bytes)
		s.queue = append(s.queue, q)
	}
}

// start makes sure that a worker is writing.
func (s *saver) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) > 0 && !s.running.Swap(true) {
		s.host.workers.run(s.saveQueued)
	}
}

func (s *saver) saveQueued() {
	for s.take() {
		if err := s.write(); err != nil {
			// What was saved last may not be on the disk, and a sync that succeeds later would not prove it.
			s.host.log.WithError(err).Error("the raft log has failed, the server stops")
			panic(err)
		}
		for i := range s.taken {
			q := &s.taken[i]
			s.bytes.Add(-q.bytes)
			q.group.run(&s.batch, (*core.Core).Saved)
			q.group.saves.Done()
		}
		s.host.finish(&s.batch, true, nil)
		clear(s.taken)
		clear(s.updates)
	}
}

// take moves the start of the queue to s.taken. If it is empty, the worker ends.
func (s *saver) take() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for bytes := int64(0); n < len(s.queue) && bytes < maxWriteBytes; n++ {
		bytes += s.queue[n].bytes
	}
	all := s.queue
	s.taken, s.queue = all[:n], s.taken[:0]
	s.queue = append(s.queue, all[n:]...)
	clear(all[n:])
	s.running.Store(len(s.taken) > 0)
	return len(s.taken) > 0
}

func (s *saver) write() error {
	h := s.host
	s.updates = s.updates[:0]
	for i := range s.taken {
		s.updates = append(s.updates, s.taken[i].Update)
	}
	h.delays.begin()
	defer h.stalled.Store(false)
	defer h.delays.end()
	if isOrdinary(s.updates) {
		defer h.delays.noteOrdinary(h.delays.now())
	}
	if err := h.wal.SaveRaftState(s.updates); err != nil {
		return err
	}
	return s.truncate()
}

// truncate records the snapshots of all truncations with one sync, and then drops their entries.
func (s *saver) truncate() error {
	var snapshots []proto.Update
	for i := range s.taken {
		if q := &s.taken[i]; q.Truncation != nil {
			snapshots = append(snapshots, proto.Update{ShardID: q.ShardID, ReplicaID: q.ReplicaID, Snapshot: q.Truncation.Snapshot})
		}
	}
	if snapshots == nil {
		return nil
	}
	err := s.host.wal.SaveSnapshots(snapshots)
	for i := range s.taken {
		if q := &s.taken[i]; q.Truncation != nil && err == nil {
			err = s.host.wal.RemoveEntriesTo(q.ShardID, q.ReplicaID, q.Truncation.UpTo)
		}
	}
	return err
}
