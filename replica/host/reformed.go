package host

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/replica/shard"
)

const (
	// quietFor is how long the applied index must stand still before a replica
	// that a new one begins with is taken to have applied all it can.
	quietFor = time.Second
	// settleTimeout bounds the wait for it.
	settleTimeout = time.Minute
)

// prepareSource prepares the replica on this node from which a group is formed anew.
// It may have been killed with much of its data in the raft log only, so it is opened once more, applies the whole log, and is
// closed, which writes everything to its engine. Without the old replica there is
// nothing to do; opening the new one says what is missing.
func (h *Host) prepareSource(a *arion.ReplicaAssignment) {
	if a.FormedFrom == 0 || a.Join || shard.HasData(h.dirOf(a)) {
		return
	}
	old := &arion.ReplicaAssignment{TableID: a.TableID, TableNumber: a.TableNumber, Shard: a.Shard,
		Group: a.FormedFromGroup, ReplicaID: a.FormedFrom, InitialMembers: a.InitialMembers}
	dir := h.dirOf(old)
	if !shard.HasData(dir) {
		return
	}
	log := h.log.WithField("shard", shardID{a.TableID, a.Shard}.String()).WithField("replica", a.FormedFrom)
	err := h.o.CommitAll(a.FormedFromGroup, a.FormedFrom)
	if err != nil {
		log.WithError(err).Error("end of the log of a replica that a new group begins with may be lost")
	}
	p, err := h.o.Open(old, dir, nil, func() {})
	if err != nil {
		log.WithError(err).Error("replica that a new group begins with does not open, so it begins with what its engine holds")
		return
	}
	h.awaitQuiet(p)
	log.WithField("applied", p.AppliedIndex()).Warn("replica ends, its shard is formed anew from what it holds")
	if err := p.Close(); err != nil {
		log.WithError(err).Error("replica that a new group begins with closed with an error")
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// awaitQuiet waits until p has applied nothing for quietFor, or for settleTimeout at most.
func (h *Host) awaitQuiet(p *shard.Shard) {
	deadline := time.Now().Add(settleTimeout)
	last, since := p.AppliedIndex(), time.Now()
	for time.Since(since) < quietFor && time.Now().Before(deadline) && h.ctx.Err() == nil {
		time.Sleep(quietFor / 10) // nothing tells of the end of a replay
		if now := p.AppliedIndex(); now != last {
			last, since = now, time.Now()
		}
	}
}
