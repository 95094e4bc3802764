package wal

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/reclaim"
	"github.com/arionkv/arion/internal/tasks"
)

// Options of a Store. Dir is needed.
type Options struct {
	Dir string
	// MustExist refuses an empty directory: there was a log.
	MustExist bool
	// SyncInterval, if not 0, acknowledges entries once they are written to the file and syncs at
	// this interval. A machine crash can then lose the latest entries; a process crash cannot.
	// Terms, votes, membership changes and snapshots are always synced first.
	SyncInterval time.Duration
	// EraseAfter, if not 0, is about how long a file may keep entries that are no longer needed.
	EraseAfter time.Duration
	// OnSync is told how long each sync took; may be nil.
	OnSync func(time.Duration)
	Log    *logrus.Entry // may be nil
	// Task, unless it is nil, is told whether segments could be prepared and freed.
	Task *tasks.Task

	// disk is for tests. maxSegment too; 0 = maxSegmentBytes.
	disk       disk
	maxSegment int64
	now        func() time.Time // for tests; nil = time.Now
}

// Store is the raft log of a node. All methods are safe for concurrent use.
//
// The state in memory changes before its record is written, so a concurrent reader may see an
// update whose save has not returned yet. The first failed write or sync of a record fails all
// later saves. A lack of space or quota is no failure: saves wait for space.
type Store struct {
	o      Options
	disk   disk
	unlock func() error // of the directory; nil if it is not locked

	mu       sync.Mutex
	cond     *sync.Cond // synced, written, next, err or flushing changed
	replicas map[proto.ID]*replica
	segs     []*segment // in use, oldest first; the last is cur
	cur      *segment
	next     *segment // ready for use, or nil

	buf, idle []byte // records from written to end; a spare buffer
	start     int    // of the record being made, in buf
	// Positions: of the end of all records, of what is in the file, of what is
	// durable. written ≤ end, synced ≤ written; all in cur.
	end, written uint64
	synced       atomic.Uint64 // changed under mu; Durable reads it without
	flushing     bool
	syncing      bool   // a sync of cur is in progress
	frozen       bool   // a change of segment is waiting for space; see writeBufferAndRelock
	unsynced     []byte // a copy of the records before written that may not be durable; owned by the flusher
	torn         uint64 // behind what a crash left there, at open
	outdated     bool   // the manifest had an older format, at open
	// dirty lists the replicas whose commit or compacted index has changed in memory only. Their
	// state is appended to the next record. Losing it in a crash is harmless: raft learns the
	// commit index again, and compacted entries merely reappear.
	dirty []*replica
	// attested is up to where a record says that the log was durable, dataEnd is
	// behind the last record that says anything else. See attest.
	attested, dataEnd uint64
	want              int64 // bytes the next segment must take
	meanWrite         int   // bytes, over the last writes
	bursts            bool  // large writes since the last tick
	err               error // the first failed write or sync

	// Of the keeper alone.
	gone   []*segment // not part of the log any more, but their files are there
	warned time.Time

	// The keeper's state for erasing; see erase.go.
	spareStaleMS map[string]int64 // segment.staleMS of each spare, by name
	reviewed     time.Time
	undated      bool // the manifest lacks the staleMS of some segment

	deleted reclaim.Queue

	wake    chan struct{}
	stop    chan struct{}
	stopped sync.WaitGroup
	close   sync.Once
	stats   struct{ written, segments, bytes, live atomic.Uint64 }
}

// Stats are numbers for metrics.
type Stats struct {
	WrittenBytes uint64 // to segments, since open
	Segments     uint64 // files, prepared ones included
	Bytes        uint64 // of those files
	LiveBytes    uint64 // of entries that are needed, as of the last second
}

// Stats does not block.
func (s *Store) Stats() Stats {
	return Stats{s.stats.written.Load(), s.stats.segments.Load(), s.stats.bytes.Load(), s.stats.live.Load()}
}

// name is a replica in messages. The directory of a shard's replica ends with
// the number of its group.
func name(id proto.ID) string {
	return fmt.Sprintf("replica %d of group %x", id.ReplicaID, id.ShardID)
}

func key(shard, replica uint64) proto.ID {
	return proto.ID{ShardID: shard, ReplicaID: replica}
}

// replicaLocked returns a replica, creating it if necessary. Only paths that write may use it:
// the next checkpoint would record a replica that was created by a mere lookup.
func (s *Store) replicaLocked(id proto.ID) *replica {
	r := s.replicas[id]
	if r == nil {
		r = &replica{id: id}
		s.replicas[id] = r
	}
	return r
}

