package host

import (
	"errors"
	"io/fs"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/shard"
)

const (
	// quietFor is how long the applied index must stand still before a replica
	// that a new one begins with is taken to have applied all it can.
	quietFor = time.Second
	// settleTimeout replaces quietFor while its log is known to hold more. A write stall, or a
	// single entry that reads all records, can take far longer than a second.
	settleTimeout = time.Minute
)

// prepareSource brings the engine of a surviving replica up to date, before a group that is formed
// anew takes it over.
//
// The engine has only what was flushed, and acknowledged writes may be in the raft log alone. The
// survivor cannot learn which of its last entries were committed, so all count as committed. It is
// then opened to apply them, and closed, which flushes.
//
// Failures are only logged: the majority is lost, and the engine as it is may be the best that is
// left. If there is no survivor here, opening the new replica reports that.
func (h *Host) prepareSource(a *arion.ReplicaAssignment) {
	if a.FormedFrom == 0 || a.Join || shard.HasData(h.DirOf(a)) {
		return
	}
	old := &arion.ReplicaAssignment{TableID: a.TableID, TableNumber: a.TableNumber, Shard: a.Shard,
		Group: a.FormedFromGroup, ReplicaID: a.FormedFrom, InitialMembers: a.InitialMembers}
	dir := h.DirOf(old)
	if !shard.HasData(dir) {
		return
	}
	log := h.log.WithField("shard", shardID{a.TableID, a.Shard}.String()).WithField("replica", a.FormedFrom)
	end, err := h.o.LogEnd(a.FormedFromGroup, a.FormedFrom)
	if err = errors.Join(err, h.o.CommitAll(a.FormedFromGroup, a.FormedFrom)); err != nil {
		log.WithError(err).Error(
			"shard recovery cannot read the surviving replica's whole raft log; its latest writes may be lost")
	}
	p, err := h.o.Open(old, dir, nil, h.hooks(a.TableID))
	if err != nil {
		log.WithError(err).Error("shard recovery cannot open the surviving replica; the shard continues from the " +
			"flushed records, without the raft log")
		return
	}
	h.awaitReplay(p, end.CommandIndex)
	log.WithField("applied", p.AppliedIndex()).WithField("logged",
		end.CommandIndex).Warn("closing the surviving replica so that the shard can be recovered from its data")
	if err := p.Close(); err != nil {
		log.WithError(err).Error("shard recovery failed to close the surviving replica")
	}
}

func exists(path string) bool {
	_, err := fsys.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// replaying is the part of a shard.Shard that shows how far it has got with its log.
type replaying interface {
	AppliedIndex() uint64
	Failure() error
}

// awaitReplay waits until p has applied all that it can. logged is the index of the last command in
// its log, or 0 if that is unknown.
//
// Up to there the wait has no limit while p makes progress, since those writes may have been
// acknowledged. Beyond it the wait as a whole is bounded: members that were taken for lost may still
// be feeding p.
func (h *Host) awaitReplay(p replaying, logged uint64) {
	began := time.Now()
	applied, moved := p.AppliedIndex(), began
	for h.ctx.Err() == nil && p.Failure() == nil {
		idle := time.Since(moved)
		if idle >= settleTimeout || applied >= logged && (idle >= quietFor || time.Since(began) >= settleTimeout) {
			return
		}
		time.Sleep(quietFor / 10)
		if now := p.AppliedIndex(); now != applied {
			applied, moved = now, time.Now()
		}
	}
}
