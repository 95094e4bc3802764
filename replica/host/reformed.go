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