// Replicas lists the replicas of which the log holds anything, in ascending order.
func (s *Store) Replicas() []proto.ID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ids()
}

// Stored is all that the log holds of a replica, apart from its entries.
type Stored struct {
	// State.Commit is at least Snapshot.Index.
	State     proto.State
	Snapshot  proto.Snapshot
	Bootstrap *proto.Bootstrap // nil if none was saved
	// The log has the entries after Compacted, up to and including Last.
	Compacted, Last uint64
}

// Describe returns what the log holds of a replica, and false if that is nothing.
func (s *Store) Describe(shard, id uint64) (Stored, bool) {
	s.mu.Lock()
	r := s.replicas[key(shard, id)]
	if r == nil {
		s.mu.Unlock()
		return Stored{}, false
	}
	stored := Stored{State: r.state, Compacted: r.compacted, Last: r.last}
	snapshot, bootstrap := r.snapshot, r.bootstrap
	s.mu.Unlock()
	// Both were encoded by this process, when they were saved or recovered, so decoding cannot fail.
	if snapshot != nil {
		stored.Snapshot, _ = proto.DecodeSnapshot(snapshot)
	}
	if bootstrap != nil {
		b, _ := proto.DecodeBootstrap(bootstrap)
		stored.Bootstrap = &b
	}
	stored.State.Commit = max(stored.State.Commit, stored.Snapshot.Index) // it may be older, see dirty
	return stored, true
}

// SaveBootstrapInfo durably records how a replica came to be.
func (s *Store) SaveBootstrapInfo(shard, id uint64, b proto.Bootstrap) error {
	blob := b.AppendTo(nil)
	return s.save(itemLen+8+len(blob), func() {
		s.replicaLocked(key(shard, id)).bootstrap = blob
		s.buf = appendBlob(s.buf, itemBootstrap, flagFormat2, shard, id, 0, blob)
	})
}

// save appends and syncs one record. encode is called with s.mu held and must append at most n
// bytes of items to s.buf.
func (s *Store) save(n int, encode func()) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.reserveAndRelock(n); err != nil {
		return err
	}
	s.beginLocked()
	encode()
	s.endLocked()
	return s.syncAndRelock(s.end)
}

// SaveRaftState saves the updates of any number of replicas. It does not wait for the disk when
// nothing changed but commit indexes, unless an update asks for that.
//
// After a crash, each update is present entirely or not at all. That does not hold for the call as
// a whole, which may be split into several records.
func (s *Store) SaveRaftState(updates []proto.Update) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	most := inMemory
	for len(updates) > 0 {
		n, bytes := 0, 0
		for n < len(updates) && (n == 0 || bytes < maxRecordBytes) {
			bytes += updateBound(&updates[n])
			n++
		}
		if err := s.reserveAndRelock(bytes); err != nil {
			return err
		}
		s.buf = slices.Grow(s.buf, bytes+recordLen+len(s.dirty)*(itemLen+stateLen))
		need, err := s.recordLocked(updates[:n])
		if err != nil {
			return s.fail(err)
		}
		most = max(most, need)
		updates = updates[n:]
	}
	switch most {
	case onDisk:
		return s.syncAndRelock(s.end)
	case inFile:
		return s.writeAndRelock(s.end)
	}
	return s.err
}

// need is what must have happened to an update before it is acknowledged.
type need int

const (
	inMemory need = iota // it may be lost
	inFile               // it must outlive the process
	onDisk               // it must outlive the machine's crash
)

// recordLocked encodes updates as one record and returns the strictest durability that any of them
// needs. If none needs to be written, the record is discarded.
func (s *Store) recordLocked(updates []proto.Update) (need, error) {
	s.beginLocked()
	most := inMemory
	for i := range updates {
		n, err := s.updateLocked(&updates[i])
		if err != nil {
			return 0, err
		}
		most = max(most, n)
	}
	if most != inMemory {
		s.endLocked()
	} else { // nothing but dirty replicas
		s.buf = s.buf[:s.start]
	}
	return most, nil
}

