package shard

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/engine"
)

// damageRetry is the pause between two attempts of a replica to be rid of its
// leadership: of two damaged ones each may hand over to the other.
const damageRetry = time.Second

// NoteDamage takes the result of any use of the engine, and ignores all but engine.ErrCorruption. A
// damaged replica stops leading as soon as another one can, and reports itself as failed, so that
// the metas replace it. It goes on voting and, where nobody else can lead, serving what it can
// read: it may be the last copy.
func (p *Shard) NoteDamage(err error) {
	if !errors.Is(err, engine.ErrCorruption) || !p.machine.damage.CompareAndSwap(nil, &err) {
		return
	}
	p.log.WithError(err).Error("stored data is damaged: another replica is to lead, and this one to be replaced")
	notify(p.members.wake)
}

// Damage returns the first corruption error that NoteDamage has seen, or nil. Installing a snapshot
// clears it.
func (p *Shard) Damage() error {
	if err := p.machine.damage.Load(); err != nil {
		return *err
	}
	return nil
}

// Yields reports whether the replica is damaged and another one can be expected to
// serve in its place before long. A new leader does not know the others yet.
func (p *Shard) Yields() bool {
	return p.Damage() != nil && (!p.leadership.get().mine || p.members.known.Load() == nil || p.group.Successor() != 0)
}

// Reconsider makes the replica ask itself again whether it should lead.
func (p *Shard) Reconsider() { notify(p.members.wake) }

// SetUnfit marks the replica as hardly able to write, or clears the mark. It then leads only where no
// other one can.
func (p *Shard) SetUnfit(on bool) {
	if p.group.SetUnfit(on); on {
		p.Reconsider()
	}
}

// StopWithoutSpace decides whether the replica fails when its disk has no room for a committed
// entry. Otherwise it waits for room.
func (p *Shard) StopWithoutSpace(on bool) { p.machine.impatient.Store(on) }

// yield hands over what a replica leads that is damaged, or whose node cannot write.
// It returns when to try again, or nil.
func (p *Shard) yield() <-chan time.Time {
	if p.Damage() == nil && !p.group.Unfit() || !p.leadership.get().mine {
		return nil
	}
	if time.Since(p.yielded) >= damageRetry {
		p.handOver()
		p.yielded = time.Now()
	}
	return time.After(damageRetry)
}

// markDamaged makes the replica refuse to open from now on. The entry that met the corruption would
// be applied again, and stop it in the same way.
func (p *dataDir) markDamaged(err error) error {
	return durable.ReplaceFile(p.path(damagedFile), []byte(err.Error()+"\n"))
}

// damaged is the error of a replica that was marked, or nil.
func (p *dataDir) damaged() error {
	text, err := fsys.ReadFile(p.path(damagedFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("%w, as %s says: %s", engine.ErrCorruption, p.path(damagedFile), text)
}