// updateLocked encodes an update and tells what it needs.
func (s *Store) updateLocked(u *proto.Update) (n need, err error) {
	fresh := u.Snapshot.Index != 0
	if len(u.EntriesToSave) == 0 && !fresh && u.State == (proto.State{}) {
		if u.Sync {
			return onDisk, nil
		}
		return inMemory, nil
	}
	r := s.replicaLocked(key(u.ShardID, u.ReplicaID))
	fresh = fresh && u.Snapshot.Index > r.snapIndex
	n = s.needOf(r, u, fresh)
	if u.State != (proto.State{}) && u.State != r.state {
		r.state = u.State
		s.markLocked(r)
	}
	if n == inMemory {
		return n, nil
	}
	if fresh {
		s.snapshotLocked(r, &u.Snapshot, flagReset)
	}
	if len(u.EntriesToSave) > 0 {
		err = s.entriesLocked(r, u.EntriesToSave, itemEntries)
	}
	if r.dirty {
		s.stateLocked(r)
	}
	return n, err
}

// needOf decides how durable an update must be before it is acknowledged. fresh means that it
// carries a new snapshot. It compares u with r.state, so call it before updating that.
func (s *Store) needOf(r *replica, u *proto.Update, fresh bool) need {
	voted := u.State != (proto.State{}) && (u.Term != r.state.Term || u.Vote != r.state.Vote)
	switch {
	case fresh || voted || u.Sync || changesMembers(u.EntriesToSave):
		return onDisk
	case len(u.EntriesToSave) == 0:
		return inMemory
	case s.o.SyncInterval > 0:
		return inFile
	}
	return onDisk
}

// changesMembers reports whether entries include a membership change.
func changesMembers(entries []proto.Entry) bool {
	for i := range entries {
		if entries[i].Kind == proto.EntryChange {
			return true
		}
	}
	return false
}

// snapshotLocked encodes a snapshot's record; with flagReset the log begins anew
// behind it.
func (s *Store) snapshotLocked(r *replica, ss *proto.Snapshot, flags uint16) {
	r.snapshot, r.snapIndex = ss.AppendTo(nil), ss.Index
	if flags&flagReset != 0 {
		r.reset(ss.Index)
	}
	s.buf = appendBlob(s.buf, itemSnapshot, flags|flagFormat2, r.id.ShardID, r.id.ReplicaID, ss.Index, r.snapshot)
}

// SaveSnapshots durably records snapshots made here, of entries that are in the log. The entries stay.
func (s *Store) SaveSnapshots(updates []proto.Update) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range updates {
		u := &updates[i]
		if u.Snapshot.Index == 0 {
			continue
		}
		if err := s.reserveAndRelock(2*itemLen + stateLen + 8 + len(u.Snapshot.AppendTo(nil))); err != nil {
			return err
		}
		r := s.replicaLocked(key(u.ShardID, u.ReplicaID))
		if u.Snapshot.Index <= r.snapIndex {
			continue
		}
		s.beginLocked()
		s.stateLocked(r) // a snapshot is of committed entries
		s.snapshotLocked(r, &u.Snapshot, 0)
		s.endLocked()
	}
	return s.syncAndRelock(s.end)
}

// LastIndex is the end of a replica's log: of its last entry, or of the snapshot
// it was reset by. known is false if the log has nothing of the replica.
func (s *Store) LastIndex(shard, id uint64) (index uint64, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.replicas[key(shard, id)]
	if r == nil {
		return 0, false
	}
	return max(r.last, r.snapIndex), true
}

// Durable is the position up to which the log is durable. Positions count bytes of
// records since the log was made and are never used again.
//
// It does not block. Status requests ask for it, and a change of segment holds the mutex across two syncs.
func (s *Store) Durable() uint64 { return s.synced.Load() }

// RemoveEntriesTo drops the entries up to and including index. It does not wait for the disk, so they
// may come back after a crash.
func (s *Store) RemoveEntriesTo(shard, id, index uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.replicas[key(shard, id)]; r != nil && r.compact(index) {
		s.markLocked(r)
		s.kick()
	}
	return s.err
}

// RemoveNodeData forgets a replica. The removal is durable on return, and the space is freed
// later by the keeper.
func (s *Store) RemoveNodeData(shard, id uint64) error {
	return s.save(itemLen, func() {
		if r := s.replicas[key(shard, id)]; r != nil {
			s.removedLocked(r)
		}
		s.kick()
	})
}

// removedLocked forgets a replica and appends the item that says so. r may still be in s.dirty.
// Clearing its flag keeps endLocked from appending its state, which would recreate it on replay.
func (s *Store) removedLocked(r *replica) {
	r.reset(0)
	r.dirty = false
	delete(s.replicas, r.id)
	s.buf = appendBlob(s.buf, itemRemoved, 0, r.id.ShardID, r.id.ReplicaID, 0, nil)
}

func putCount(h []byte, count uint32) { binary.LittleEndian.PutUint32(h[32:], count) }
